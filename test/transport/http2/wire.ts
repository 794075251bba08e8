/** The bytes that a client sends. */
import { EMPTY, encodeFrame, Flag, FRAME_BYTES_MAX, Type } from '../../../transport/http2/frames.js';
import { encodeHeaders } from '../../../transport/http2/hpack/encoder.js';

export const PING = encodeFrame(Type.PING, 0, 0, Buffer.alloc(8, 1));
/** Refers to the newest entry of the dynamic table. */
export const NEWEST_ENTRY = Buffer.of(0x80 | 62);

export const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));

/** A field that enters the dynamic table. Its name must not be in the static one. */
export const indexed = (name: string, value: string): Buffer =>
  Buffer.from(encodeHeaders([[name, value]])).fill(0x40, 0, 1);

export function blockOf(path: string, fields: Record<string, string> = {}): Uint8Array {
  const usual = {
    ':method': 'POST',
    ':scheme': 'http',
    ':path': path,
    ':authority': 'a',
    'content-type': 'application/grpc',
  };
  return encodeHeaders(Object.entries({ ...usual, ...fields }));
}

export const headers = (id: number, ...parts: Uint8Array[]): Buffer =>
  encodeFrame(Type.HEADERS, Flag.END_HEADERS, id, Buffer.concat(parts));

export const open = (id: number, method: string, fields?: Record<string, string>): Buffer =>
  headers(id, blockOf(`/t/${method}`, fields));

export function data(id: number, bytes: Buffer, flags = 0): Buffer {
  const count = Math.max(1, Math.ceil(bytes.length / FRAME_BYTES_MAX));
  const piece = (at: number): Buffer => bytes.subarray(at * FRAME_BYTES_MAX, (at + 1) * FRAME_BYTES_MAX);
  return Buffer.concat(times(count, (at) => encodeFrame(Type.DATA, at === count - 1 ? flags : 0, id, piece(at))));
}

export const last = (id: number, bytes = EMPTY): Buffer => data(id, bytes, Flag.END_STREAM);

export function message(content: string | Buffer, format = 0): Buffer {
  const bytes = Buffer.concat([Buffer.of(format, 0, 0, 0, 0), Buffer.from(content)]);
  bytes.writeUInt32BE(bytes.length - 5, 1);
  return bytes;
}

export const call = (id: number, method: string, content = '', fields?: Record<string, string>): Buffer =>
  Buffer.concat([open(id, method, fields), last(id, message(content))]);

export function settings(setting: number, value: number): Buffer {
  const payload = Buffer.of(0, setting, 0, 0, 0, 0);
  payload.writeUInt32BE(value, 2);
  return encodeFrame(Type.SETTINGS, 0, 0, payload);
}
