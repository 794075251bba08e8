/** Reports the progress of a long restore in plain lines, which suit a terminal and the log of a pod. */
import { realClock } from '../../server/process/clock.js';

const INTERVAL_MS = 2_000;

/** The returned function also ends the work, by throwing, once the signal is aborted. */
export function progressLines(signal: AbortSignal): (step: string, done: number, total?: number) => void {
  let shown_ms = realClock.now_ms();
  return (step, done, total) => {
    signal.throwIfAborted();
    if (realClock.now_ms() - shown_ms < INTERVAL_MS) return;
    shown_ms = realClock.now_ms();
    process.stderr.write(`${step}: ${total ? `${Math.floor((100 * done) / total)} %` : done.toLocaleString('en')}\n`);
  };
}
