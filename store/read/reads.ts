/** Ranges and read-only transactions on the flushed state. A read sees whole revisions and never waits for a write. */
import type {
  OperationResult,
  RangeRequest,
  RangeResult,
  TxnRequest,
  TxnResult,
} from '../../common/api/store-types.js';
import { type ErrorName, errorOf } from '../../common/api/errors.js';
import { invariant } from '../../common/base/invariant.js';
import type { Clock } from '../../common/base/clock.js';
import type { Index, Revision } from '../../common/raft-types.js';
import { RECORD_WORK } from '../../common/base/time-slices.js';
import { holdLaterSweeps, pause } from '../state/compaction.js';
import { type KeyRange, keyRange } from '../state/key-index.js';
import type { KvStore } from '../ports.js';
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
import { cachedRecord, readRecords, SLICE_RECORDS } from './records.js';
import type { StoreState } from '../state/store-state.js';
import { manyFromLatin1, toLatin1 } from '../rows/bytes.js';
import { SHORT_RANGE_KEYS } from '../state/range-cache.js';
import { KEY_COST_BYTES, newTally, pairCost, type Tally } from '../../common/api/cost.js';

/** The revisions that can be read. */
interface Revisions {
  readonly revision: number;
  readonly compact_revision: number;
}

/** 0 and below ask for the current revision. */
export function errorInRevision({ revision, compact_revision }: Revisions, requested: number): ErrorName | null {
  if (requested > revision) return 'FutureRev';
  return requested > 0 && requested < compact_revision ? 'Compacted' : null;
}

/** Throws Compacted and FutureRev. */
export function resolveRevision({ flushed }: Pick<StoreState, 'flushed'>, requested: number): number {
  const error = errorInRevision(flushed, requested);
  if (error !== null) throw errorOf(error);
  return requested > 0 ? requested : flushed.revision;
}

/** Runs a read within the budget. A compaction that comes meanwhile leaves it its records. */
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
    resolveRevision(state, request.revision);
    return sparingRangeAt(reading, request, state.flushed.revision);
  });

/** Like `rangeAt`, but a read such as "the oldest key" fetches only the values that it returns. */
async function sparingRangeAt(reading: Reading, request: RangeRequest, current: number): Promise<RangeResult> {
  if (request.keys_only || !choosesByMetadata(request)) return rangeAt(reading, request, current);
  const chosen = await rangeAt(reading, { ...request, keys_only: true }, current);
  const revision = request.revision > 0 ? request.revision : current;
  const located: Located[] = [];
  for (const { key } of chosen.kvs) {
    located.push(locateOne(reading.state, toLatin1(key), revision) as Located);
    if (located.length % SLICE_RECORDS === 0) await reading.pace(SLICE_RECORDS);
  }
  return { ...chosen, kvs: await readRecords(reading, located, true) };
}

/** `current` is the revision that counts as the latest. The request's own is known to be readable. */
export async function rangeAt(reading: Reading, request: RangeRequest, current: number): Promise<RangeResult> {
  const { count, located } = await locate(reading, request, request.revision > 0 ? request.revision : current);
  const rows = await readRecords(reading, located, needsValues(request));
  if (rows.length <= SLICE_RECORDS) return finishRange(request, current as Revision, count, rows);
  const finishing = finishLongRange(request, current as Revision, count, rows, SLICE_RECORDS);
  for (;;) {
    await reading.pace(SLICE_RECORDS * RECORD_WORK);
    const step = finishing.next();
    if (step.done === true) return step.value;
  }
}

/** A read-only transaction, all of it at one revision. */
export const readTxn = (state: StoreState, txn: TxnRequest, tally = newTally()): Promise<TxnResult> =>
  withReading(state, tally, async (reading) => {
    const { flushed } = state;
    const succeeded = await allHold(reading, txn.compare, flushed.revision);
    const ranges = (succeeded ? txn.success : txn.failure).map((operation) => {
      invariant('range' in operation, 'a transaction that only reads has only ranges', {});
      resolveRevision({ flushed }, operation.range.revision);
      return operation.range;
    });
    const responses: OperationResult[] = [];
    for (const range of ranges) {
      if (responses.length > 0) await reading.pace(RECORD_WORK);
      responses.push({ range: await sparingRangeAt(reading, range, flushed.revision) });
    }
    return { revision: flushed.revision as Revision, succeeded, responses };
  });

export async function readLeaseKeys(state: StoreState, clock: Clock, id: bigint): Promise<readonly Uint8Array[]> {
  // [safety] The lease table shows a command that is half applied.
  while (state.overlay.changes.length > 0 && !state.closed) await pause(clock, 1);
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

export function readCached(
  state: StoreState,
  request: RangeRequest,
  at_least: Index,
  tally = newTally(),
): ReturnType<KvStore['rangeCached']> {
  const isFlushed = at_least <= state.flushed.index;
  const range = keyRange(request.key, request.range_end);
  if (!isFlushed && (!range.single || request.revision > 0)) return null;
  // [safety] At the applied revision at most: the overlay may hold a part of the next one.
  const { revision } = isFlushed ? state.flushed : state.overlay;
  const at = request.revision > 0 ? resolveRevision(state, request.revision) : revision;
  const result = range.single
    ? readCachedKey(state, request, range.from, at, revision)
    : readCachedRange(state, request, range, tally);
  return result && { index: (isFlushed ? state.flushed.index : state.applied_index) as Index, result };
}

function readCachedKey(
  state: StoreState,
  request: RangeRequest,
  key: string,
  at: number,
  current: number,
): RangeResult | null {
  const located = locateOne(state, key, at);
  if (located === undefined) return finishRange(request, current as Revision, 0, []);
  if (request.count_only) return finishRange(request, current as Revision, 1, []);
  const kv = cachedRecord(state, located);
  return kv === undefined ? null : finishRange(request, current as Revision, 1, [kv]);
}

function readCachedRange(state: StoreState, request: RangeRequest, range: KeyRange, tally: Tally): RangeResult | null {
  const revision = state.flushed.revision as Revision;
  // [safety] The cache has the newest records of the index, which is ahead while a flush is added to it.
  if (resolveRevision(state, request.revision) !== revision || state.index.revision > revision) return null;
  if (!needsValues(request) || needsLastRows(request)) return null;
  const { count } = state.index.count(range.from, range.to, revision, Infinity);
  const wanted = Math.min(count, rowsWanted(request));
  const rows = wanted <= SHORT_RANGE_KEYS ? state.ranges.rows(range, wanted) : null;
  if (rows === null) return null;
  // The cost of any other read is that of its answer.
  if (!returnsAllRows(request)) {
    const isByValue = request.sort_target === 'value';
    for (const row of rows) tally.examined_bytes += isByValue ? pairCost(row) : KEY_COST_BYTES + row.key.length;
  }
  return finishRange(request, revision, count, rows);
}
