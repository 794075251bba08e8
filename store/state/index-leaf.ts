/**
 * A leaf of the key index: adjacent keys and their histories, packed into one buffer. The garbage collector thus
 * sees a few objects for a hundred keys. The entries lie in key order, and their numbers are varints:
 *
 *     key length | key | n | the n numbers of its history
 *
 * A long history stays an array. Then n is 0 and only its newest change follows, which is all that most lookups need.
 *
 * A *slot* is an entry's position in the leaf. A key's *history* lists the revisions that changed it (key-history.ts),
 * and a key is *alive* unless its last change deleted it.
 */
import type { KeyValue } from '../../common/api/store-types.js';
import { LEAF_BUFFER_BYTES, sliceSizes } from '../../common/slice-sizes.js';
import {
  isAliveAt,
  isDeleted,
  type KeyHistory,
  NEWEST_NUMBERS,
  newestMain,
  newestOnly,
  stableFrom,
} from './key-history.js';
import { readLatin1, writeLatin1 } from '../rows/bytes.js';
import { readVarint, varintBytes, writeVarint } from '../rows/varint.js';

/** A packed history is decoded at each lookup and rewritten at each change. */
const PACKED_NUMBERS_MAX = 16;

/** Returns a key's new history. Undefined means that the key is not in the index. */
export type Update = (history: KeyHistory | undefined) => KeyHistory | undefined;

export class Leaf {
  /** Keys that exist now. */
  alive = 0;
  /** No key was created or deleted after this revision, so `alive` is also the count at any revision from it on. */
  stable_from = 0;
  /** The last count at an earlier revision, cached for the next page of a list. Writes cannot change it. */
  counted: { readonly revision: number; readonly alive: number } | null = null;
  /** The newest records by slot, as far as the range cache keeps them. [safety] A change of a key drops its record. */
  records: (KeyValue | undefined)[] | null = null;

  #bytes = Buffer.allocUnsafeSlow(LEAF_BUFFER_BYTES);
  /** Where each entry begins, and where the last one ends. */
  #starts = [0];
  /** The long histories, by slot. */
  #long: (KeyHistory | undefined)[] = [];

  get length(): number {
    return this.#starts.length - 1;
  }

  /** Includes deleted keys. */
  get keys(): number {
    return this.length;
  }

  get bytes(): number {
    return this.#start(this.length);
  }

  get isFull(): boolean {
    return this.fill > 1 && this.length > 1;
  }

  /** How full the leaf is. It is split when this exceeds 1. */
  get fill(): number {
    return this.bytes / sliceSizes.index_leaf_bytes;
  }

  /** The slot of the first key that is not below `key`. */
  slotFrom(key: string): number {
    const slot = this.#search(key);
    return slot < 0 ? ~slot : slot;
  }

  get(key: string, since: number): KeyHistory | undefined {
    const slot = this.#search(key);
    return slot < 0 ? undefined : this.historyAt(slot, since);
  }

