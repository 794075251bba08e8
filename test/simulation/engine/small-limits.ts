/** Limits small enough for a run of ten seconds to reach. Import this before any module that reads them as it loads. */
import { limits } from '../../../common/limits.js';

/** Log indexes for which a request id is remembered: few enough that some retries come too late. */
export const request_window = 60;

const small = limits as { request_window_entries: number; snapshot_chunk_bytes: number };
small.request_window_entries = request_window;
/** So that a snapshot is many pieces. */
const chunk_bytes = { small: 512, real: limits.snapshot_chunk_bytes };
small.snapshot_chunk_bytes = chunk_bytes.small;

/** For runs with large values. No other run may go on meanwhile. */
export function withRealSnapshotChunks<T>(run: () => Promise<T>): Promise<T> {
  small.snapshot_chunk_bytes = chunk_bytes.real;
  return run().finally(() => (small.snapshot_chunk_bytes = chunk_bytes.small));
}

/** So that a few writes fill the request queue. No other run may go on meanwhile. */
export function withWriteWindow<T>(writes: number, run: () => Promise<T>): Promise<T> {
  const { writes_in_flight_min, writes_in_flight_max } = limits;
  Object.assign(limits, { writes_in_flight_min: writes, writes_in_flight_max: writes });
  return run().finally(() => Object.assign(limits, { writes_in_flight_min, writes_in_flight_max }));
}
