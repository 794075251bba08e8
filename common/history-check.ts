/**
 * Finds out whether a cluster's history went back, as it does when data directories are put back from a copy. The
 * cluster id stays, and revisions, terms and indexes are used again, so only the content can show it.
 */
import { defaultRange } from './api/default-requests.js';
import { isError, isOverRate } from './api/errors.js';
import { contains, isSingle } from './api/ranges.js';
import type { KeyValue, RangeRequest, RangeResult } from './api/store-types.js';
import type { KeyRange } from './api/watch-types.js';
import { compareBytes, NUL } from './base/bytes.js';

/** A deletion has version 0. */
export type KnownChange = Pick<KeyValue, 'key' | 'mod_revision' | 'version' | 'value'>;

/** What the holder of a copy knows about the cluster at `revision`. Each optional part adds a comparison. */
export interface KnownState {
  readonly revision: number;
  /** Of each of these keys, the last change up to `revision`. */
  readonly newest?: readonly KnownChange[] | undefined;
  /**
   * A put up to `revision`, whose key may have changed since. It backs up a deletion in `newest`: a deleted key, such
   * as a lock, is also absent from a history that never had it.
   */
  readonly earlier_put?: KnownChange | undefined;
  /** The ranges of the copy, which `count` and `unchanged_after` describe. */
  readonly ranges?: readonly KeyRange[] | undefined;
  readonly count?: number | undefined;
  /** No key of the ranges has changed between this revision and `revision`. */
  readonly unchanged_after?: number | undefined;
}

/** [safety] It must see every revision that was acknowledged before the check began. */
export type ReadRange = (request: RangeRequest) => Promise<RangeResult>;

/** Repeats a read that has failed. A check that began anew instead could use up a rate each time, and never end. */
export type Insist = (read: () => Promise<RangeResult>) => Promise<RangeResult>;

/** `instead` is read if a rate limit refuses `request`. */
type Read = (request: RangeRequest, instead?: RangeRequest) => Promise<RangeResult>;

/** The search for an unknown put reads every key, so it is left out for larger ranges. */
const SEARCHED_KEYS_MAX = 10_000;

/** How the cluster contradicts what is known. Null if it does not, or if a compaction hides it. */
export async function findDivergence(
  readRange: ReadRange,
  known: KnownState,
  insist: Insist = (read) => read(),
): Promise<string | null> {
  const read: Read = (request, instead) => insist(() => readEither(readRange, request, instead));
  const { revision } = await read({ ...defaultRange(NUL), keys_only: true, limit: 1 });
  if (revision < known.revision) return `the cluster's revision went back from ${known.revision} to ${revision}`;
  try {
    const isSame = (await hasNewest(read, known)) && (await hasRanges(read, known)) && (await hadPut(read, known));
    return isSame ? null : `the cluster's history went back: it now has other keys at revision ${known.revision}`;
  } catch (error) {
    if (isError(error, 'Compacted')) return null;
    throw error;
  }
}

async function readEither(read: ReadRange, request: RangeRequest, instead?: RangeRequest): Promise<RangeResult> {
  try {
    return await read(request);
  } catch (error) {
    if (instead === undefined || !isOverRate(error)) throw error;
    return read(instead);
  }
}

async function hasNewest(read: Read, { revision, newest = [], ranges = [] }: KnownState): Promise<boolean> {
  for (const change of newest) {
    const single = { ...defaultRange(change.key), revision };
    const { kvs } = await read(single, asFirstOfRange(single, change, ranges));
    const found = kvs.find(({ key }) => compareBytes(key, change.key) === 0);
    if (!isResultOf(change, found)) return false;
  }
  return true;
}

/**
 * Reads the key as the first of the rest of its range. That costs more, but does not count against the rate of the
 * key's own prefix, and the newest key is often that of a tenant who has used up its rate.
 */
function asFirstOfRange(single: RangeRequest, { version }: KnownChange, ranges: readonly KeyRange[]) {
  const range = ranges.find((each) => !isSingle(each) && contains([each], single));
  return range && { ...single, range_end: range.range_end, limit: 1, keys_only: version === 0 };
}

/** This comparison comes last, because it reads the oldest revision, which a compaction takes first. */
async function hadPut(read: Read, { earlier_put, ranges }: KnownState): Promise<boolean> {
  if (earlier_put === undefined) return true;
  return hasNewest(read, { revision: earlier_put.mod_revision, newest: [earlier_put], ranges });
}

export function isResultOf(change: KnownChange, found: KeyValue | undefined): boolean {
  if (found === undefined) return change.version === 0;
  const isSameVersion = found.mod_revision === change.mod_revision && found.version === change.version;
  return isSameVersion && compareBytes(found.value, change.value) === 0;
}

async function hasRanges(read: Read, known: KnownState): Promise<boolean> {
  const { revision, ranges = [], unchanged_after = revision } = known;
  if (known.count === undefined && unchanged_after >= revision) return true;
  const count = await countKeys(read, ranges, revision);
  if (known.count !== undefined && known.count !== count) return false;
  if (unchanged_after >= revision) return true;
  const later = { revision, min_mod_revision: unchanged_after + 1, keys_only: true, limit: 1 };
  for (const { key, range_end } of count > 0 && count <= SEARCHED_KEYS_MAX ? ranges : []) {
    const { kvs } = await read({ ...defaultRange(key), range_end, ...later });
    if (kvs.length > 0) return false;
  }
  // An unknown deletion shows only in the count. A read at revision 0 would give the latest state.
  return known.count !== undefined || count === (await countKeys(read, ranges, Math.max(1, unchanged_after)));
}

async function countKeys(read: Read, ranges: readonly KeyRange[], revision: number): Promise<number> {
  let sum = 0;
  for (const { key, range_end } of ranges) {
    const { count } = await read({ ...defaultRange(key), range_end, revision, count_only: true });
    sum += count;
  }
  return sum;
}
