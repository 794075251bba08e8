/** Ranges and read-only transactions on the flushed state. A read sees whole revisions and never waits for a write. */
import { EMPTY } from '../../machines/common/bytes.js';
import type { KeyValue, RangeRequest, RangeResult, TxnRequest, TxnResult } from '../../machines/common/commands.js';
import { errorOf } from '../../machines/common/errors.js';
import { invariant } from '../../machines/common/invariant.js';
import { pairBytes } from '../../machines/common/sizes.js';
import type { Clock } from '../../machines/common/clock.js';
import type { Index, Revision } from '../../machines/common/raft-types.js';
import { applyOperation } from '../apply/apply-command.js';
import { makeOverlay } from '../apply/state-overlay.js';
import type { RevisionLocation } from '../state/key-history.js';
import { type KeyRange, keyRange } from '../state/key-index.js';
import { DamagedStateError, type KvStore } from '../ports.js';
import { locate, locateOne, rowsOfMetadata } from './locate.js';
import type { Share } from './read-budget.js';
import { finishLongRange, finishRange, type Located, needsLastRows, needsValues, rowsWanted } from './range.js';
import { fetchPairs, fetchShared } from './shared-fetches.js';
import type { StoreState } from '../state/store-state.js';
import { toLatin1 } from '../state/keys.js';
import { SHORT_RANGE_KEYS } from '../state/range-cache.js';

/** Records fetched in one call: few at first, then as many as their size allows. */
const RECORDS_AT_FIRST = 32;
const RECORDS_PER_FETCH = 1_000;
const BYTES_PER_FETCH = 2 * 1024 * 1024;
/** Rows looked at, sorted or filtered before the event loop gets its turn. */
const ROWS_PER_TURN = 2_000;
/** Reads of up to this many rows are not counted against the budget. */
const ROWS_UNCOUNTED_MAX = 16;

export async function readRange(state: StoreState, clock: Clock, request: RangeRequest): Promise<RangeResult> {
  for (;;) {
    const { revision } = state.written;
    const at = resolveRevision(state, request.revision);
    const found = await locate(state, clock, request, at);
    const rows = await fetchRecords(state, found.located, needsValues(request));
    // A concurrent compaction may have removed the records: retry on the current state.
    if (state.written.compact_revision > at) continue;
    if (rows === null) throw new DamagedStateError(`store: records of revision ${at} are missing`);
    if (rows.length <= ROWS_PER_TURN) return finishRange(request, revision as Revision, found.count, rows);
    const finishing = finishLongRange(request, revision as Revision, found.count, rows, ROWS_PER_TURN);
    for (;;) {
      await state.budget.turn();
      const step = finishing.next();
      if (step.done === true) return step.value;
    }
  }
}

/** Reads one key, or a short range at the current revision, synchronously; null unless all of it is cached. */
export function readCached(state: StoreState, request: RangeRequest): RangeResult | null {
  const range = keyRange(request.key, request.range_end);
  if (!range.single) return readCachedRange(state, request, range);
  const revision = state.written.revision as Revision;
  const found = locateOne(state, range.from, resolveRevision(state, request.revision), rowsWanted(request));
  const rows: KeyValue[] = [];
  for (const { key, location } of found.located) {
    const kv = state.cache.get(key, location);
    if (kv === undefined) return null;
    rows.push(kv);
  }
  return finishRange(request, revision, found.count, rows);
}

function readCachedRange(state: StoreState, request: RangeRequest, range: KeyRange): RangeResult | null {
  const revision = state.written.revision as Revision;
  if (resolveRevision(state, request.revision) !== revision) return null;
  if (!needsValues(request) || needsLastRows(request)) return null;
  const { count } = state.index.count(range.from, range.to, revision, Infinity);
  const wanted = Math.min(count, rowsWanted(request));
  const rows = wanted <= SHORT_RANGE_KEYS ? state.ranges.rows(range, wanted) : null;
  return rows && finishRange(request, revision, count, rows);
}

/** Reads one cached key of the applied state; null also for a request that names a revision. */
export function readApplied(state: StoreState, request: RangeRequest): ReturnType<KvStore['rangeApplied']> {
  if (request.range_end.length > 0 || request.revision > 0) return null;
  const { overlay } = state;
  const key = toLatin1(request.key);
  const metadata = overlay.metadataOf(key);
  const kv = metadata && overlay.cachedRecordOf(key, metadata.location);
  if (metadata !== undefined && kv === undefined) return null;
  const rows = kv === undefined ? [] : [kv];
  const result = finishRange(request, overlay.revision as Revision, rows.length, rows);
  return { index: state.applied_index as Index, result };
}

/** Throws Compacted and FutureRev; 0 and below ask for the current revision. */
export function resolveRevision(state: StoreState, requested: number): number {
  const { revision, compact_revision } = state.written;
  if (requested <= 0) return revision;
  if (requested > revision) throw errorOf('FutureRev');
  if (requested < compact_revision) throw errorOf('Compacted');
  return requested;
}

/** The records in the order asked, or null when one is not there. */
async function fetchRecords(
  state: StoreState,
  wanted: readonly Located[],
  withValues: boolean,
): Promise<readonly KeyValue[] | null> {
  const fetching = beginFetching(state, wanted.length);
  try {
    const rows: KeyValue[] = [];
    for (let from = 0; from < wanted.length; from += ROWS_PER_TURN) {
      if (from > 0) await state.budget.turn();
      const some = await fetchSome(state, fetching, wanted.slice(from, from + ROWS_PER_TURN), withValues);
      if (some === null) return null;
      for (const kv of some) rows.push(kv);
    }
    return rows;
  } finally {
    fetching.share?.leave();
  }
}

