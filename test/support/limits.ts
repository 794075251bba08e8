/** Small limits let a few keys take the paths that millions take in production. */
import type { TestContext } from 'node:test';
import { limits } from '../../common/limits.js';
import { sliceSizes } from '../../common/slice-sizes.js';

/** Changes the limits until the test ends. */
export function setLimits(t: TestContext, changed: Partial<Record<keyof typeof limits, number>>): void {
  const names = Object.keys(changed) as (keyof typeof limits)[];
  const before = Object.fromEntries(names.map((name) => [name, limits[name]]));
  Object.assign(limits, changed);
  t.after(() => Object.assign(limits, before));
}

/** Each holds more than one item at times, and fewer than the model tests have. A new size must be listed here. */
const SMALL_SLICES: typeof sliceSizes = {
  first_keys: 1,
  scanned_keys: 2,
  read_records: 2,
  fetched_records: 1,
  unflushed_keys: 2,
  lease_keys: 2,
  history_fetched_records: 2,
  history_scanned_bytes: 200,
  history_skipped_bytes: 100,
  history_sparse_changes: 1,
  history_sorted_changes: 4,
  flush_work: 8,
  flush_part_bytes: 200,
  index_leaf_bytes: 30,
  index_page_bytes: 20,
  index_page_step_keys: 2,
  journal_sorted_bytes: 200,
  swept_first_records: 1,
  archive_backlog_bytes: 1_000,
  archive_batch_bytes: 700,
  archive_block_bytes: 100,
  archive_read_bytes: 1_000,
  restore_read_changes: 3,
  restore_batch_bytes: 150,
  restore_page_bytes: 20,
  copy_page_keys: 1,
};

const SMALL_STEPS = {
  compaction_batch_keys: 2,
  snapshot_chunk_bytes: 256,
  watch_fragment_bytes: 30,
  watch_slice_events: 3,
  watch_read_bytes: 30,
};

/** Until the test ends, each loop of the store crosses its slices, even with a few keys. */
export function setSmallSlices(t: TestContext): void {
  const before = { ...sliceSizes };
  Object.assign(sliceSizes, SMALL_SLICES);
  t.after(() => Object.assign(sliceSizes, before));
  setLimits(t, SMALL_STEPS);
}
