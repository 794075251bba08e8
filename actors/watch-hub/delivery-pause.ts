/** Sending to thousands of watchers is costly, so the next delivery waits a little, and carries more. */
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';

export class DeliveryPause {
  /** How many watchers were sent events since the last delivery began. */
  #receivers = 0;
  #began_ms = -Infinity;
  /** Set during a pause. */
  #timer: unknown = null;

  constructor(
    private readonly clock: Clock,
    private readonly onRested: () => void,
  ) {}

  /** Returns true if the next delivery may begin. Otherwise `onRested` is called when the pause is over. */
  requestDelivery(): boolean {
    if (this.#timer !== null) return false;
    const rest_ms = Math.min(this.#receivers * limits.watch_rest_each_ms, limits.watch_rest_ms_max);
    const left_ms = this.#began_ms + rest_ms - this.clock.now_ms();
    // Timers cannot wait less than a millisecond, so a few watchers cause no delay.
    if (left_ms < 1) return true;
    this.#timer = this.clock.setTimeout(() => {
      this.#timer = null;
      this.onRested();
    }, left_ms);
    return false;
  }

  beginDelivery(): void {
    this.#receivers = 0;
    this.#began_ms = this.clock.now_ms();
  }

  countReceivers(count: number): void {
    this.#receivers += count;
  }

  close(): void {
    this.clock.clearTimeout(this.#timer);
  }
}
