/** Encodes long answers of the etcd API in slices, as protobuf or JSON, so that the event loop stays responsive. */
import protobuf from 'protobufjs';
import type { TakeTurn } from '../../machines/common/time-slices.js';
import type { HttpResponse } from './json/http-types.js';
import { LongList } from '../wire/long-lists.js';
import { encodeInSlices, type LateFields } from '../wire/sliced-encoding.js';
import { encodeMessage } from './protobuf-writer.js';
import type { Message } from './schema.js';

const { Writer } = protobuf;
/** The size of a slice: about a millisecond of work. */
const ITEMS = 500;
const BYTES = 256 * 1024;
const PART_BYTES = 1024 * 1024;

/** No message has more than one of the fields that may be long. */
export const isLong = ({ kvs, prev_kvs, responses }: Message): boolean =>
  (kvs ?? prev_kvs ?? responses) instanceof LongList;

/* ---- protobuf -------------------------------------------------------------------------------------------------- */

/** The same bytes as in one go, in parts. */
export async function writeLong(type: protobuf.Type, message: Message, turn: TakeTurn): Promise<readonly Uint8Array[]> {
  const steps = encodeFields(type, message);
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) await turn();
  return step.value;
}

const lengthOf = (parts: readonly Uint8Array[]): number => parts.reduce((sum, { length }) => sum + length, 0);

/** The bytes of one message, in the order in which one call writes them; each step is a slice of the work. */
type Encoding = Generator<undefined, readonly Uint8Array[]>;

function* encodeFields(type: protobuf.Type, message: Message): Encoding {
  const parts: Uint8Array[] = [];
  for (const field of [...type.fieldsArray].sort((a, b) => a.id - b.id)) {
    const value = message[field.name];
    if (value === undefined) continue;
    if (value instanceof LongList) for (const part of yield* encodeList(type, field, value)) parts.push(part);
    else if (isMessage(value) && isLong(value)) parts.push(...(yield* encodeInner(field, value)));
    else parts.push(encodeMessage(type, { [field.name]: value }));
  }
  return parts;
}

const isMessage = (value: unknown): value is Message => typeof value === 'object' && value !== null;

/** A message within another: its length comes first. */
function* encodeInner(field: protobuf.Field, message: Message): Encoding {
  const inner = yield* encodeFields(field.resolvedType as protobuf.Type, message);
  const head = Writer.create().uint32((field.id << 3) | LENGTH_DELIMITED);
  return [head.uint32(lengthOf(inner)).finish(), ...inner];
}

const LENGTH_DELIMITED = 2;

function* encodeList(type: protobuf.Type, field: protobuf.Field, list: LongList): Encoding {
  const parts: Uint8Array[] = [];
  for (let index = 0; index < list.length;) {
    if (list.holdsLists) {
      for (const part of yield* encodeInner(field, list.at(index++) as Message)) parts.push(part);
      continue;
    }
    const items: Message[] = [];
    for (let bytes = 0; index < list.length && items.length < ITEMS && bytes < BYTES;) {
      const item = list.at(index++) as Message;
      items.push(item);
      bytes += (item['value'] as Uint8Array | undefined)?.length ?? 0;
    }
    parts.push(encodeMessage(type, { [field.name]: items }));
    yield;
  }
  return parts;
}

/* ---- JSON ------------------------------------------------------------------------------------------------------ */

/** Resolves when more can be written, or the client is gone. */
const takesMore = (response: HttpResponse): Promise<void> =>
  new Promise((resolve) => {
    const done = (): void => {
      response.off('drain', done).off('close', done);
      resolve();
    };
    response.on('drain', done).on('close', done);
  });

/** Sends no faster than it is read. */
export async function sendLongJson(response: HttpResponse, json: LateFields, turn: TakeTurn): Promise<void> {
  const steps = encodeInSlices(json, 'json', PART_BYTES, Infinity);
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) await turn();
  const { bytes = 0, parts = [] } = step.value ?? {};
  response.writeHead(200, { 'content-type': 'application/json', 'content-length': bytes });
  for (const part of parts) {
    if (response.destroyed) return;
    if (!response.write(part)) await takesMore(response);
    await turn();
  }
  response.end();
}
