/**
 * What the leader asks of the store before it admits a put below a limited prefix. A key is looked up first among the
 * changes that are not flushed yet (`overlay`), and then in the `index` of those on disk.
 */
import type { PrefixSizeView } from '../../common/api/limit-rules.js';
import { isAliveAt, locationAt } from './key-history.js';
import { PAST_LAST_KEY } from './key-index.js';
import { PUT_RECORD_BYTES } from './prefix-sizes.js';
import type { StoreState } from './store-state.js';

export class SizesOfState implements PrefixSizeView {
  readonly put_overhead_bytes = PUT_RECORD_BYTES;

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
