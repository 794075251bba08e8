/**
 * Throttles log lines that may repeat without end: the first of a kind is logged at once, the rest as a periodic count.
 */
import type { Clock } from '../../../common/base/clock.js';

const OTHERS = 'others';

interface Counter<Reason> {
  logged_ms: number;
  unlogged: number;
  /** The occurrence that the next line will describe. */
  held: { readonly reason: Reason; readonly rank: number; readonly at_ms: number } | null;
}

export interface LogThrottleBounds {
  /** The least time between two lines of one kind. */
  readonly quiet_ms: number;
  /** Kinds beyond this number are counted together. */
  readonly kinds_max: number;
}

const usualBounds: LogThrottleBounds = { quiet_ms: 10_000, kinds_max: 32 };

export interface LogThrottle<Reason = string> {
  /** Records one occurrence. A line has the latest reason. */
  note(kind: string, reason: Reason): void;
  /** Records one occurrence, to be logged at a tick. A line has the reason of the highest rank. */
  noteRanked(kind: string, rank: number, describe: () => Reason): void;
  /** Logs the counts that are due. */
  tick(at_ms?: number): void;
}

/** The fields of a line that covers several occurrences, or that is written some time after its occurrence. */
export const repeatFields = (times: number, ago_ms: number) => ({
  ...(times > 1 && { times }),
  ...(ago_ms >= 1 && { ago_ms: Math.round(ago_ms) }),
});

/** `log` gets a kind's reason, its count since the last line, whether this is its first line, and the reason's age. */
export function createLogThrottle<Reason = string>(
  clock: Clock,
  log: (reason: Reason, times: number, first: boolean, ago_ms: number) => void,
  { quiet_ms, kinds_max } = usualBounds,
): LogThrottle<Reason> {
  const counters = new Map<string, Counter<Reason>>();

  const count = (kind: string): Counter<Reason> => {
    const key = counters.has(kind) || counters.size < kinds_max ? kind : OTHERS;
    const counter = counters.getOrInsertComputed(key, () => ({ logged_ms: -Infinity, unlogged: 0, held: null }));
    counter.unlogged++;
    return counter;
  };

  const logIfDue = (counter: Counter<Reason>, now_ms: number): void => {
    if (counter.held === null || now_ms - counter.logged_ms < quiet_ms) return;
    const { reason, at_ms } = counter.held;
    log(reason, counter.unlogged, counter.logged_ms === -Infinity, now_ms - at_ms);
    counter.logged_ms = clock.now_ms();
    counter.unlogged = 0;
    counter.held = null;
  };

  return {
    note: (kind, reason) => {
      const counter = count(kind);
      counter.held = { reason, rank: 0, at_ms: clock.now_ms() };
      logIfDue(counter, counter.held.at_ms);
    },
    noteRanked: (kind, rank, describe) => {
      const counter = count(kind);
      if (counter.held !== null && rank <= counter.held.rank) return;
      counter.held = { reason: describe(), rank, at_ms: clock.now_ms() };
    },
    tick: (at_ms) => {
      if (counters.size === 0) return;
      const now_ms = at_ms ?? clock.now_ms();
      for (const [key, counter] of counters) {
        if (counter.held !== null) logIfDue(counter, now_ms);
        else if (now_ms - counter.logged_ms >= quiet_ms) counters.delete(key);
      }
    },
  };
}
