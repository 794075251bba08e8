/**
 * The batches and pages in which recipes do long work. No result depends on them. Tests make them all small, so that a
 * few keys cross each of them (test/client/recipes/small-batches.ts).
 */
export const batchSizes = {
  /** The most events and timers of a workflow's turn. Each takes up to two of a transaction's 128 operations. */
  turn_steps: 50,
  /** The keys of one read of a workflow's queue, and so the most instances that take their turns at a time. */
  owner_page_keys: 64,
  /** Above this many new tasks, as in the first read, a backlog is sorted once instead of inserting each task. */
  backlog_insertions: 64,
  /** The leases of contenders that are looked up at once. */
  lease_lookups: 64,
  /** How many of a long queue's oldest items one sorted read finds. */
  front_items: 128,
};
