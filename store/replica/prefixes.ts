/** A replica's prefixes, in hex as replica.json has them. An empty list stands for all keys. */
import { normalize } from '../../common/api/ranges.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { NUL, prefixEnd } from '../../common/base/bytes.js';

/** The keys that are below a prefix of each list, in order. */
export function sharedRanges(some: readonly string[], others: readonly string[] = []): readonly KeyRange[] {
  const shared = [...within(some, others), ...within(others, some)];
  return normalize(shared.map((prefix) => rangeOf(new Uint8Array(Buffer.from(prefix, 'hex')))));
}

const orAll = (prefixes: readonly string[]): readonly string[] => (prefixes.length > 0 ? prefixes : ['']);

const within = (inner: readonly string[], outer: readonly string[]): readonly string[] =>
  orAll(inner).filter((prefix) => orAll(outer).some((other) => prefix.startsWith(other)));

const rangeOf = (prefix: Uint8Array): KeyRange => ({
  key: prefix.length > 0 ? prefix : NUL,
  range_end: prefixEnd(prefix),
});
