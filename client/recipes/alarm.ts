/** Waits for the earliest of many moments of the cluster's time, with one timer. */
import { onAbort } from '../connection/wait.js';
import { hiddenOf } from '../hidden.js';
import type { Scope } from '../scope/scope.js';

/** How often it looks at the clock, which may be set meanwhile. That takes no request. */
const LOOK_MS = 1_000;
/** How often it asks for the time while the moment is ahead. */
const ASK_MS = 60_000;

export class Alarm {
  #due_ms = Infinity;
  #wake = (): void => undefined;

  constructor(private readonly scope: Scope) {}

  /** Does nothing if it is set to an earlier moment. */
  set(due_ms: number): void {
    if (due_ms >= this.#due_ms) return;
    this.#due_ms = due_ms;
    this.#wake();
  }

  /** Resolves with the time once the moment has come, and is then unset. Rejects when the scope ends. */
  async ring(): Promise<number> {
    const { time } = hiddenOf(this.scope.client);
    for (;;) {
      this.scope.signal.throwIfAborted();
      if (this.#due_ms < Infinity) {
        const isDue = time.estimate().earliest_ms >= this.#due_ms;
        const { earliest_ms } = await this.scope.time(isDue ? undefined : ASK_MS);
        if (isDue && earliest_ms >= this.#due_ms) {
          this.#due_ms = Infinity;
          return earliest_ms;
        }
      }
      await this.#sleep(this.#due_ms - time.estimate().earliest_ms);
    }
  }

  async #sleep(left_ms: number): Promise<void> {
    const { clock, signal } = this.scope;
    if (left_ms <= 0 || signal.aborted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const unhook = onAbort(signal, resolve);
    const timer = left_ms === Infinity ? undefined : clock.setTimeout(resolve, Math.min(left_ms, LOOK_MS));
    await promise;
    unhook();
    if (timer !== undefined) clock.clearTimeout(timer);
  }
}
