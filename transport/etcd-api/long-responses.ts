/**
 * Encodes long answers of the etcd API as protobuf in slices, so that the event loop stays responsive.
 *
 * A protobuf message is its fields one after another, and a list is its field repeated. So fields and runs of list
 * items can be encoded separately and then joined. A `LongList` makes its items only when they are asked for.
 */
import protobuf from 'protobufjs';
import { runInTurns, type TakeTurn } from '../../common/base/time-slices.js';
import { LongList } from '../wire/long-lists.js';
import { encodeMessage, type Message } from './schema.js';

const { Writer } = protobuf;
/** The size of a slice: about a millisecond of work. */
const ITEMS = 500;
const BYTES = 256 * 1024;
const LARGE_VALUE_BYTES = 64 * 1024;

/** A large value is not copied into its response, so all responses that carry it share its memory. */
export const isLargeValue = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array && value.length >= LARGE_VALUE_BYTES;

export const isLargePair = (pair: unknown): boolean => isMessage(pair) && isLargeValue(pair['value']);

/** No message has more than one of the fields that may be long. */
export function longListOf({ kvs, prev_kvs, responses, keys, leases }: Message): LongList | null {
  const list = kvs ?? prev_kvs ?? responses ?? keys ?? leases;
  return list instanceof LongList ? list : null;
}

export const isLong = (message: Message): boolean =>
  longListOf(message) !== null ||
  isLargePair(message['prev_kv'] ?? message['kv']) ||
  (isMessage(message['range_response']) && isLong(message['range_response']));

/** Encodes the message in parts. Joined, they are the same bytes as a single call would write. */
export const writeLong = (type: protobuf.Type, message: Message, turn: TakeTurn): Promise<readonly Uint8Array[]> =>
  runInTurns(encodeFields(type, message), turn);

/** Like `writeLong`, but without yielding to the event loop. A stream's method bounds and paces its messages itself. */
export function writeParts(type: protobuf.Type, message: Message): readonly Uint8Array[] {
  const steps = encodeFields(type, message);
  let step = steps.next();
  while (step.done !== true) step = steps.next();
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
    else if (isLargeValue(value)) parts.push(headOf(field, value.length), value);
    else if (isMessage(value) && (isLong(value) || isLargePair(value)))
      parts.push(...(yield* encodeInner(field, value)));
    else parts.push(encodeMessage(type, { [field.name]: value }));
  }
  return parts;
}

const isMessage = (value: unknown): value is Message => typeof value === 'object' && value !== null;

/** A message within another: its length comes first. */
function* encodeInner(field: protobuf.Field, message: Message): Encoding {
  const inner = yield* encodeFields(field.resolvedType as protobuf.Type, message);
  return [headOf(field, lengthOf(inner)), ...inner];
}

const LENGTH_DELIMITED = 2;

const headOf = ({ id }: protobuf.Field, length: number): Uint8Array =>
  Writer.create()
    .uint32((id << 3) | LENGTH_DELIMITED)
    .uint32(length)
    .finish();

function* encodeList(type: protobuf.Type, field: protobuf.Field, list: LongList): Encoding {
  const parts: Uint8Array[] = [];
  for (let index = 0; index < list.length;) {
    if (list.holdsLists || isLargePair(list.at(index))) {
      const inner = yield* encodeInner(field, list.at(index) as Message);
      for (const part of inner) parts.push(part);
      index++;
      yield;
      continue;
    }
    const items: Message[] = [];
    for (let bytes = 0; index < list.length && items.length < ITEMS && bytes < BYTES;) {
      const item = list.at(index) as Message;
      if (isLargePair(item)) break;
      index++;
      items.push(item);
      bytes += (item['value'] as Uint8Array | undefined)?.length ?? 0;
    }
    parts.push(encodeMessage(type, { [field.name]: items }));
    yield;
  }
  return parts;
}
