/**
 * The second step of a read. locate.ts has found at which revision each key changed last. This file gets the *records*,
 * the stored changes with their values: from memory if possible, and otherwise from the engine, in pages.
 */
import { EMPTY } from '../../common/base/bytes.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { limits } from '../../common/limits.js';
import { pairBytes } from '../../common/api/sizes.js';
import { RECORD_WORK } from '../../common/base/time-slices.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import { DamagedStateError } from '../errors.js';
import type { RevisionLocation } from '../state/key-history.js';
import { writeLatin1 } from '../rows/bytes.js';
import { decodeRecord, revisionKey } from '../state/revision-record.js';
import type { StoreState } from '../state/store-state.js';
import { keyBytesOf, type Reading } from './locate.js';
import type { Located } from './range.js';

/** A fetch has few records at first, then as many as fit in this. */
const BYTES_PER_FETCH = 2 * 1024 * 1024;

/** The records in the order of `wanted`. Without `withValues`, a record has a value only if it came from memory. */
export async function readRecords(
  reading: Reading,
  wanted: readonly Located[],
  withValues: boolean,
): Promise<readonly KeyValue[]> {
  const rows = new Array<KeyValue>(wanted.length);
  await visitRecords(reading, wanted, withValues, (kv, n) => {
    rows[n] = kv;
  });
  return rows;
}

/** Visits the records in any order; `n` is the position in `wanted`. No compaction may sweep them meanwhile. */
export async function visitRecords(
  { state, pace, share, tally }: Reading,
  wanted: readonly Located[],
  withValues: boolean,
  visit: (kv: KeyValue, n: number) => void,
): Promise<void> {
  const isFew = wanted.length <= sliceSizes.first_keys;
  let fillsCache: boolean | undefined;
  let page = sliceSizes.first_keys;
  for (let first = 0; first < wanted.length; first += sliceSizes.read_records) {
    const slice = wanted.slice(first, first + sliceSizes.read_records);
    if (!isFew) await pace(slice.length * RECORD_WORK);
    while (share.isBlocked) await share.released();
    const absent: number[] = [];
    let value_bytes = 0;
    for (const [n, kv] of recordsInMemory(state, slice, withValues).entries()) {
      if (kv === undefined) absent.push(first + n);
      else visit(kv, first + n);
      value_bytes += kv?.value.length ?? 0;
    }
    // Rows from memory count too: whether a read is refused must not depend on what is cached.
    if (withValues) {
      tally.examined_bytes += value_bytes;
      share.takeValues(value_bytes);
    }
    for (let from = 0; from < absent.length;) {
      const some = absent.slice(from, from + page);
      from += page;
      const locations = some.map((n) => (wanted[n] as Located).location);
      while (share.isBlocked) await share.released();
      share.reserve(Math.min(some.length, sliceSizes.first_keys) * limits.request_bytes_max);
      const records = await (isFew ? fetchShared : fetchLocations)(state, locations);
      state.fetch_count++;
      fillsCache ??= state.cache.noteMiss(wanted.length);
      for (const [at, kv] of records.entries()) {
        const n = some[at] as number;
        // The key is copied, because a view would keep the whole record in memory.
        visit(withValues ? kv : { ...kv, key: kv.key.slice(), value: EMPTY }, n);
        if (fillsCache) state.cache.set((wanted[n] as Located).key, kv);
      }
      const bytes = records.reduce((sum, kv) => sum + pairBytes(kv), 1);
      page = Math.max(1, Math.min(sliceSizes.fetched_records, Math.floor((some.length * BYTES_PER_FETCH) / bytes)));
      const fetched_bytes = records.reduce((sum, kv) => sum + kv.value.length, 0);
      tally.examined_bytes += fetched_bytes;
      if (withValues) share.takeValues(fetched_bytes);
      share.reserve(0);
    }
  }
}

export const cachedRecord = (state: StoreState, { key, location, record }: Located): KeyValue | undefined =>
  record ?? state.cache.get(key, location);

/** Undefined for a record that is not in memory. Rows built from `metadata` share one buffer for their keys. */
function recordsInMemory(
  state: StoreState,
  located: readonly Located[],
  withValues: boolean,
): readonly (KeyValue | undefined)[] {
  if (withValues) return located.map((each) => cachedRecord(state, each));
  const keys = Buffer.allocUnsafe(keyBytesOf(located));
  const { buffer, byteOffset } = keys;
  let at = 0;
  return located.map(({ key, location, metadata, record }) => {
    if (metadata === undefined) return record;
    const bytes = new Uint8Array(buffer, byteOffset + at, key.length);
    at = writeLatin1(keys, at, key);
    const { create_revision, version, lease } = metadata;
    return { key: bytes, create_revision, mod_revision: location.main, version, value: EMPTY, lease };
  });
}

/** Fetches records that must exist. */
export async function fetchLocations(
  { engine }: StoreState,
  locations: readonly RevisionLocation[],
): Promise<readonly KeyValue[]> {
  const records = await engine.getMany(locations.map(({ main, sub }) => revisionKey(main, sub)));
  return locations.map(({ main, sub }, n) => {
    const record = records[n];
    if (record === undefined) throw new DamagedStateError(`store: the record of revision ${main}.${sub} is missing`);
    return decodeRecord(record, main);
  });
}

/**
 * Concurrent reads of the same records share one fetch, and so one copy of values that may be large.
 * [safety] A flushed record never changes, so a read may use a fetch that began before it.
 */
function fetchShared(state: StoreState, locations: readonly RevisionLocation[]): Promise<readonly KeyValue[]> {
  const { fetches } = state;
  const name = locations.map(({ main, sub }) => `${main}.${sub}`).join();
  return fetches.getOrInsertComputed(name, () => fetchLocations(state, locations).finally(() => fetches.delete(name)));
}
