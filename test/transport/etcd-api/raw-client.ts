/** A client of the etcd API that builds gRPC frames by hand, so that it can send invalid ones. */
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { connect as connectTcp, type Socket } from 'node:net';
import { once } from 'node:events';

export interface GrpcAnswer {
  /** Null where the stream was cut before there was one. */
  readonly status: number | null;
  readonly message: string;
  readonly bodies: readonly Buffer[];
}

/** gRPC's length-prefixed message. */
export function framed(body: Uint8Array): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(body.length, 1);
  return Buffer.concat([head, body]);
}

export interface RawSession {
  readonly session: ClientHttp2Session;
  /** Opens a call and sends nothing yet. */
  open(path: string, headers?: Readonly<Record<string, string>>): ClientHttp2Stream;
  /** Sends these bytes, which need not be a frame, and waits for the answer. */
  say(path: string, bytes: Uint8Array, headers?: Readonly<Record<string, string>>): Promise<GrpcAnswer>;
  close(): void;
}

export async function openSession(port: number): Promise<RawSession> {
  const session = connect(`http://127.0.0.1:${port}`);
  // A session that is cut by us or by the server is no failure of the test.
  session.on('error', () => undefined);
  await once(session, 'connect');
  const open = (path: string, headers: Readonly<Record<string, string>> = {}): ClientHttp2Stream => {
    const stream = session.request({
      [constants.HTTP2_HEADER_METHOD]: 'POST',
      [constants.HTTP2_HEADER_PATH]: path,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...headers,
    });
    stream.on('error', () => undefined);
    return stream;
  };
  return {
    session,
    open,
    say: (path, bytes, headers) => {
      const stream = open(path, headers);
      stream.end(bytes);
      return answerOf(stream);
    },
    close: () => void setImmediate(() => session.destroy()),
  };
}

/**
 * Ends a stream from this side. Not while its session reads, which is when its events come: Node.js's own books of
 * memory go wrong then, and it aborts (nodejs/node issue 38964).
 */
export const cut = (stream: ClientHttp2Stream): void => void setImmediate(() => stream.close());

/** To be called before the stream can be over: the server may end it at any time. */
export function answerOf(stream: ClientHttp2Stream): Promise<GrpcAnswer> {
  const parts: Buffer[] = [];
  let status: number | null = null;
  let message = '';
  const read = (headers: Readonly<Record<string, string | string[] | number | undefined>>): void => {
    if (headers['grpc-status'] === undefined) return;
    status = Number(headers['grpc-status']);
    const text = headers['grpc-message'];
    message = typeof text === 'string' ? decodeURIComponent(text) : '';
  };
  stream.on('response', read);
  stream.on('trailers', read);
  stream.on('data', (part: Buffer) => parts.push(part));
  return new Promise((resolve) => {
    // A client that has its answer sends no more.
    stream.on('end', () => cut(stream));
    stream.on('close', () => resolve({ status, message, bodies: bodiesOf(Buffer.concat(parts)) }));
  });
}

export function bodiesOf(bytes: Buffer): readonly Buffer[] {
  const bodies: Buffer[] = [];
  for (let at = 0; at + 5 <= bytes.length;) {
    const end = at + 5 + bytes.readUInt32BE(at + 1);
    bodies.push(bytes.subarray(at + 5, end));
    at = end;
  }
  return bodies;
}

/** Sends arbitrary bytes to the port; resolves when the connection is over. */
export async function sendBytes(port: number, bytes: Uint8Array, thenCut: boolean): Promise<void> {
  const socket: Socket = connectTcp(port, '127.0.0.1');
  socket.on('error', () => undefined);
  socket.resume();
  const over = new Promise<void>((resolve) => socket.once('close', () => resolve()));
  socket.write(bytes, () => {
    if (thenCut) socket.destroy();
    else socket.end();
  });
  await over;
}
