/** Counts unanswered requests and the large answers that are being sent, so that a node that stops can await them. */
import { type Clock, orTimeout } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';

export class OpenRequests {
  private count = 0;
  private idle: PromiseWithResolvers<void> | undefined;

  constructor(private readonly clock: Clock) {}

  get isIdle(): boolean {
    return this.count === 0;
  }

  begin(): void {
    this.count += 1;
  }

  end(): void {
    this.count -= 1;
    if (this.count > 0) return;
    this.idle?.resolve();
    this.idle = undefined;
  }

  /** Resolves when nothing is open, or after limits.drain_max_ms. */
  async settled(): Promise<void> {
    if (this.count === 0) return;
    this.idle ??= Promise.withResolvers();
    await orTimeout(this.clock, limits.drain_max_ms, this.idle.promise);
  }
}
