/** An HTTP/2 connection: settings, the header table, faults of clients, and shutdown. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeHeaders } from '../../../transport/http2/hpack/encoder.js';
import {
  Code,
  EMPTY,
  encodeFrame,
  Flag,
  resetFrame,
  Setting,
  Type,
  UINT31_MAX,
  windowFrame,
} from '../../../transport/http2/frames.js';
import { Status } from '../../../transport/grpc/status.js';
import { fixture, GREETING, NOTHING_HELD } from './fixture.js';
import {
  blockOf,
  call,
  data,
  headers,
  indexed,
  last,
  message,
  NEWEST_ENTRY,
  open,
  PING,
  settings,
  times,
} from './wire.js';

test('settings leave before the client has sent anything, and its own are acknowledged without a call', async () => {
  const client = fixture().connect(EMPTY);
  await client.send();
  assert.deepEqual(client.frames[0], { type: Type.SETTINGS, flags: 0, id: 0, payload: EMPTY });
  await client.send(GREETING);
  assert.deepEqual(client.frames.at(-1), { type: Type.SETTINGS, flags: Flag.ACK, id: 0, payload: EMPTY });
});

test('a lowered limit of streams is announced', async () => {
  const client = fixture({ streams_max: 258 }).connect(EMPTY);
  await client.send();
  assert.deepEqual(client.payloads(Type.SETTINGS, 0), [Buffer.of(0, 3, 0, 0, 1, 2)]);
});

test('a smaller header table is confirmed in the next block only', async () => {
  const client = fixture().connect();
  await client.send(settings(Setting.HEADER_TABLE_SIZE, 100), call(1, 'Echo'));
  assert.deepEqual(
    client.payloads(Type.HEADERS, 1).map((block) => block[0] === 0x20),
    [true, false],
  );
});

test('any authority, no te, unknown frames, padding and priorities are taken, byte by byte', async () => {
  const client = fixture().connect(EMPTY);
  const block = blockOf('/t/Echo', { ':authority': 'http://127.0.0.1:2379/#a b' });
  const padded = (...parts: Uint8Array[]): Buffer => Buffer.concat([Buffer.of(3), ...parts, Buffer.alloc(3)]);
  const bytes = Buffer.concat([
    GREETING,
    encodeFrame(99, 255, 7, PING),
    encodeFrame(Type.HEADERS, Flag.PADDED | Flag.PRIORITY, 1, padded(Buffer.alloc(5), block.subarray(0, 9))),
    encodeFrame(Type.CONTINUATION, Flag.END_HEADERS, 1, block.subarray(9)),
    ...[...message('hello')].map((byte) => data(1, padded(Buffer.of(byte)), Flag.PADDED)),
    last(1),
  ]);
  for (const byte of bytes) await client.send(Buffer.of(byte));
  assert.deepEqual([client.body(1), client.status(1)], [message('hello'), Status.OK]);
});

const entry = indexed('x-note', 'kept');
const echo = blockOf('/t/Echo');
const cancel = resetFrame(1, Code.CANCEL);
const unserved = {
  refused: [open(1, 'Echo'), headers(3, echo, entry), cancel],
  closed: [open(1, 'Echo'), cancel, headers(1, entry)],
  malformed: [headers(1, echo, indexed('UPPER', ''), entry)],
  oversized: [headers(1, echo, indexed('x', 'y'.repeat(4_000)), ...times(20, () => NEWEST_ENTRY), entry)],
};
for (const [kind, frames] of Object.entries(unserved)) {
  test(`the header block of a stream that is ${kind} still changes the table`, async () => {
    const { connect, begun } = fixture({ streams_max: 1 });
    const client = connect();
    await client.send(frames);
    await client.send(headers(5, echo, NEWEST_ENTRY), last(5, message('')));
    assert.deepEqual(
      begun.map(({ call }) => call.metadata('x-note')),
      ['kept'],
    );
  });
}

test('an exception while reading ends that connection only, and GOAWAY covers the stream that threw', async () => {
  const { connect, errors, server, clock } = fixture();
  const [broken, other] = [connect(GREETING, () => assert.fail('broken')), connect()];
  await broken.send(call(1, 'Echo'), call(3, 'Echo'));
  assert.deepEqual(broken.goAways(), [[1, Code.INTERNAL_ERROR]]);
  assert.equal(errors.length, 1);
  await other.send(call(1, 'Echo'));
  assert.equal(other.status(1), Status.OK);
  await clock.pass(1_000);
  assert.deepEqual(server.usage(), { ...NOTHING_HELD, connections: 1 });
});

test('a message keeps its bytes while later ones are read', async () => {
  const { connect, begun } = fixture();
  const client = connect();
  const contents = times(20, (index) => String(index).repeat(30));
  const bytes = Buffer.concat(contents.map((content, index) => call(2 * index + 1, 'Wait', content)));
  for (let at = 0; at < bytes.length; at += 70) await client.send(bytes.subarray(at, at + 70));
  assert.deepEqual(
    begun.map(({ messages }) => String(messages[0])),
    contents,
  );
});

test('faults of the connection end it, with their code and reason', async () => {
  const faults: [Buffer[], number, RegExp][] = [
    [[encodeFrame(99, 0, 0, Buffer.alloc(16_385))], Code.FRAME_SIZE_ERROR, /16385 bytes/],
    [[encodeFrame(Type.PING, 0, 0)], Code.FRAME_SIZE_ERROR, /must have 8/],
    [[open(2, 'Echo')], Code.PROTOCOL_ERROR, /odd ids/],
    [[open(3, 'Echo'), open(1, 'Echo')], Code.PROTOCOL_ERROR, /above 3/],
    [[last(1)], Code.PROTOCOL_ERROR, /must open first/],
    [[encodeFrame(Type.HEADERS, 0, 1), PING], Code.PROTOCOL_ERROR, /PING on stream 0 interrupts/],
    [[open(1, 'Echo'), data(1, Buffer.of(1), Flag.PADDED)], Code.PROTOCOL_ERROR, /padding/],
    [[headers(1, NEWEST_ENTRY)], Code.COMPRESSION_ERROR, /index 62/],
    [[windowFrame(0, UINT31_MAX)], Code.FLOW_CONTROL_ERROR, /window/],
    [
      [open(1, 'Echo'), windowFrame(1, 1), settings(Setting.INITIAL_WINDOW_SIZE, UINT31_MAX)],
      Code.FLOW_CONTROL_ERROR,
      /window/,
    ],
  ];
  for (const [frames, code, reason] of faults) {
    const client = fixture().connect();
    await client.send(frames);
    assert.equal(client.goAways()[0]?.[1], code, String(reason));
    assert.match(String(client.payloads(Type.GOAWAY)[0]), reason);
    assert.ok(client.socket.writableEnded);
  }
});

test('a malformed request is reset and does not run; the connection stays', async () => {
  const { connect, begun } = fixture();
  const client = connect();
  const fields = [
    ['te', 'gzip'],
    ['connection', 'close'],
    ['x', 'a\nb'],
    [':path', '/'],
    ['content-length', '4'],
    ['content-length', '6'],
  ] as const;
  for (const [index, field] of fields.entries()) {
    const id = 2 * index + 1;
    await client.send(headers(id, echo, encodeHeaders([field])), last(id, message('')));
    assert.equal(client.reset(id), Code.PROTOCOL_ERROR, String(field));
  }
  assert.deepEqual([begun, client.goAways()], [[], []]);
});

test('shutdown serves the calls that were on their way, and runs none above the last id', async () => {
  const { connect, begun, server } = fixture();
  const client = connect();
  await client.send(call(1, 'Wait'));
  server.close(5_000);
  await client.send(encodeFrame(Type.PING, Flag.ACK, 0, Buffer.alloc(8)));
  assert.deepEqual(client.goAways(), [[UINT31_MAX, Code.NO_ERROR]]);
  const answer = encodeFrame(Type.PING, Flag.ACK, 0, client.payloads(Type.PING)[0]);
  await client.send(call(3, 'Echo'), answer, call(5, 'Echo'));
  assert.deepEqual(client.goAways()[1], [3, Code.NO_ERROR]);
  assert.deepEqual([begun.length, client.status(3), client.socket.writableEnded], [2, Status.OK, false]);
  begun[0]?.call.end();
  await client.send();
  assert.deepEqual([client.status(1), client.socket.writableEnded], [Status.OK, true]);
  assert.ok(connect().socket.destroyed);
});

test('shutdown waits 1 s for the PING, and cuts calls after the grace without a status or refusal', async () => {
  const { connect, begun, server, clock } = fixture();
  const client = connect();
  await client.send(open(1, 'Chat'));
  server.close(5_000);
  await clock.pass(999);
  assert.equal(client.goAways().length, 1);
  await clock.pass(1);
  assert.deepEqual(client.goAways()[1], [1, Code.NO_ERROR]);
  await clock.pass(3_999);
  assert.ok(!client.socket.destroyed);
  await clock.pass(1);
  assert.deepEqual([client.status(1), client.reset(1), begun[0]?.events], [undefined, undefined, ['closed']]);
  assert.deepEqual(server.usage(), NOTHING_HELD);
});
