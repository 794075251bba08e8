/**
 * Ranges and read-only transactions on the applied state. A read sees one revision and never waits for a write.
 *
 * A range is read in three steps: locate.ts finds its keys in memory, records.ts fetches their values, and range.ts
 * filters, sorts and limits them. The other ways here are shortcuts, for values that are cached or not needed. The
 * *overlay* has the changes that are not flushed yet, and a `Tally` counts the bytes that a read has examined.
 */
import type {
  OperationResult,
  RangeRequest,
  RangeResult,
  TxnRequest,
  TxnResult,
} from '../../common/api/store-types.js';
import { type ErrorName, errorOf } from '../../common/api/errors.js';
import { invariant } from '../../common/base/invariant.js';
import { type Clock, sleep } from '../../common/base/clock.js';
import type { Revision } from '../../common/raft-types.js';
import { RECORD_WORK, runInTurns } from '../../common/base/time-slices.js';
import { holdLaterSweeps } from '../state/compaction.js';
import { keyRange } from '../state/key-index.js';
import { SHORT_RANGE_KEYS } from '../state/range-cache.js';
import type { StoreMark } from '../ports.js';
import { allHold } from './compare.js';
import { locate, locateOne, type Reading } from './locate.js';
import {
  choosesByMetadata,
  finishLongRange,
  finishRange,
  type Located,
  needsLastRows,
  needsValues,
  returnsAllRows,
  rowsWanted,
} from './range.js';
import { cachedRecord, readRecords } from './records.js';
import type { StoreState } from '../state/store-state.js';
import { manyFromLatin1, toLatin1 } from '../rows/bytes.js';
import { KEY_COST_BYTES, newTally, pairCost, type Tally } from '../../common/api/cost.js';
import { sliceSizes } from '../../common/slice-sizes.js';

type Revisions = Omit<StoreMark, 'index'>;

/** A `requested` revision of 0 or less means the current revision. */
export function errorInRevision({ revision, compact_revision }: Revisions, requested: number): ErrorName | null {
  if (requested > revision) return 'FutureRev';
  return requested > 0 && requested < compact_revision ? 'Compacted' : null;
}

/** Throws Compacted and FutureRev. */
export function resolveRevision(revisions: Revisions, requested: number): number {
  const error = errorInRevision(revisions, requested);
  if (error !== null) throw errorOf(error);
  return requested > 0 ? requested : revisions.revision;
}

/** Runs a read within the memory budget. A later compaction deletes no record until the read has finished. */
async function withReading<T>(state: StoreState, tally: Tally, work: (reading: Reading) => Promise<T>): Promise<T> {
  const share = state.budget.enter();
  const release = holdLaterSweeps(state);
  try {
    return await work({ state, pace: state.budget.pace, share, tally });
  } finally {
    share.leave();
    release();
  }
}

export const readRange = (state: StoreState, request: RangeRequest, tally = newTally()): Promise<RangeResult> =>
  withReading(state, tally, (reading) => {
    resolveRevision(state.applied, request.revision);
    return sparingRangeAt(reading, request, state.applied.revision);
  });

/** Reads one key's current value synchronously. Null for any other request, or if the value is only on disk. */
export function readKeyInMemory(state: StoreState, request: RangeRequest, tally = newTally()): RangeResult | null {
  if (request.range_end.length > 0 || request.revision > 0 || !needsValues(request)) return null;
  const revision = state.applied.revision as Revision;
  const located = locateOne(state, toLatin1(request.key), revision);
  if (located === undefined) return finishRange(request, revision, 0, []);
  const kv = cachedRecord(state, located);
  if (kv === undefined) return null;
  tally.examined_bytes += KEY_COST_BYTES + kv.key.length + kv.value.length;
  return finishRange(request, revision, 1, [kv]);
}

/** Chooses the cheapest way to read a client's range. */
async function sparingRangeAt(reading: Reading, request: RangeRequest, current: number): Promise<RangeResult> {
  if (choosesByMetadata(request) && !request.keys_only) return chosenRangeAt(reading, request, current);
  const mayBeCached = request.range_end.length > 0 && needsValues(request) && !needsLastRows(request);
  const cached = mayBeCached ? await cachedRangeAt(reading, request, current) : null;
  return cached ?? rangeAt(reading, request, current);
}

