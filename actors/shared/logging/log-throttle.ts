/**
 * Throttles log lines that may repeat without end: the first of a kind is logged at once, the rest as a periodic count.
 */
import type { Clock } from '../../../common/base/clock.js';

const OTHERS = 'others';

interface Counter<Reason> {
  logged_ms: number;
  unlogged: number;
  latest: Reason;
}

export interface LogThrottleBounds {
  /** The least time between two lines of one kind. */
  readonly quiet_ms: number;
  /** Kinds beyond so many are counted together. */
  readonly kinds_max: number;
}

const usualBounds: LogThrottleBounds = { quiet_ms: 10_000, kinds_max: 32 };

export interface LogThrottle<Reason = string> {
  /** Records one occurrence. */
  note(kind: string, reason: Reason): void;
  /** Logs the counts that are due. */
  tick(): void;
}

/** `log` gets a kind's latest reason, its count since the last line, and whether this is its first line. */
export function createLogThrottle<Reason = string>(
  clock: Clock,
  log: (reason: Reason, times: number, first: boolean) => void,
  { quiet_ms, kinds_max } = usualBounds,
): LogThrottle<Reason> {
  const counters = new Map<string, Counter<Reason>>();

  const logIfDue = (counter: Counter<Reason>, now_ms: number): void => {
    if (now_ms - counter.logged_ms < quiet_ms) return;
    log(counter.latest, counter.unlogged, counter.logged_ms === -Infinity);
    counter.logged_ms = now_ms;
    counter.unlogged = 0;
  };

  return {
    note: (kind, reason) => {
      const key = counters.has(kind) || counters.size < kinds_max ? kind : OTHERS;
      const counter = counters.get(key) ?? { logged_ms: -Infinity, unlogged: 0, latest: reason };
      counters.set(key, counter);
      counter.unlogged++;
      counter.latest = reason;
      logIfDue(counter, clock.now_ms());
    },
    tick: () => {
      if (counters.size === 0) return;
      const now_ms = clock.now_ms();
      for (const [key, counter] of counters) {
        if (counter.unlogged > 0) logIfDue(counter, now_ms);
        else if (now_ms - counter.logged_ms >= quiet_ms) counters.delete(key);
      }
    },
  };
}
