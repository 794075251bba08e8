/** Timers that end with the client, so that none of them holds up a program that has closed it. */
import type { ConnectionState } from './state.js';

export function setTimer({ clock, timers, closed }: ConnectionState, run: () => void, delay_ms: number): void {
  if (closed) return;
  const timer = clock.setTimeout(() => {
    timers.delete(timer);
    run();
  }, delay_ms);
  timers.add(timer);
}

export function clearTimers({ clock, timers }: ConnectionState): void {
  for (const timer of timers) clock.clearTimeout(timer);
  timers.clear();
}
