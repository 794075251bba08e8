/**
 * Checkpoints the key index: writes it as pages and deletes the journal up to that point. Pages are written one at a
 * time while the store keeps working; a change that ends up in both a page and the journal counts once.
 */
import { limits } from '../../common/limits.js';
import type { Clock } from '../../common/base/clock.js';
import { pause } from './compaction.js';
import { page } from './index-journal.js';
import { FIRST_KEY, PAST_LAST_KEY } from './key-index.js';
import { journalPrefix, numberKey, numberPartKey, pagePrefix, prefixRange } from '../rows/keys.js';
import type { EngineWrite } from '../engine/ports.js';
import { type Base, baseKey, encodeJson, type StoreState } from './store-state.js';

/** Pages take turns with flushes: smaller ones would fall behind heavy writes, and leave a long journal to replay. */
const PAGE_BYTES = 256 * 1024;
const KEYS_PER_STEP = 100;

/** Whether the journal is long enough to be worth a checkpoint, which rewrites every page. */
export const isCheckpointDue = (state: StoreState, journal_bytes_min: number): boolean =>
  state.journal_bytes > Math.max(journal_bytes_min, state.base.page_bytes);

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
      while (following !== undefined && page.bytes < PAGE_BYTES) {
        following = state.index.visit(following, PAST_LAST_KEY, KEYS_PER_STEP, (key, history) =>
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
    if (next !== undefined) await pause(clock, limits.compaction_pause_ms);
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