  keyAt(slot: number): string {
    const end = this.#keyEnd(slot);
    return readLatin1(this.#bytes, end - readVarint(this.#bytes, this.#start(slot)), end);
  }

  /** Changes that were overwritten at or before revision `since` may be left out. */
  historyAt(slot: number, since = 0): KeyHistory {
    const bytes = this.#bytes;
    const keyEnd = this.#keyEnd(slot);
    const length = bytes[keyEnd] as number;
    let at = keyEnd + 1;
    if (length === 1) return readVarint(bytes, at);
    if (length === 0 && since === 0) return this.#long[slot] as KeyHistory;
    const history = new Array<number>(length === 0 ? NEWEST_NUMBERS : length);
    for (let n = 0; n < history.length; n++) {
      const number = readVarint(bytes, at);
      history[n] = number;
      at += varintBytes(number);
    }
    return length > 0 || newestMain(history) <= since ? history : (this.#long[slot] as KeyHistory);
  }

  /** Counts the keys in slots from ≤ slot < to that exist at `revision`. */
  countSlots(from: number, to: number, revision: number): number {
    if (revision >= this.stable_from && this.alive === this.length) return to - from;
    let count = 0;
    for (let slot = from; slot < to; slot++) if (isAliveAt(this.historyAt(slot, revision), revision)) count++;
    return count;
  }

  update(key: string, update: Update): void {
    const slot = this.#search(key);
    const before = slot < 0 ? undefined : this.historyAt(slot);
    // Before the update, which may change a long history in place.
    if (before !== undefined && !isDeleted(before)) this.alive--;
    const after = update(before);
    if (this.records !== null && slot >= 0) this.records[slot] = undefined;
    if (after === undefined) {
      if (slot >= 0) this.#remove(slot);
    } else if (slot < 0) this.insert(~slot, key, after);
    else this.#write(slot, key, after);
  }

  /** `key` must belong between the keys at `slot - 1` and `slot`. */
  insert(slot: number, key: string, history: KeyHistory): void {
    const starts = this.#starts;
    for (let n = starts.push(0) - 1; n > slot; n--) starts[n] = starts[n - 1] as number;
    if (slot < this.#long.length) this.#long.splice(slot, 0, undefined);
    this.records?.splice(slot, 0, undefined);
    this.#write(slot, key, history);
  }

  /** Moves the later keys to a new leaf: half of them, or few if `added` suggests that keys arrive in order. */
  split(added: string): { readonly bound: string; readonly right: Leaf } {
    const slot = Math.floor(this.length * (this.slotFrom(added) === this.length - 1 ? 0.875 : 0.5));
    const from = this.#start(slot);
    const to = this.#start(this.length);
    const right = new Leaf();
    if (to - from > LEAF_BUFFER_BYTES) right.#reallocate(to - from);
    this.#bytes.copy(right.#bytes, 0, from, to);
    for (let n = slot + 1; n <= this.length; n++) right.#starts.push(this.#start(n) - from);
    right.#long = this.#long.splice(slot);
    for (let n = 0; n < right.length; n++) right.#count(right.historyAt(n));
    this.#starts = this.#starts.slice(0, slot + 1);
    this.alive -= right.alive;
    this.counted = null;
    this.records = null;
    if (this.#bytes.length > LEAF_BUFFER_BYTES) this.#reallocate(Math.max(LEAF_BUFFER_BYTES, from));
    return { bound: this.boundTo(right), right };
  }

  /** The shortest key that is above all keys here and not above any of the next leaf. */
  boundTo(next: Leaf): string {
    const last = this.keyAt(this.length - 1);
    const first = next.keyAt(0);
    let shared = 0;
    while (shared < last.length && last.charCodeAt(shared) === first.charCodeAt(shared)) shared++;
    // Not `first.slice`, whose result would keep the whole key in memory.
    const at = varintBytes(first.length);
    return readLatin1(next.#bytes, at, at + shared + 1);
  }

  /** The key's slot, or the complement (~) of the slot where it would be inserted. */
  #search(key: string): number {
    if (key.length > LEAF_BUFFER_BYTES) return this.#searchLong(key);
    const bytes = this.#bytes;
    let low = 0;
    let high = this.length;
    // The prefix that `key` shares with the keys on both sides is shared by all between them, and is skipped.
    let shared_low = 0;
    let shared_high = 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const start = this.#start(middle);
      const length = readVarint(bytes, start);
      const at = start + varintBytes(length);
      const end = Math.min(length, key.length);
      let shared = Math.min(shared_low, shared_high);
      while (shared < end && bytes[at + shared] === key.charCodeAt(shared)) shared++;
      const order = shared < end ? (bytes[at + shared] as number) - key.charCodeAt(shared) : length - key.length;
      if (order === 0) return middle;
      if (order < 0) {
        low = middle + 1;
        shared_low = shared;
      } else {
        high = middle;
        shared_high = shared;
      }
    }
    return ~low;
  }

  /** A very long key is compared natively: byte by byte, a megabyte would hold up the node. */
  #searchLong(key: string): number {
    for (let slot = 0; slot < this.length; slot++) {
      const found = this.keyAt(slot);
      if (found >= key) return found === key ? slot : ~slot;
    }
    return ~this.length;
  }

  #write(slot: number, key: string, history: KeyHistory): void {
    const all = typeof history === 'number' ? [history] : history;
    const isLong = all.length > PACKED_NUMBERS_MAX;
    const numbers = isLong ? newestOnly(all) : all;
    const { length } = numbers;
    let size = varintBytes(key.length) + key.length + 1;
    for (let n = 0; n < length; n++) size += varintBytes(numbers[n] as number);
    this.#resize(slot, size);
    const bytes = this.#bytes;
    const keyEnd = writeLatin1(bytes, writeVarint(bytes, this.#start(slot), key.length), key);
    bytes[keyEnd] = isLong ? 0 : length;
    let at = keyEnd + 1;
    for (let n = 0; n < length; n++) at = writeVarint(bytes, at, numbers[n] as number);
    if (isLong) this.#long[slot] = history;
    else if (slot < this.#long.length) this.#long[slot] = undefined;
    this.#count(history);
  }

  #count(history: KeyHistory): void {
    if (!isDeleted(history)) this.alive++;
    this.stable_from = Math.max(this.stable_from, stableFrom(history));
  }

  /** Leaves are never merged. A leaf that has become sparse gives up most of its buffer instead. */
  #remove(slot: number): void {
    this.#resize(slot, 0);
    this.#starts.splice(slot, 1);
    this.#long.splice(slot, 1);
    this.records?.splice(slot, 1);
    const used = this.#start(this.length);
    if (used < this.#bytes.length / 4) this.#reallocate(used);
  }

  /** Moves the later entries, so that the entry at `slot` has `size` bytes. */
  #resize(slot: number, size: number): void {
    const starts = this.#starts;
    const end = this.#start(slot + 1);
    const used = this.#start(this.length);
    const growth = this.#start(slot) + size - end;
    if (growth === 0) return;
    if (used + growth > this.#bytes.length)
      this.#reallocate(Math.max(used + growth, Math.min(2 * used, LEAF_BUFFER_BYTES)));
    if (end < used) this.#bytes.copyWithin(end + growth, end, used);
    for (let n = slot + 1; n < starts.length; n++) starts[n] = (starts[n] as number) + growth;
  }

  #reallocate(size: number): void {
    const bytes = Buffer.allocUnsafeSlow(size);
    this.#bytes.copy(bytes, 0, 0, this.#start(this.length));
    this.#bytes = bytes;
  }

  #start(slot: number): number {
    return this.#starts[slot] as number;
  }

  #keyEnd(slot: number): number {
    const start = this.#start(slot);
    const length = readVarint(this.#bytes, start);
    return start + varintBytes(length) + length;
  }
}
