/** A gRPC server on a manual clock, and clients in memory that decide how their bytes are cut and when they read. */
import { Duplex } from 'node:stream';
import { createGrpcServer } from '../../../transport/grpc/server.js';
import type { CallListener, GrpcCall, GrpcMethod } from '../../../transport/grpc/types.js';
import { encodeFrame, PREFACE, Type } from '../../../transport/http2/frames.js';
import { HpackDecoder } from '../../../transport/http2/hpack/decoder.js';
import type { Http2Limits } from '../../../transport/http2/limits.js';
import { createHttp2Server } from '../../../transport/http2/server.js';
import type { Router } from '../../../transport/http2/types.js';
import { manualClock, turn } from '../../client/manual-clock.js';

export const MESSAGE_BYTES_MAX = 2 ** 21;
export const GREETING = Buffer.concat([PREFACE, encodeFrame(Type.SETTINGS, 0, 0)]);
export const NOTHING_HELD = { connections: 0, head_bytes: 0, unfinished_bytes: 0, unsent_bytes: 0 };

export interface SentFrame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly payload: Buffer;
}

class Client {
  readonly frames: SentFrame[] = [];
  /** The size of each of the server's writes. */
  readonly writes: number[] = [];
  isReading = true;
  private takeWrite: (() => void) | undefined;
  /** The server's end. */
  readonly socket = new Duplex({
    read: () => undefined,
    write: (bytes: Buffer, _encoding, done) => {
      this.writes.push(bytes.length);
      for (let at = 0, to; at < bytes.length; at = to) {
        to = at + 9 + bytes.readUIntBE(at, 3);
        const payload = bytes.subarray(at + 9, to);
        this.frames.push({
          type: bytes[at + 3] ?? 0,
          flags: bytes[at + 4] ?? 0,
          id: bytes.readUInt32BE(at + 5),
          payload,
        });
      }
      if (this.isReading) done();
      else this.takeWrite = done;
    },
  });

  /** Sends the parts as one read, and waits until the server has stopped writing. */
  async send(...parts: (Buffer | Buffer[])[]): Promise<void> {
    if (parts.length > 0) this.socket.push(Buffer.concat(parts.flat()));
    for (let seen = -1; seen < this.writes.length; await turn()) seen = this.writes.length;
  }

  readAgain(): Promise<void> {
    this.isReading = true;
    this.takeWrite?.();
    this.takeWrite = undefined;
    return this.send();
  }

  payloads(type: number, id = 0): Buffer[] {
    return this.frames.filter((frame) => frame.type === type && frame.id === id).map(({ payload }) => payload);
  }

  body(id: number): Buffer {
    return Buffer.concat(this.payloads(Type.DATA, id));
  }

  /** Of the headers or trailers. */
  field(id: number, name: string): string | undefined {
    const fields = this.payloads(Type.HEADERS, id).flatMap((block) => new HpackDecoder(Infinity).decode(block).fields);
    return fields.find((field) => field.name === name)?.value;
  }

  status(id: number): number | undefined {
    const text = this.field(id, 'grpc-status');
    return text === undefined ? undefined : Number(text);
  }

  reset(id: number): number | undefined {
    return this.payloads(Type.RST_STREAM, id)[0]?.readUInt32BE();
  }

  /** The sum of the server's window updates. */
  granted(id: number): number {
    return this.payloads(Type.WINDOW_UPDATE, id).reduce((sum, payload) => sum + payload.readUInt32BE(), 0);
  }

  goAways(): [lastId: number, code: number][] {
    return this.payloads(Type.GOAWAY).map((payload) => [payload.readUInt32BE(0), payload.readUInt32BE(4)]);
  }
}

/** A call that has reached its method. */
export interface Begun {
  readonly call: GrpcCall<null>;
  readonly messages: Buffer[];
  readonly events: string[];
}

type React = (call: GrpcCall<null>, message: Buffer) => unknown;

function methodsOf(begun: Begun[]): Map<string, GrpcMethod<null>> {
  const listen = (call: GrpcCall<null>, react?: React): CallListener => {
    const record: Begun = { call, messages: [], events: [] };
    begun.push(record);
    return {
      received: (message) => {
        record.messages.push(message);
        react?.(call, message);
      },
      drained: () => record.events.push('drained'),
      finished: () => record.events.push('finished'),
      closed: () => record.events.push('closed'),
    };
  };
  const unary = (react?: React): GrpcMethod<null> => ({
    kind: 'unary',
    run: (request, call) => listen(call, react).received(request),
  });
  const bidi = (react?: React): GrpcMethod<null> => ({ kind: 'bidiStream', open: (call) => listen(call, react) });
  const answer: React = (call, message) => {
    call.send(message);
    call.end();
  };
  return new Map<string, GrpcMethod<null>>([
    ['/t/Echo', unary(answer)],
    ['/t/Bytes', unary((call, count) => answer(call, Buffer.alloc(Number(String(count)))))],
    ['/t/Wait', unary()],
    [
      '/t/Throw',
      unary(() => {
        throw new Error('broken');
      }),
    ],
    ['/t/Chat', bidi((call, message) => call.send(message))],
    ['/t/Pause', bidi((call) => call.pause())],
    ['/t/Feed', { kind: 'serverStream', open: listen }],
  ]);
}

export function fixture(limits: Partial<Http2Limits> = {}) {
  const clock = manualClock();
  const begun: Begun[] = [];
  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  const server = createHttp2Server({ clock, limits, onError });
  const grpc = createGrpcServer({ clock, message_bytes_max: MESSAGE_BYTES_MAX, methods: methodsOf(begun), onError });
  const router: Router = (stream) => grpc.serve(stream, null);
  const connect = (greeting: Buffer = GREETING, route = router): Client => {
    const client = new Client();
    server.serve(client.socket, route);
    client.socket.push(greeting);
    return client;
  };
  return { clock, server, router, begun, errors, connect, meters: grpc.meters };
}
