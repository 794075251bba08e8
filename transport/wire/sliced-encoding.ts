/** Encodes a large answer in slices, so that other work can run in between. */
import type { Fields, Value } from '../../common/decoding/msgpack-decode.js';
import { isMap } from '../../common/decoding/read-fields.js';
import { LongList } from './long-lists.js';
import { pack, packListHead, packMapHead, packSome } from './msgpack-encode.js';
import { type Encoding, printText } from './values.js';

/** Items in a slice: about a millisecond of work. */
const ITEMS = 500;
const BYTES = 256 * 1024;

/** A field may be a function, which is called when the encoder reaches it. */
export type LateFields = Readonly<Record<string, Value | (() => Value)>>;

/** The output, in buffers of equal size except for the last. */
export interface Encoded {
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
}

/**
 * The bytes of `fields`, the same as in one go, in parts of `part_bytes`. Each step is a slice; the last one gives the
 * result, or null where there would be more than `bytes_max`.
 */
export function* encodeInSlices(
  fields: LateFields,
  encoding: Encoding,
  part_bytes: number,
  bytes_max: number,
): Generator<undefined, Encoded | null> {
  const parts = new Parts(part_bytes);
  let small = 0;
  for (const bytes of encodeValue(fields as Fields, encoding === 'json' ? json : messagePack)) {
    parts.add(bytes);
    if (parts.bytes > bytes_max) return null;
    const isSmall = bytes.length <= SMALL;
    if (isSmall) small++;
    if (!isSmall || small % ITEMS === 0) yield;
  }
  return parts.finish();
}

/** Heads and names end a slice only when they are many. */
const SMALL = 1024;

class Parts {
  bytes = 0;
  private readonly full: Uint8Array[] = [];
  private part: Uint8Array;
  private filled = 0;

  constructor(private readonly part_bytes: number) {
    this.part = new Uint8Array(part_bytes);
  }

  add(bytes: Uint8Array): void {
    this.bytes += bytes.length;
    for (let from = 0; from < bytes.length;) {
      if (this.filled === this.part_bytes) {
        this.full.push(this.part);
        this.part = new Uint8Array(this.part_bytes);
        this.filled = 0;
      }
      const some = bytes.subarray(from, from + this.part_bytes - this.filled);
      this.part.set(some, this.filled);
      this.filled += some.length;
      from += some.length;
    }
  }

  finish(): Encoded {
    return { parts: [...this.full, this.part.subarray(0, this.filled)], bytes: this.bytes };
  }
}

/** How an encoding frames and separates values. */
interface Format {
  list(length: number): Uint8Array;
  map(length: number): Uint8Array;
  name(text: string): Uint8Array;
  /** Values of a list, until there is none left or the slice is full. */
  some(next: () => Value | undefined): Uint8Array;
  readonly between: Uint8Array;
  readonly listEnd: Uint8Array;
  readonly mapEnd: Uint8Array;
}

const NOTHING = new Uint8Array(0);
const toUtf8 = new TextEncoder();

const messagePack: Format = {
  list: packListHead,
  map: packMapHead,
  name: pack,
  some: (next) => packSome(next, BYTES),
  between: NOTHING,
  listEnd: NOTHING,
  mapEnd: NOTHING,
};

const json: Format = {
  list: () => toUtf8.encode('['),
  map: () => toUtf8.encode('{'),
  name: (text) => toUtf8.encode(`${JSON.stringify(text)}:`),
  some: (next) => {
    const texts: string[] = [];
    let length = 0;
    for (let value = next(); value !== undefined; value = length < BYTES ? next() : undefined) {
      const text = printText(value);
      texts.push(text);
      length += text.length;
    }
    return toUtf8.encode(texts.join(','));
  },
  between: toUtf8.encode(','),
  listEnd: toUtf8.encode(']'),
  mapEnd: toUtf8.encode('}'),
};

function* encodeValue(given: Value | LongList | (() => Value), format: Format): Generator<Uint8Array> {
  const value = typeof given === 'function' ? given() : given;
  if (value instanceof LongList) yield* encodeList(value, format);
  else if (isMap(value) && !isPlain(value)) yield* encodeMap(value, format);
  else yield once(value, format);
}

/** Whether it has no long list and no late field, so that it can be encoded in one go. */
const isPlain = (value: unknown): boolean =>
  !(value instanceof LongList) &&
  typeof value !== 'function' &&
  (!isMap(value as Value) || Object.values(value as Fields).every(isPlain));

const once = (value: Value, format: Format): Uint8Array => {
  let given = false;
  return format.some(() => {
    if (given) return undefined;
    given = true;
    return value;
  });
};

function* encodeMap(map: Fields, format: Format): Generator<Uint8Array> {
  const names = Object.keys(map);
  yield format.map(names.length);
  for (const [position, name] of names.entries()) {
    if (position > 0) yield format.between;
    yield format.name(name);
    yield* encodeValue(map[name] as Value, format);
  }
  yield format.mapEnd;
}

function* encodeList(list: LongList, format: Format): Generator<Uint8Array> {
  yield format.list(list.length);
  let position = 0;
  const takeItem = (): ReturnType<LongList['at']> => {
    const item = list.at(position);
    position++;
    return item;
  };
  while (position < list.length) {
    if (position > 0) yield format.between;
    if (list.holdsLists) yield* encodeValue(takeItem(), format);
    else {
      const last = Math.min(list.length, position + ITEMS);
      yield format.some(() => (position < last ? takeItem() : undefined));
    }
  }
  yield format.listEnd;
}
