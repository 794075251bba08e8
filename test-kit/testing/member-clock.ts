/** Adapts a member's timers to a time that stands still, or that leaps. */
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import type { Scheduler } from './scheduler.js';
import type { Incarnation } from './simulated/incarnation.js';

/**
 * A member's timers up to this length only batch or pace work: commit notices, watch events, compaction. They end as
 * soon as nothing else is due, or an event would never reach its watcher while time stands still.
 */
const PACING_MS_MAX = limits.watch_rest_ms_max;

export interface Ticks {
  readonly usual_ms: number;
  /** The wait for the next tick. */
  readonly next_ms: () => number;
}

export function memberClock(clock: Clock, incarnation: Incarnation, scheduler: Scheduler, ticks: Ticks): Clock {
  /** The callback of a timer that ends early sees the time at which it was due. */
  let ahead_ms = 0;
  const setEarlyTimeout = (run: () => void, delay_ms: number): (() => void) => {
    let isCancelled = false;
    const runAhead = (): void => {
      ahead_ms = delay_ms;
      try {
        if (!isCancelled) run();
      } finally {
        ahead_ms = 0;
      }
    };
    const forget = scheduler.whenIdle(() => incarnation.reach(runAhead));
    return () => {
      isCancelled = true;
      forget();
    };
  };
  return {
    ...clock,
    now_ms: () => clock.now_ms() + ahead_ms,
    setTimeout: (run, delay_ms) => {
      if (delay_ms === ticks.usual_ms) return clock.setTimeout(run, ticks.next_ms());
      // A timer that sets itself again waits in full, or it would never let time move.
      return delay_ms <= PACING_MS_MAX && ahead_ms === 0
        ? setEarlyTimeout(run, delay_ms)
        : clock.setTimeout(run, delay_ms);
    },
    clearTimeout: (id) => (typeof id === 'function' ? (id as () => void)() : clock.clearTimeout(id)),
  };
}
