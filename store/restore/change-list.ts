/**
 * Collects changes in revision order, and gives each key's history in key order. One buffer and one radix sort take a
 * fraction of the time of inserting into the key index, and stay outside the heap.
 */
import type { KeyValue } from '../../common/api/store-types.js';
import { BadFileError } from '../bolt/format.js';
import { BytesReader, makeWriter } from '../rows/varint.js';
import { append, type KeyHistory } from '../state/key-history.js';
import { sortRoughly } from '../state/key-sort.js';

/** The sort takes offsets of 32 bits. */
const BYTES_MAX = 2 ** 32 - 1;
const TOO_LONG = "the keys in the file's history exceed 4 GiB: compact it, and save it again";

export class ChangeList {
  /** For each change, its key and then four numbers. */
  readonly #rows = makeWriter();
  #count = 0;

  add({ key, mod_revision, create_revision, version }: KeyValue, sub: number): void {
    if (this.#rows.length > BYTES_MAX) throw new BadFileError(TOO_LONG);
    this.#rows.bytes(key);
    this.#rows.number(mod_revision);
    this.#rows.number(sub);
    this.#rows.number(create_revision);
    this.#rows.number(version);
    this.#count++;
  }

  *histories(): Iterable<readonly [key: string, history: KeyHistory]> {
    const rows = this.#rows.takeView();
    const starts = startsOf(rows, this.#count);
    // The sort is stable, so the changes of a key stay in revision order.
    sortRoughly(rows, starts, 1);
    let current: [key: string, history: KeyHistory] | undefined;
    for (const start of starts) {
      const reader = new BytesReader(rows, start);
      const key = reader.latin1();
      const isSameKey = key === current?.[0];
      if (current !== undefined && !isSameKey) yield current;
      current = [key, append(isSameKey ? current?.[1] : undefined, readChange(reader))];
    }
    if (current !== undefined) yield current;
  }
}

function readChange(reader: BytesReader) {
  const main = reader.number();
  const sub = reader.number();
  const create = reader.number();
  const version = reader.number();
  return { main, sub, create, version, tombstone: version === 0 };
}

function startsOf(rows: Uint8Array, count: number): Uint32Array {
  const starts = new Uint32Array(count);
  const reader = new BytesReader(rows);
  for (let change = 0; change < count; change++) {
    starts[change] = reader.at;
    reader.skip(reader.number());
    readChange(reader);
  }
  return starts;
}
