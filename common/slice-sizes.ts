/**
 * The slices, pages and batches in which the store does long work. No result depends on them, so they are no limits.
 * Tests make them all small, so that a few keys cross each of them (test/support/limits.ts).
 */

const KiB = 1024;
const MiB = 1024 * KiB;

/** The buffer of a leaf of the key index (store/state/index-leaf.ts). */
export const LEAF_BUFFER_BYTES = 4 * KiB;

export const sliceSizes = {
  /* reads */
  /** A read begins with this many keys. One that needs no more does not wait for large reads. */
  first_keys: 16,
  /** At least 2, because a slice of a count ends before its last key. */
  scanned_keys: 2_000,
  read_records: 2_000,
  fetched_records: 500,
  unflushed_keys: 1_000,
  lease_keys: 1_000,

  /* history */
  /** Few, because records may be as large as requests. */
  history_fetched_records: 16,
  /** Scanned in one call, whether they match or not. */
  history_scanned_bytes: 4 * MiB,
  /** No rate limit counts the bytes that a scan skips. After this many, the key index takes over if it can. */
  history_skipped_bytes: 64 * KiB,
  /** If more than one change in this many matches, a scan is cheaper than fetching each change. */
  history_sparse_changes: 16,
  /** A range with more changes is scanned, because using the key index sorts them again on each call. */
  history_sorted_changes: 256,

  /* flushes and the key index */
  /** Changes are encoded, and added to the key index, in slices of this much work. */
  flush_work: 2_500,
  flush_part_bytes: 8 * MiB,
  /** Less than a leaf's buffer, so that the entry which fills the leaf seldom needs a larger buffer. */
  index_leaf_bytes: LEAF_BUFFER_BYTES - 384,
  /** Index pages alternate with flushes. Smaller pages would fall behind heavy writes, leaving a long journal. */
  index_page_bytes: 256 * KiB,
  index_page_step_keys: 100,
  /** Sorting more of the journal at once groups more changes by leaf, but takes more memory. */
  journal_sorted_bytes: 16 * MiB,
  /** The first fetch of the records that a compaction removes. Later ones are larger. */
  swept_first_records: 8,

  /* the archive, restores and replicas */
  /** Once the changes that wait for the archive take this much memory, further revisions keep only their stamps. */
  archive_backlog_bytes: 32 * MiB,
  /** A batch ends with the revision that reaches this size. */
  archive_batch_bytes: 4 * MiB,
  /** A block is closed after the record that makes its body reach this size. */
  archive_block_bytes: 256 * KiB,
  archive_read_bytes: 128 * KiB,
  restore_read_changes: 1_024,
  restore_batch_bytes: 512 * KiB,
  restore_page_bytes: 64 * KiB,
  copy_page_keys: 2_000,
};
