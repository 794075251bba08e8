/** Recounts the sizes of prefix-sizes.ts in one scan of the store, and provides them to admission. */
import { type Clock, sleep } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import type { PrefixSizeView } from '../../common/api/limit-rules.js';
import { fromLatin1, toLatin1 } from '../rows/bytes.js';
import { prefixRange, revisionPrefix } from '../rows/keys.js';
import { isAliveAt, locationAt } from './key-history.js';
import { FIRST_KEY, PAST_LAST_KEY } from './key-index.js';
import { PrefixCounts, PUT_RECORD_BYTES } from './prefix-sizes.js';
import type { StoreState } from './store-state.js';

/** Writes go on meanwhile, but no sweep may run. */
export async function countPrefixes(state: StoreState, clock: Clock): Promise<void> {
  const { sizes } = state;
  const counts = new PrefixCounts(sizes.wanted);
  // This is one step, so that each change is counted once: in the scan, as unflushed now, or when it is applied later.
  const { revision, pages } = await state.inTurn(async () => {
    counts.addChanges(state.overlay.unflushed.filter(({ main }) => main <= state.applied.revision));
    sizes.beginRecount(counts);
    return { revision: state.flushed.revision, pages: state.engine.iterate(...prefixRange(revisionPrefix)) };
  });
  for await (const page of pages) {
    if (state.closed) return;
    for (const [, record] of page) counts.addRecord(record, 1);
  }
  for (let from: string | undefined = FIRST_KEY; from !== undefined && !state.closed;) {
    from = state.index.visit(from, PAST_LAST_KEY, limits.keys_per_turn_max, (key, history) => {
      if (isAliveAt(history, revision)) counts.add(fromLatin1(key), 0, 1);
    });
    if (from !== undefined) await sleep(clock, 0);
  }
  sizes.finishRecount(counts);
}

export class SizesOfState implements PrefixSizeView {
  readonly put_overhead_bytes = PUT_RECORD_BYTES;
  readonly nameOf = toLatin1;

  constructor(private readonly state: StoreState) {}

  get counting(): boolean {
    return this.state.sizes.isCountDue;
  }

  get put_bytes(): number | null {
    const { rules, put_bytes } = this.state.sizes.current;
    return rules.prefixes.length === 0 ? null : put_bytes;
  }

  of(key: Uint8Array) {
    return this.state.sizes.current.of(key);
  }

  all() {
    return this.state.sizes.current.all();
  }

  valueBytes(name: string): number {
    const { overlay, index, cache } = this.state;
    const change = overlay.changeAt(name, overlay.revision);
    if (change !== undefined) return change.kv.value.length;
    const history = index.get(name, overlay.revision);
    const location = history === undefined ? undefined : locationAt(history, overlay.revision);
    return location === undefined ? 0 : (cache.get(name, location)?.value.length ?? 0);
  }

  hasKeysBelow(name: string): boolean {
    const { index, flushed } = this.state;
    return index.count(name, name + PAST_LAST_KEY, flushed.revision, Infinity).count > 0;
  }

  exists(name: string): boolean {
    const { overlay, index } = this.state;
    const change = overlay.changeAt(name, overlay.revision);
    if (change !== undefined) return !change.tombstone;
    const history = index.get(name, overlay.revision);
    return history !== undefined && isAliveAt(history, overlay.revision);
  }
}
