/**
 * One of the floor's three members: a fixed leader, a synced log file, a Map, and etcd's Put over gRPC. It has no
 * elections, revisions, checks or watches, and takes every request for a put.
 *
 * Arguments: ID NATS_URL PORT DIRECTORY. Member 0 leads.
 */
import { constants, openSync, write, writeFileSync } from 'node:fs';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import { join } from 'node:path';
import { connect, type Msg } from 'nats';

type Put = (request: Uint8Array, done: () => void) => void;

const LOG_BYTES = 64 * 1024 * 1024;
const NUMBER_BYTES = 4;
const GRPC_PREFIX_BYTES = 5;
/** A request begins with its key. */
const KEY_BYTES = 24;
/** A gRPC message with a response header of revision 1. */
const ANSWER = Buffer.from([0, 0, 0, 0, 4, 0x0a, 2, 0x18, 1]);

const [id = '', servers = '', port = '', directory = ''] = process.argv.slice(2);
const nats = await connect({ servers });
const state = new Map<string, Uint8Array>();
const waiting = new Map<number, () => void>();
let lastNumber = 0;

const on = (subject: string, handle: (message: Msg) => void) =>
  nats.subscribe(subject, { callback: (_, message) => handle(message) });

const apply = (request: Uint8Array) =>
  state.set(Buffer.from(request.subarray(0, KEY_BYTES)).toString('latin1'), request);

const numberOf = (data: Uint8Array): number => Buffer.from(data.buffer, data.byteOffset, NUMBER_BYTES).readUInt32LE();

function numbered(number: number, bytes: Uint8Array = Buffer.alloc(0)): Buffer {
  const data = Buffer.allocUnsafe(NUMBER_BYTES + bytes.length);
  data.writeUInt32LE(number);
  data.set(bytes, NUMBER_BYTES);
  return data;
}

function finish(number: number): void {
  waiting.get(number)?.();
  waiting.delete(number);
}

/** Returns the function that appends. Entries that arrive during a sync share the next sync. */
function openLog(synced: (index: number) => void): (entry: Uint8Array) => void {
  const path = join(directory, `log${id}`);
  writeFileSync(path, Buffer.alloc(LOG_BYTES), { flush: true });
  const file = openSync(path, constants.O_WRONLY | constants.O_DSYNC);
  const unwritten: Uint8Array[] = [];
  let isWriting = false;
  let position = 0;
  const writeNext = (): void => {
    const last = unwritten.at(-1);
    if (isWriting || last === undefined) return;
    const bytes = Buffer.concat(unwritten.splice(0));
    isWriting = true;
    if (position + bytes.length > LOG_BYTES) position = 0;
    write(file, bytes, 0, bytes.length, position, (error) => {
      if (error) throw error;
      isWriting = false;
      synced(numberOf(last));
      writeNext();
    });
    position += bytes.length;
  };
  return (entry) => {
    unwritten.push(entry);
    writeNext();
  };
}

function lead(): Put {
  const matched = [0, 0, 0];
  let committed = 0;
  const acknowledged = (member: number, index: number): void => {
    matched[member] = index;
    const [, ofQuorum = 0] = [...matched].sort((a, b) => a - b);
    while (committed < ofQuorum) finish(++committed);
  };
  const append = openLog((index) => acknowledged(0, index));
  const put: Put = (request, done) => {
    const entry = numbered(++lastNumber, request);
    waiting.set(lastNumber, () => {
      apply(request);
      done();
    });
    nats.publish('append', entry);
    append(entry);
  };
  on('ack.*', ({ subject, data }) => acknowledged(Number(subject.at(-1)), numberOf(data)));
  on('put', (message) =>
    put(message.data.subarray(NUMBER_BYTES), () => message.respond(numbered(numberOf(message.data)))),
  );
  return put;
}

function follow(): Put {
  const append = openLog((index) => nats.publish(`ack.${id}`, numbered(index)));
  on('append', ({ data }) => {
    apply(data.subarray(NUMBER_BYTES));
    append(data);
  });
  on(`done.${id}`, ({ data }) => finish(numberOf(data)));
  return (request, done) => {
    waiting.set(++lastNumber, done);
    nats.publish('put', numbered(lastNumber, request), { reply: `done.${id}` });
  };
}

const put = id === '0' ? lead() : follow();
await nats.flush();
createServer()
  .on('stream', (stream: ServerHttp2Stream) => {
    const parts: Buffer[] = [];
    const answer = (): void => {
      if (stream.destroyed) return;
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
      stream.once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).end(ANSWER);
    };
    stream
      .on('error', () => undefined)
      .on('data', (part: Buffer) => parts.push(part))
      .on('end', () => put(Buffer.concat(parts).subarray(GRPC_PREFIX_BYTES), answer));
  })
  .listen(Number(port), '127.0.0.1', () => process.send?.('ready'));
