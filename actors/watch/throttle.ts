/** Paces deliveries: sending to thousands of watchers is costly, so the next one waits a little and carries more. */
import { limits } from '../../common/limits.js';
import { postIfOpen } from '../dispatch.js';
import type { Hub, WatchPace } from './hub-state.js';

export const newPace = (): WatchPace => ({ receivers: 0, since_ms: -Infinity, timer: null });

/** Whether the next delivery may begin. If not, the hub is sent `rested` when it may. */
export function mayDeliver({ pace, ports, system }: Hub): boolean {
  if (pace.timer !== null) return false;
  const rest_ms = Math.min(pace.receivers * limits.watch_rest_each_ms, limits.watch_rest_ms_max);
  const left_ms = pace.since_ms + rest_ms - ports.clock.now_ms();
  // Timers cannot wait less than a millisecond, so a few watchers cause no delay.
  if (left_ms < 1) return true;
  pace.timer = ports.clock.setTimeout(() => {
    pace.timer = null;
    postIfOpen(system, 'watchHub', { type: 'rested' });
  }, left_ms);
  return false;
}

/** Restarts the count of receivers at each delivery. */
export function beginDelivery({ pace, ports }: Hub): void {
  pace.receivers = 0;
  pace.since_ms = ports.clock.now_ms();
}

export const endPace = ({ pace, ports }: Hub): void => ports.clock.clearTimeout(pace.timer);
