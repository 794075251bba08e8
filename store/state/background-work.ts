/**
 * A store's background work, and when each kind is due. A *sweep* deletes the rows that a compaction has made obsolete.
 * A *checkpoint* writes the key index as pages, so that its journal can be deleted (index-journal.ts). To *reclaim* is
 * to have the engine rewrite its files, which releases the disk space of deleted rows. The size on disk is measured
 * here too.
 */
import { QuorateError } from '../../common/api/errors.js';
import { type Clock, sleep } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import type { EngineWrite } from '../engine/ports.js';
import type { KvStatus } from '../ports.js';
import { journalPrefix, numberKey, numberPartKey, pagePrefix, prefixRange } from '../rows/keys.js';
import { sweep, type Waiters } from './compaction.js';
import { page } from './index-journal.js';
import { FIRST_KEY, PAST_LAST_KEY } from './key-index.js';
import { countPrefixes } from './prefix-scan.js';
import { type Base, baseKey, encodeJson, type StoreState } from './store-state.js';
import { bytesInUse, recountRecords } from './usage.js';

/** The engine's size is measured again after this many bytes or this much time, since it also compacts by itself. */
const BYTES_BETWEEN_SIZES = 1024 * 1024;
const MS_BETWEEN_SIZES = 10_000;

/** Reclaiming space rewrites all live data, so it waits until both `bytes` and `share` of the live size are free. */
const WORTH_RECLAIMING = { share: 1 / 2, bytes: limits.free_bytes_before_reclaim };
const WORTH_RECLAIMING_AT_QUOTA = { share: 1 / 16, bytes: 128 * 1024 };

/**
 * A rewrite does not free the engine's overhead or what a backup or snapshot still reads, and frees nothing if the disk
 * is too full. If more than this overhead is left, the rewrite is tried again after `HELD_MS`.
 */
const OVERHEAD_SHARE_MAX = 1 / 4;
const HELD_MS = 60_000;

export interface BackgroundWork {
  /** The size on disk when it was last measured, and the bytes written since. */
  size_bytes: number;
  grown_bytes: number;
  measured_ms: number;
  /** The free bytes that the last rewrite did not release, and when it ended. A new rewrite would leave them too. */
  stuck_bytes: number;
  reclaimed_ms: number;
  isAtQuota: boolean;
}

export interface BackgroundContext {
  readonly clock: Clock;
  readonly journal_bytes_before_fold: number;
  /** Callers that wait for a compaction to be swept, or for the space that it freed to be released. */
  readonly waiters: { readonly swept: Waiters; readonly reclaimed: Waiters };
}

export const initialBackgroundWork = (size_bytes = 0, measured_ms = 0): BackgroundWork => ({
  size_bytes,
  grown_bytes: 0,
  measured_ms,
  stuck_bytes: 0,
  reclaimed_ms: 0,
  isAtQuota: false,
});

export function sizesOf(state: StoreState, work: BackgroundWork): Pick<KvStatus, 'db_size' | 'db_size_in_use'> {
  const db_size = work.size_bytes + work.grown_bytes;
  return { db_size, db_size_in_use: Math.min(db_size, bytesInUse(state)) };
}

function isReclaimDue(state: StoreState, work: BackgroundWork, { waiters }: BackgroundContext): boolean {
  const { db_size, db_size_in_use } = sizesOf(state, work);
  const { share, bytes } = work.isAtQuota ? WORTH_RECLAIMING_AT_QUOTA : WORTH_RECLAIMING;
  const free_bytes = db_size - db_size_in_use - work.stuck_bytes;
  return waiters.reclaimed.size > 0 || free_bytes >= Math.max(bytes, share * db_size_in_use);
}

const isSweepDue = (state: StoreState): boolean => state.finished_compaction < state.flushed.compact_revision;

export const isBackgroundWorkDue = (state: StoreState, work: BackgroundWork, context: BackgroundContext): boolean =>
  isSweepDue(state) ||
  state.sizes.isCountDue ||
  isCheckpointDue(state, context.journal_bytes_before_fold) ||
  isReclaimDue(state, work, context) ||
  work.grown_bytes > BYTES_BETWEEN_SIZES ||
  context.clock.now_ms() - work.measured_ms > MS_BETWEEN_SIZES;

