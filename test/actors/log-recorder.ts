/** A logger that keeps its lines, with a clock that the test moves. */
import { stillVitals } from '../../test-kit/testing/simulated/still-vitals.js';
import { manualClock } from '../client/manual-clock.js';

export function recorder() {
  const lines: string[] = [];
  const write = (what: string): void => void lines.push(what);
  const time = { now_ms: 0 };
  const clock = { ...manualClock(), now_ms: () => time.now_ms };
  const vitals = stillVitals(clock);
  /** The event loop stands still, and its timer has not yet run again. */
  const stall = (for_ms: number) => {
    vitals.delays.noteRun(0);
    time.now_ms += for_ms;
    return { from_ms: time.now_ms - for_ms, to_ms: time.now_ms };
  };
  return { lines, time, clock, vitals, stall, logger: { info: write, warn: write, error: write } };
}
