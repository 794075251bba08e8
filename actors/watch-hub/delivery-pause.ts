/** Sending to thousands of watchers is costly, so the next delivery waits a little, and carries more. */
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import type { Sessions } from './sessions.js';

export class DeliveryPause {
  /** The sessions' count of receivers when the last delivery began. */
  #receiversBefore = 0;
  #began_ms = -Infinity;
  /** Set during a pause. */
  #timer: unknown = null;

  constructor(
    private readonly clock: Clock,
    private readonly sessions: Pick<Sessions, 'receivers'>,
    private readonly onRested: () => void,
  ) {}

  /** Returns true if the next delivery may begin. Otherwise `onRested` is called when the pause is over. */
  requestDelivery(): boolean {
    if (this.#timer !== null) return false;
    const receivers = this.sessions.receivers - this.#receiversBefore;
    const rest_ms = Math.min(receivers * limits.watch_rest_each_ms, limits.watch_rest_ms_max);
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
    this.#receiversBefore = this.sessions.receivers;
    this.#began_ms = this.clock.now_ms();
  }

  close(): void {
    this.clock.clearTimeout(this.#timer);
  }
}
