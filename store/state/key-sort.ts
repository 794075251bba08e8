/** A radix sort of keys in one buffer, each prefixed with its length as a varint. It allocates no object per key. */
import { readVarint, varintBytes } from '../rows/varint.js';

/** Bucket 0 is for keys that have ended, and the others for each value of a byte. */
const BUCKETS = 257;
/** Limits the comparisons that are wasted when only one of a group's last keys differs from the others. */
const SKIPPED_BYTES_MAX = 64;
/** Up to this many keys are sorted faster than the buckets are counted. */
const FEW_KEYS = 16;

/**
 * Sorts `starts`, the keys' offsets in `bytes`, but leaves each group of up to `unsorted_max` keys as it is.
 * [safety] Equal keys keep their order.
 */
export function sortRoughly(bytes: Uint8Array, starts: Uint32Array, unsorted_max: number): void {
  const spare = new Uint32Array(starts.length);
  const ends = new Uint32Array(BUCKETS);
  // The keys of a group agree in their first `shared` bytes. Recursion would go as deep as a key is long.
  const groups = starts.length > unsorted_max ? [{ keys: starts, shared: 0 }] : [];
  for (let group = groups.pop(); group !== undefined; group = groups.pop()) {
    const { keys } = group;
    if (keys.length <= FEW_KEYS) {
      sortByInsertion(bytes, keys, group.shared);
      continue;
    }
    const depth = skipSharedBytes(bytes, keys, group.shared);
    sortByByte(bytes, keys, depth, spare, ends);
    for (let bucket = 1; bucket < BUCKETS; bucket++) {
      const from = ends[bucket - 1] as number;
      const to = ends[bucket] as number;
      if (to - from > unsorted_max) groups.push({ keys: keys.subarray(from, to), shared: depth + 1 });
    }
  }
}

/** Returns a depth, `from` or more, up to which all keys agree. */
function skipSharedBytes(bytes: Uint8Array, keys: Uint32Array, from: number): number {
  const first = (keys[0] as number) + varintBytes(readVarint(bytes, keys[0] as number));
  let shared = from + SKIPPED_BYTES_MAX;
  for (let n = 0; n < keys.length && shared > from; n++) {
    const length = readVarint(bytes, keys[n] as number);
    const at = (keys[n] as number) + varintBytes(length);
    const end = Math.min(shared, length);
    shared = from;
    while (shared < end && bytes[at + shared] === bytes[first + shared]) shared++;
  }
  return shared;
}

/** A counting sort by the byte at `depth`. Leaves the end of each bucket in `ends`. */
function sortByByte(bytes: Uint8Array, keys: Uint32Array, depth: number, spare: Uint32Array, ends: Uint32Array): void {
  ends.fill(0);
  for (let n = 0; n < keys.length; n++) (ends[bucketOf(bytes, keys[n] as number, depth)] as number)++;
  let before = 0;
  for (let bucket = 0; bucket < BUCKETS; bucket++) {
    const size = ends[bucket] as number;
    ends[bucket] = before;
    before += size;
  }
  spare.set(keys);
  for (let n = 0; n < keys.length; n++) {
    const start = spare[n] as number;
    const bucket = bucketOf(bytes, start, depth);
    const target = ends[bucket] as number;
    keys[target] = start;
    ends[bucket] = target + 1;
  }
}

function sortByInsertion(bytes: Uint8Array, keys: Uint32Array, shared: number): void {
  for (let next = 1; next < keys.length; next++) {
    const start = keys[next] as number;
    let at = next;
    for (; at > 0 && isAfter(bytes, keys[at - 1] as number, start, shared); at--) keys[at] = keys[at - 1] as number;
    keys[at] = start;
  }
}

function isAfter(bytes: Uint8Array, start: number, other: number, shared: number): boolean {
  for (let depth = shared; ; depth++) {
    const bucket = bucketOf(bytes, start, depth);
    const difference = bucket - bucketOf(bytes, other, depth);
    if (difference !== 0 || bucket === 0) return difference > 0;
  }
}

function bucketOf(bytes: Uint8Array, start: number, depth: number): number {
  const length = readVarint(bytes, start);
  return depth < length ? (bytes[start + varintBytes(length) + depth] as number) + 1 : 0;
}
