/** Paces deliveries: sending to thousands of watchers is costly, so the next one waits a little and carries more. */
import { limits } from '../../machines/common/limits.js';
import { postIfOpen } from '../dispatch.js';
import { reportWaiting, WATCHING_INTERVAL_MS } from '../peers/commit-notices.js';
import type { Hub, WatchPace } from './hub-state.js';

export const newPace = (): WatchPace => ({
  receivers: 0,
  since_ms: -Infinity,
  timer: null,
  leader: null,
  reported_ms: -Infinity,
});

/** Whether the next delivery may begin. If not, the hub is sent `rested` when it may. */
export function hasRested({ pace, ports, system }: Hub): boolean {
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

/** Reports to the leader, once in each interval, that watchers here wait for its commit index. */
export function reportWatching({ pace, system, member, term, sessions }: Hub, now_ms: number): void {
  if (sessions.size === 0 || pace.leader === null || pace.leader === member) return;
  if (now_ms - pace.reported_ms < WATCHING_INTERVAL_MS) return;
  pace.reported_ms = now_ms;
  reportWaiting(system, member, term, pace.leader);
}

/** Restarts the count of receivers at each delivery. */
export function beginDelivery({ pace, ports }: Hub): void {
  pace.receivers = 0;
  pace.since_ms = ports.clock.now_ms();
}

export const endPace = ({ pace, ports }: Hub): void => ports.clock.clearTimeout(pace.timer);
