/** Limits small enough for a run of ten seconds to reach. Import this before any module that reads them as it loads. */
import { limits } from '../../../common/limits.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';

/** Log indexes for which a request id is remembered: few enough that some retries come too late. */
export const request_window = 60;

const small = limits as { request_window_entries: number; snapshot_chunk_bytes: number };
small.request_window_entries = request_window;
/** So that a snapshot is many pieces. */
const chunk_bytes = { small: 512, real: limits.snapshot_chunk_bytes };
small.snapshot_chunk_bytes = chunk_bytes.small;

export type SomeLimits = Partial<Record<keyof typeof limits, number>>;

/** No other run may go on meanwhile. */
export function withLimits<T>(changed: SomeLimits, run: () => Promise<T>): Promise<T> {
  const before = { ...limits };
  Object.assign(limits, changed);
  return run().finally(() => Object.assign(limits, before));
}

/** For runs with large values. */
export const realSnapshotChunks: SomeLimits = { snapshot_chunk_bytes: chunk_bytes.real };

/** So that a few writes fill the request queue. */
export const withWriteWindow = <T>(writes: number, run: () => Promise<T>): Promise<T> =>
  withLimits({ writes_in_flight_min: writes, writes_in_flight_max: writes }, run);

/** With these, a few keys take the paths that millions take in production: pages, slices, batches, caches that miss. */
const tight: SomeLimits = {
  compaction_batch_keys: 2,
  keys_per_turn_max: 8,
  // It holds a few small values, and no large one.
  value_cache_bytes: 7_000,
  range_cache_bytes: 2_000,
  entries_per_append_max: 3,
  entries_per_apply_max: 3,
  uncommitted_bytes_max: 3_000,
  unflushed_bytes_before_flush: 1_000,
  outcome_bytes_max: 300,
  remembered_answers_bytes_max: 2_000,
  request_timeout_ms: 400,
  leases_expired_per_tick_max: 1,
  leases_noted_per_tick_max: 1,
  // A client that has asked for more acknowledges only at heartbeats, so this is also its rate per second.
  watch_window_bytes_max: 20_000,
  watch_message_bytes: 300,
  watch_fragment_bytes: 400,
  watch_slice_events: 3,
  watch_reads_max: 1,
  watch_read_bytes: 300,
  watch_read_revisions: 3,
  watch_previous_bytes_max: 200,
  watch_rest_each_ms: 5,
  follow_page_bytes: 600,
  reads_bytes_max: 1_000,
  writes_in_flight_min: 2,
  replica_history_bytes: 10_000,
};

/** About half of the tight limits, since one may keep another from being reached. */
export function drawLimits(seed: number, focus: { readonly tight?: RegExp; readonly loose?: RegExp }): SomeLimits {
  const chance = createChance(seed ^ 0x11a175);
  const isTight = (name: string) => focus.tight?.test(name) || (chance.happens(0.5) && !focus.loose?.test(name));
  const drawn: SomeLimits = Object.fromEntries(Object.entries(tight).filter(([name]) => isTight(name)));
  return drawn.writes_in_flight_min === undefined ? drawn : { ...drawn, writes_in_flight_max: 4 };
}
