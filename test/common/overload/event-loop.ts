/** An event loop in virtual time, in which work takes as long as it says. */
import type { Clock } from '../../../common/base/clock.js';

export class EventLoop implements Clock {
  #now_ms = 0;
  #soon: (() => void)[] = [];
  /** By the millisecond in which they are due. */
  readonly #timers = new Map<number, (() => void)[]>();
  #timed_ms = 0;
  longest_turn_ms = 0;

  now_ms = (): number => this.#now_ms;
  wall_ms = (): number => this.#now_ms;
  clearTimeout = (): void => undefined;

  soon(run: () => void): void {
    this.#soon.push(run);
  }

  setTimeout(run: () => void, delay_ms: number): void {
    const due_ms = Math.max(this.#timed_ms + 1, Math.ceil(this.#now_ms + delay_ms));
    const timers = this.#timers.get(due_ms) ?? [];
    timers.push(run);
    this.#timers.set(due_ms, timers);
  }

  spend(took_ms: number): void {
    this.#now_ms += took_ms;
  }

  run(for_ms: number): void {
    const end_ms = this.#now_ms + for_ms;
    while (this.#now_ms < end_ms) {
      const began_ms = this.#now_ms;
      while (this.#timed_ms < began_ms) {
        this.#timed_ms++;
        for (const run of this.#timers.get(this.#timed_ms) ?? []) run();
        this.#timers.delete(this.#timed_ms);
      }
      for (const run of this.#soon.splice(0)) run();
      this.longest_turn_ms = Math.max(this.longest_turn_ms, this.#now_ms - began_ms);
      if (this.#soon.length === 0) this.#now_ms = Math.floor(this.#now_ms) + 1;
    }
  }
}
