/** Finds a key that a list has twice, without holding its keys in memory. */
import { hash } from 'node:crypto';
import { compareBytes, EMPTY } from '../../../../common/base/bytes.js';
import type { Pair, Spool } from './spool.js';

/** A list that is not sorted takes 8 bytes for each key, and calls `onProgress` with the number of keys so far. */
export function findDuplicate(pairs: Spool<Pair>, onProgress: (done: number) => void): Uint8Array | undefined {
  if (isAscending(pairs)) return undefined;
  const hashes = new BigUint64Array(pairs.length);
  let filled = 0;
  for (const { key } of pairs) {
    hashes[filled] = hashOf(key);
    filled += 1;
    onProgress(filled);
  }
  hashes.sort();
  for (let at = 1; at < hashes.length; at++) {
    const duplicate = hashes[at] === hashes[at - 1] ? duplicateWithHash(pairs, hashes[at] as bigint) : undefined;
    if (duplicate !== undefined) return duplicate;
  }
  return undefined;
}

const hashOf = (key: Uint8Array): bigint => hash('sha256', key, 'buffer').readBigUInt64BE();

function isAscending(pairs: Iterable<Pair>): boolean {
  let previous: Uint8Array = EMPTY;
  for (const { key } of pairs) {
    if (compareBytes(previous, key) >= 0) return false;
    previous = key;
  }
  return true;
}

/** Undefined if different keys share the hash. */
function duplicateWithHash(pairs: Iterable<Pair>, wanted: bigint): Uint8Array | undefined {
  const found: Uint8Array[] = [];
  for (const { key } of pairs) {
    if (hashOf(key) !== wanted) continue;
    if (found.some((other) => compareBytes(other, key) === 0)) return key;
    found.push(key);
  }
  return undefined;
}