/** A read such as "the oldest key" chooses its keys first, and fetches only their values. */
async function chosenRangeAt(reading: Reading, request: RangeRequest, current: number): Promise<RangeResult> {
  const chosen = await rangeAt(reading, { ...request, keys_only: true }, current);
  const revision = request.revision > 0 ? request.revision : current;
  const located: Located[] = [];
  for (const { key } of chosen.kvs) {
    located.push(locateOne(reading.state, toLatin1(key), revision) as Located);
    if (located.length % sliceSizes.read_records === 0) await reading.pace(sliceSizes.read_records);
  }
  return { ...chosen, kvs: await readRecords(reading, located, true) };
}

/** Null unless the range is short, all of it is cached, and none of its keys has an unflushed change. */
async function cachedRangeAt(
  { state, pace, tally }: Reading,
  request: RangeRequest,
  current: number,
): Promise<RangeResult | null> {
  const range = keyRange(request.key, request.range_end);
  const revision = request.revision > 0 ? request.revision : current;
  const changed = revision > state.flushed.revision ? await state.overlay.sortedKeys(revision, pace) : null;
  // [safety] The cache has the newest records of the key index, which may be older or newer than `revision`.
  const isIndexNewer = Math.max(state.flushed.revision, state.index.revision) > revision;
  const isIndexOlder = changed !== null && changed.getRange(range.from, range.to, false, 1).length > 0;
  if (isIndexNewer || isIndexOlder) return null;
  const { count } = state.index.count(range.from, range.to, revision, Infinity);
  const wanted = Math.min(count, rowsWanted(request));
  const rows = wanted <= SHORT_RANGE_KEYS ? state.ranges.rows(range, wanted) : null;
  if (rows === null) return null;
  // If all rows are returned, the rate limit counts them as the response, so they are not also counted as examined.
  if (!returnsAllRows(request)) for (const row of rows) tally.examined_bytes += pairCost(row);
  return finishRange(request, current as Revision, count, rows);
}

/** `current` counts as the latest revision. The caller has checked that the requested revision can be read. */
export async function rangeAt(reading: Reading, request: RangeRequest, current: number): Promise<RangeResult> {
  const { count, located } = await locate(reading, request, request.revision > 0 ? request.revision : current);
  const rows = await readRecords(reading, located, needsValues(request));
  if (rows.length <= sliceSizes.read_records) return finishRange(request, current as Revision, count, rows);
  const finishing = finishLongRange(request, current as Revision, count, rows, sliceSizes.read_records);
  return runInTurns(finishing, () => reading.pace(sliceSizes.read_records * RECORD_WORK));
}

/** Runs a read-only transaction. All its comparisons and ranges see the same revision. */
export const readTxn = (state: StoreState, txn: TxnRequest, tally = newTally()): Promise<TxnResult> =>
  withReading(state, tally, async (reading) => {
    const { applied } = state;
    const succeeded = await allHold(reading, txn.compare, applied.revision);
    const ranges = (succeeded ? txn.success : txn.failure).map((operation) => {
      invariant('range' in operation, 'a transaction that only reads has only ranges', {});
      resolveRevision(applied, operation.range.revision);
      return operation.range;
    });
    const responses: OperationResult[] = [];
    for (const range of ranges) {
      if (responses.length > 0) await reading.pace(RECORD_WORK);
      responses.push({ range: await sparingRangeAt(reading, range, applied.revision) });
    }
    return { revision: applied.revision as Revision, succeeded, responses };
  });

export async function readLeaseKeys(state: StoreState, clock: Clock, id: bigint): Promise<readonly Uint8Array[]> {
  // [safety] Wait for the current command, because the lease table already shows part of it.
  while (state.overlay.changes.length > 0 && !state.closed) await sleep(clock, 1);
  return withReading(state, newTally(), async ({ pace, share }) => {
    const keys: Uint8Array[] = [];
    for (const some of state.leases.keysOf(id)) {
      await pace(some.length);
      while (share.isBlocked) await share.released();
      share.takeKeys(
        some.length,
        some.reduce((sum, { length }) => sum + length, 0),
      );
      for (const key of manyFromLatin1(some)) keys.push(key);
    }
    return keys;
  });
}
