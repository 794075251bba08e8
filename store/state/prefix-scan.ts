/** Recounts the bytes and keys below each limited prefix, after the rules of `--limits-file` have changed. */
import { type Clock, sleep } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import { fromLatin1 } from '../rows/bytes.js';
import { prefixRange, revisionPrefix } from '../rows/keys.js';
import { isAliveAt } from './key-history.js';
import { FIRST_KEY, PAST_LAST_KEY } from './key-index.js';
import { PrefixCounts } from './prefix-sizes.js';
import type { StoreState } from './store-state.js';

/** Writes go on meanwhile, but no compaction may delete old values. */
export async function countPrefixes(state: StoreState, clock: Clock): Promise<void> {
  const counts = new PrefixCounts(state.sizes.wanted);
  // No flush runs during this step. So each change is counted once: as one in memory, on disk, or still to come.
  const onDisk = await state.inTurn(async () => {
    const inMemory = state.overlay.unflushed.filter(({ main }) => main <= state.applied.revision);
    counts.addChanges(inMemory);
    state.sizes.beginRecount(counts);
    return { revision: state.flushed.revision, records: state.engine.iterate(...prefixRange(revisionPrefix)) };
  });
  // Bytes are counted with their history, which has a record for each put and each delete.
  for await (const batch of onDisk.records) {
    if (state.closed) return;
    for (const [, record] of batch) counts.addRecord(record, 1);
  }
  await countKeys(state, clock, onDisk.revision, counts);
  state.sizes.finishRecount(counts);
}

/** Counts the keys that existed at `revision`. It pauses after each slice of them, so that requests are served. */
async function countKeys(state: StoreState, clock: Clock, revision: number, counts: PrefixCounts): Promise<void> {
  let next: string | undefined = FIRST_KEY;
  while (next !== undefined && !state.closed) {
    next = state.index.visit(next, PAST_LAST_KEY, limits.keys_per_turn_max, (key, history) => {
      if (isAliveAt(history, revision)) counts.add(fromLatin1(key), 0, 1);
    });
    if (next !== undefined) await sleep(clock, 0);
  }
}