/** Does each kind of work at most once, so that frequent compactions cannot starve the other kinds. */
export async function runBackgroundWork(
  state: StoreState,
  work: BackgroundWork,
  context: BackgroundContext,
): Promise<void> {
  const { clock, waiters } = context;
  if (!state.is_counted) await recountRecords(state);
  if (!state.closed && state.sizes.isCountDue) await countPrefixes(state, clock);
  if (!state.closed && isSweepDue(state)) {
    await sweep(state, clock);
    work.stuck_bytes = 0;
    waiters.swept.reached(state.finished_compaction);
  }
  if (state.closed) return;
  await measure(state, work, clock);
  const isReclaiming = isReclaimDue(state, work, context);
  // Only a checkpoint takes compacted keys out of the stored index.
  if (isReclaiming || isCheckpointDue(state, context.journal_bytes_before_fold)) await checkpointIndex(state, clock);
  if (state.closed || !isReclaiming) return;
  await state.engine.reclaim(Math.ceil(bytesInUse(state) * (1 + OVERHEAD_SHARE_MAX))).catch((error: unknown) => {
    if (!(error instanceof QuorateError)) throw error;
    waiters.reclaimed.rejectAll(error);
  });
  work.stuck_bytes = Infinity;
  work.reclaimed_ms = clock.now_ms();
  await measure(state, work, clock);
  waiters.reclaimed.reached(state.finished_compaction);
}

async function measure(state: StoreState, work: BackgroundWork, clock: Clock): Promise<void> {
  const { grown_bytes } = work;
  work.size_bytes = await state.engine.size_bytes();
  work.grown_bytes -= grown_bytes;
  work.measured_ms = clock.now_ms();
  const used_bytes = bytesInUse(state);
  const isStale = work.measured_ms - work.reclaimed_ms > HELD_MS;
  const free_bytes = Math.max(0, work.size_bytes - used_bytes);
  work.stuck_bytes = Math.min(work.stuck_bytes, free_bytes, isStale ? used_bytes * OVERHEAD_SHARE_MAX : Infinity);
}

/** Whether the journal is long enough to be worth a checkpoint, which rewrites every page. */
const isCheckpointDue = (state: StoreState, journal_bytes_min: number): boolean =>
  state.journal_bytes > Math.max(journal_bytes_min, state.base.page_bytes);

/**
 * Checkpoints the key index: writes it as pages and deletes the journal up to that point. Pages are written one at a
 * time while the store keeps working; a change that ends up in both a page and the journal counts once.
 */
export async function checkpointIndex(state: StoreState, clock: Clock): Promise<void> {
  const previous = state.base;
  const { flushed: mark, journal_bytes } = state;
  const generation = previous.generation + 1;
  // Remove the pages of an interrupted attempt.
  await state.inTurn(() => clearPages(state, generation, null));
  let pages = 0;
  let page_bytes = 0;
  let next: string | undefined = FIRST_KEY;
  while (next !== undefined) {
    if (state.closed) return;
    next = await state.inTurn(async () => {
      let following = next;
      while (following !== undefined && page.bytes < sliceSizes.index_page_bytes) {
        following = state.index.visit(following, PAST_LAST_KEY, sliceSizes.index_page_step_keys, (key, history) =>
          page.add(key, history),
        );
      }
      const value = page.take();
      page_bytes += value.length;
      const key = numberPartKey(pagePrefix, generation, pages);
      pages++;
      await state.engine.write([{ type: 'put', key, value }], false);
      return following;
    });
    if (next !== undefined) await sleep(clock, limits.compaction_pause_ms);
  }
  await state.inTurn(async () => {
    if (state.closed) return;
    const base: Base = { ...state.base, mark, generation, pages, page_bytes, pages_to: state.flushed.index };
    const switched: EngineWrite[] = [{ type: 'put', key: baseKey, value: encodeJson(base) }];
    // [safety] Synced, after all its pages in the same log: from here on the chain begins at `mark`.
    await state.engine.write(switched, true);
    state.base = base;
    state.journal_bytes -= journal_bytes;
    await clearPages(state, 0, generation);
    await state.engine.deleteRange(prefixRange(journalPrefix)[0], numberKey(journalPrefix, mark.index + 1));
  });
}

/** Deletes pages of generations from ≤ generation < to. */
async function clearPages(state: StoreState, from: number, to: number | null): Promise<void> {
  if (state.closed) return;
  const end = to === null ? prefixRange(pagePrefix)[1] : numberPartKey(pagePrefix, to, 0);
  await state.engine.deleteRange(numberPartKey(pagePrefix, from, 0), end);
}
