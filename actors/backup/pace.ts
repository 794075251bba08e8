/** Slows a copy of the state, so that clients keep most of their throughput. */
import { limits } from '../../machines/common/limits.js';
import type { NodePorts } from '../ports.js';

/** The rate while clients write. A higher one shortens a save, and takes more from them meanwhile. */
const BUSY_BYTES_PER_SECOND = 48 * 1024 * 1024;
/** A copy that was held up makes up for this much time at most. */
const CATCH_UP_MS = 50;

/** Returns a function to await after writing `bytes`. */
export function createPace({ clock, log }: Pick<NodePorts, 'clock' | 'log'>): (bytes: number) => Promise<void> {
  let lastIndex = log.last;
  let due_ms = clock.now_ms();
  return async (bytes) => {
    const rate = log.last === lastIndex ? limits.backup_bytes_per_second_max : BUSY_BYTES_PER_SECOND;
    lastIndex = log.last;
    const now_ms = clock.now_ms();
    due_ms = Math.max(now_ms - CATCH_UP_MS, due_ms + (1_000 * bytes) / rate);
    if (due_ms - now_ms >= 1) await new Promise<void>((resolve) => clock.setTimeout(resolve, due_ms - now_ms));
  };
}
