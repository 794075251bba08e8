/** Sends a long JSON response piece by piece. A piece is encoded only when the client has taken the one before. */
import type { TakeTurn } from '../../../common/base/time-slices.js';
import { LongList } from '../../wire/long-lists.js';
import type { HttpResponse } from './http-types.js';
import { LargeBytes } from './json-codec.js';

const PIECE_LENGTH = 64 * 1024;
/** A multiple of three, so that only the last piece of base64 is padded. */
const PIECE_BYTES = (PIECE_LENGTH / 4) * 3;

export async function sendLongJson(response: HttpResponse, json: unknown, turn: TakeTurn): Promise<void> {
  await turn();
  response.writeHead(200, { 'content-type': 'application/json' });
  let piece = '';
  for (const text of textsOf(json)) {
    if (response.destroyed) return;
    piece += text;
    if (piece.length < PIECE_LENGTH) continue;
    if (!response.write(piece)) await takesMore(response);
    piece = '';
    await turn();
  }
  response.end(piece);
}

/** Resolves when more can be written, or the client is gone. */
const takesMore = (response: HttpResponse): Promise<void> =>
  new Promise((resolve) => {
    const done = (): void => {
      response.off('drain', done).off('close', done);
      resolve();
    };
    response.on('drain', done).on('close', done);
  });

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Joined, these are the JSON of the value. */
export function* textsOf(value: unknown): Generator<string> {
  if (value instanceof LargeBytes) {
    yield '"';
    for (let at = 0; at < value.bytes.length; at += PIECE_BYTES) yield value.base64(at, at + PIECE_BYTES);
    yield '"';
  } else if (value instanceof LongList) {
    yield '[';
    for (let position = 0; position < value.length; position++) {
      if (position > 0) yield ',';
      yield* textsOf(value.at(position));
    }
    yield ']';
  } else if (isObject(value) && !Array.isArray(value) && Object.values(value).some(isObject)) {
    for (const [position, [name, field]] of Object.entries(value).entries()) {
      yield `${position === 0 ? '{' : ','}"${name}":`;
      yield* textsOf(field);
    }
    yield '}';
  } else yield JSON.stringify(value);
}