async function fetchSome(
  state: StoreState,
  fetching: Fetching,
  wanted: readonly Located[],
  withValues: boolean,
): Promise<readonly KeyValue[] | null> {
  const rows = withValues ? wanted.map(({ key, location }) => state.cache.get(key, location)) : rowsOfMetadata(wanted);
  // Rows from memory count too: whether a read is refused must not depend on what is cached.
  await fetching.share?.take(rows.reduce((sum, kv) => sum + (kv ? pairBytes(kv) : 0), 0));
  if (!rows.includes(undefined)) return rows as readonly KeyValue[];
  const absent = [...rows.keys()].filter((i) => rows[i] === undefined);
  const fillsCache = state.cache.admits(fetching.count);
  let complete = true;
  await fetchInPages(
    state,
    fetching,
    absent.map((i) => (wanted[i] as Located).location),
    (n, kv) => {
      if (kv === undefined) return (complete = false);
      const i = absent[n] as number;
      // A key is a view of its record, which would be kept with it.
      rows[i] = withValues ? kv : { ...kv, key: kv.key.slice(), value: EMPTY };
      if (fillsCache) state.cache.set((wanted[i] as Located).key, kv);
      return true;
    },
    withValues,
  );
  return complete ? (rows as readonly KeyValue[]) : null;
}

/** The progress of one read's fetches. */
interface Fetching {
  /** Null for small reads, the common case, which are not counted against the budget. */
  readonly share: Share | null;
  /** Rows of the whole read. */
  readonly count: number;
  /** Records that the next call fetches. */
  page: number;
}

const beginFetching = (state: StoreState, count: number): Fetching => ({
  share: count > ROWS_UNCOUNTED_MAX ? state.budget.enter() : null,
  count,
  page: RECORDS_AT_FIRST,
});

/** Passes each record (undefined if missing) to `take`, until that returns false. */
async function fetchInPages(
  state: StoreState,
  fetching: Fetching,
  locations: readonly RevisionLocation[],
  take: (n: number, kv: KeyValue | undefined) => boolean,
  withValues = true,
): Promise<void> {
  for (let from = 0; from < locations.length;) {
    const some = locations.slice(from, from + fetching.page);
    const pairs = await (fetching.share === null ? fetchShared : fetchPairs)(state, some);
    let read = 1;
    let kept = 0;
    for (const [n, kv] of pairs.entries()) {
      read += kv === undefined ? 0 : pairBytes(kv);
      kept += (kv?.key.length ?? 0) + (withValues ? (kv?.value.length ?? 0) : 0);
      if (!take(from + n, kv)) return;
    }
    from += some.length;
    fetching.page = Math.max(1, Math.min(RECORDS_PER_FETCH, Math.floor((some.length * BYTES_PER_FETCH) / read)));
    await fetching.share?.take(kept);
  }
}

const nameOf = ({ main, sub }: RevisionLocation): string => `${main}.${sub}`;

/** Fetches records that must exist, each once however often it is listed. */
export async function fetchLocations(
  state: StoreState,
  locations: readonly RevisionLocation[],
): Promise<readonly KeyValue[]> {
  const distinct = [...new Map(locations.map((location) => [nameOf(location), location])).values()];
  const pairs = await fetchPairs(state, distinct);
  const byName = new Map(distinct.map((location, n) => [nameOf(location), pairs[n]]));
  return locations.map((location) => {
    const kv = byName.get(nameOf(location));
    if (kv === undefined) throw new DamagedStateError(`store: the record of revision ${nameOf(location)} is missing`);
    return kv;
  });
}

/**
 * A read-only transaction at one revision. It runs synchronously on the flushed index; if records are not in memory,
 * they are fetched and it runs again.
 */
export async function readTxn(state: StoreState, txn: TxnRequest): Promise<TxnResult> {
  const fetched = new Map<string, KeyValue>();
  for (;;) {
    const { revision, compact_revision } = state.written;
    const cachedRecord = (key: string, location: RevisionLocation): KeyValue | undefined =>
      state.cache.get(key, location) ?? fetched.get(nameOf(location));
    const overlay = makeOverlay(state.index, state.leases, cachedRecord, { revision, compact_revision });
    const decision = applyOperation(overlay, { type: 'txn', txn });
    invariant(overlay.changes.length === 0, 'a transaction that only reads changes nothing', { revision });
    if (overlay.missing.length > 0) {
      const locations = overlay.missing;
      const fetching = beginFetching(state, locations.length);
      const take = (n: number, kv: KeyValue | undefined): boolean => {
        const location = locations[n] as RevisionLocation;
        if (kv !== undefined) fetched.set(nameOf(location), kv);
        else if (state.written.compact_revision === compact_revision) {
          throw new DamagedStateError(`store: the record of revision ${nameOf(location)} is missing`);
        }
        return true;
      };
      await fetchInPages(state, fetching, locations, take).finally(() => fetching.share?.leave());
      continue;
    }
    if (decision.type === 'error') throw errorOf(decision.error);
    invariant(decision.type === 'txn', 'a transaction comes to a transaction', { type: decision.type });
    return decision.txn;
  }
}
