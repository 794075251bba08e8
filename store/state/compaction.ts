/**
 * The *sweep*, which is the physical side of compaction (B-24 … B-26): in the background, in batches with pauses, old
 * changes leave the engine and then the key index. No new read needs them: the compaction was applied and flushed
 * before. A read that began earlier *holds* the sweep back until it ends.
 *
 * A key that was deleted at exactly the compaction's revision *lingers*: only a later sweep removes it.
 */
import { newKeyBytes } from '../../common/api/memory.js';
import { limits } from '../../common/limits.js';
import { type Clock, sleep } from '../../common/base/clock.js';
import { compactHistory, countCompactable, isDeletedAt, type KeyHistory, locationAtNumber } from './key-history.js';
import { FIRST_KEY, type KeyIndex, PAST_LAST_KEY } from './key-index.js';
import type { EngineWrite } from '../engine/ports.js';
import { revisionKey } from './revision-record.js';
import type { StoreState } from './store-state.js';
import { compactionWrite, measureRecords, writeUncounting } from './usage.js';

/** Deletes all that the flushed compaction allows. After a restart it starts over (B-25). */
export async function sweep(state: StoreState, clock: Clock): Promise<void> {
  const revision = state.flushed.compact_revision;
  const isHeld = (): boolean => [...state.sweepHolds].some((hold) => hold.revision < revision);
  while (!state.closed && isHeld()) await sleep(clock, limits.compaction_pause_ms);
  const lingering = { revision, bytes: 0, created_bytes: 0 };
  let next: string | undefined = FIRST_KEY;
  while (next !== undefined && !state.closed) {
    next = await sweepSome(state, next, lingering);
    if (next !== undefined) await sleep(clock, limits.compaction_pause_ms);
  }
  if (state.closed) return;
  // Synced, because the caller of a physical compaction is promised that the data is gone.
  await state.inTurn(() => state.engine.write([compactionWrite(revision, state.flushed)], true));
  state.index.lingering = lingering;
  state.index.sweeping = undefined;
  state.finished_compaction = revision;
}

/**
 * The stored index still has what sweeps have removed since its last checkpoint. This removes it from a loaded index
 * at once. It needs no engine: the records of `finished_compaction` are gone.
 */
export async function forgetSwept({ index, pace, finished_compaction: revision }: StoreState): Promise<void> {
  if (revision < 0) return;
  const lingering = { revision, bytes: 0, created_bytes: 0 };
  for (let from: string | undefined = FIRST_KEY; from !== undefined;) {
    const { found, next } = findCompactable(index, from, lingering);
    compactKeys(index, found, revision);
    await pace(limits.keys_per_turn_max);
    from = next;
  }
  index.lingering = lingering;
}

/** Until the returned function is called, no later compaction removes anything from the key index. */
export function holdLaterSweeps(state: StoreState): () => void {
  const hold = { revision: state.flushed.compact_revision };
  state.sweepHolds.add(hold);
  return () => void state.sweepHolds.delete(hold);
}

/** A key whose oldest `count` changes are to be removed. Until the sweep cuts it, its history only grows at the end. */
interface Compactable {
  readonly key: string;
  readonly history: KeyHistory;
  readonly count: number;
}

/** Yields the rows in batches, because one key may have more changes than fit in memory. */
function* rowsOf(found: readonly Compactable[]): Iterable<readonly Uint8Array[]> {
  const rows: Uint8Array[] = [];
  for (const { history, count } of found) {
    for (let number = 0; number < count; number++) {
      const { main, sub } = locationAtNumber(history, number);
      rows.push(revisionKey(main, sub));
      if (rows.length === limits.compaction_batch_keys) yield rows.splice(0);
    }
  }
  if (rows.length > 0) yield rows;
}

/** Looks at one batch of keys for a compaction at `lingering.revision`, and counts those that will linger. */
function findCompactable(
  index: KeyIndex,
  from: string,
  lingering: KeyIndex['lingering'],
): { readonly found: readonly Compactable[]; readonly next: string | undefined } {
  const { revision } = lingering;
  const found: Compactable[] = [];
  let next: string | undefined = from;
  let changes = 0;
  let visited = 0;
  while (next !== undefined && changes < limits.compaction_batch_keys && visited < limits.keys_per_turn_max) {
    const some = Math.min(limits.compaction_batch_keys, limits.keys_per_turn_max - visited);
    next = index.visit(next, PAST_LAST_KEY, some, (key, history) => {
      if (isDeletedAt(history, revision)) lingering.bytes += newKeyBytes(key.length);
      if (locationAtNumber(history, 0).main > revision) lingering.created_bytes += newKeyBytes(key.length);
      const count = countCompactable(history, revision);
      if (count > 0) found.push({ key, history, count });
      changes += count;
    });
    visited += some;
  }
  return { found, next };
}

function compactKeys(index: KeyIndex, found: readonly Compactable[], revision: number): void {
  for (const { key } of found) {
    index.update(key, (history) => (history === undefined ? undefined : compactHistory(history, revision)));
  }
}

/** Sweeps one batch of keys. Returns the key at which to continue, or undefined at the end. */
async function sweepSome(
  state: StoreState,
  from: string,
  lingering: KeyIndex['lingering'],
): Promise<string | undefined> {
  const { found, next } = findCompactable(state.index, from, lingering);
  state.index.sweeping = { lingering, end: next ?? PAST_LAST_KEY };
  if (found.length === 0) return next;
  for (const rows of rowsOf(found)) {
    if (state.closed) break;
    const gone = await measureRecords(state.engine, rows, (record) => state.sizes.current.addRecord(record, -1));
    const deletes = rows.map((key): EngineWrite => ({ type: 'delete', key }));
    await state.inTurn(() => writeUncounting(state, gone, deletes));
  }
  // The index changes after the engine, because a later checkpoint must not omit a record that still exists.
  await state.inTurn(async () => {
    if (!state.closed) compactKeys(state.index, found, lingering.revision);
  });
  return next;
}

interface Waiter {
  readonly revision: number;
  resolve(): void;
  reject(error: unknown): void;
}

/** Callers that wait for work to reach a number: the revision of a compaction, or the index of a flush. */
export interface Waiters {
  readonly size: number;
  wait(revision: number): Promise<void>;
  reached(revision: number): void;
  rejectAll(error: unknown): void;
}

export function makeWaiters(): Waiters {
  let waiting: Waiter[] = [];
  return {
    get size() {
      return waiting.length;
    },
    wait: (revision) => new Promise((resolve, reject) => void waiting.push({ revision, resolve, reject })),
    reached: (revision) => {
      const done = waiting.filter((waiter) => waiter.revision <= revision);
      waiting = waiting.filter((waiter) => waiter.revision > revision);
      for (const waiter of done) waiter.resolve();
    },
    rejectAll: (error) => {
      for (const waiter of waiting.splice(0)) waiter.reject(error);
    },
  };
}
