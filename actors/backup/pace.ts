/** Slows a copy of the state, so that clients keep most of their throughput. */
import { limits } from '../../machines/common/limits.js';
import type { NodePorts } from '../ports.js';

/** While clients write, the share of the time in which the copy works. */
const BUSY_SHARE = 0.5;
/** Timers are not more exact than this. */
const PAUSE_MS_MIN = 2;
/** A longer slice has mostly waited, for the disk or for other work. */
const SLICE_MS_MAX = 10;
/** Clients count as writing for this long after a log entry. */
const BUSY_FOR_MS = 20;

/** Returns a function to await after each slice of work, with the bytes that the slice wrote. */
export function createPace({ clock, log }: Pick<NodePorts, 'clock' | 'log'>): (bytes: number) => Promise<void> {
  let lastIndex = log.last;
  let busyUntil_ms = -Infinity;
  let resumed_ms = clock.now_ms();
  let rateDue_ms = resumed_ms;
  let owed_ms = 0;
  return async (bytes) => {
    const now_ms = clock.now_ms();
    if (log.last !== lastIndex) busyUntil_ms = now_ms + BUSY_FOR_MS;
    lastIndex = log.last;
    if (bytes > 0) rateDue_ms = Math.max(now_ms, rateDue_ms + (1_000 * bytes) / limits.backup_bytes_per_second_max);
    if (now_ms < busyUntil_ms) owed_ms += Math.min(now_ms - resumed_ms, SLICE_MS_MAX) * (1 / BUSY_SHARE - 1);
    const pause_ms = Math.max(owed_ms, rateDue_ms - now_ms);
    await new Promise<void>((resolve) =>
      pause_ms < PAUSE_MS_MIN ? clock.soon(resolve) : clock.setTimeout(resolve, pause_ms),
    );
    resumed_ms = clock.now_ms();
    owed_ms = Math.max(-SLICE_MS_MAX, owed_ms - (resumed_ms - now_ms));
  };
}
