/** Tracks flushes for the apply actor, which reports applied batches to the state actor and gets its progress. */
import { limits } from '../../common/limits.js';
import { post, postIfOpen, type System } from '../shared/messages/dispatch.js';

export class FlushTracker {
  /** Batches that were reported to the state actor, and are not flushed yet. */
  #unflushed = 0;
  /** A batch was reported since the last flush began, so another flush will follow. */
  #isScheduled = false;
  readonly #waiting: (() => void)[] = [];

  constructor(private readonly system: System) {}

  /** Whether the apply actor waits for a flush before it goes on. */
  get isAwaited(): boolean {
    return this.#waiting.length > 0;
  }

  /**
   * Reports an applied batch to the state actor. One flush writes all that is applied, so further batches are not
   * reported until that flush has begun, unless the unflushed bytes call for a flush at once.
   */
  applied(unflushed_bytes: number): void {
    if (this.#isScheduled && unflushed_bytes < limits.unflushed_bytes_before_flush) return;
    this.#isScheduled = true;
    this.#addUnflushed(1);
    post(this.system, 'state', { type: 'applied', unflushed_bytes });
  }

  flushStarted(): void {
    this.#isScheduled = false;
  }

  flushed(batches: number): void {
    this.#addUnflushed(-batches);
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  nextFlush(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  async allFlushed(): Promise<void> {
    while (this.#unflushed > 0) await this.nextFlush();
  }

  #addUnflushed(batches: number): void {
    this.#unflushed += batches;
    postIfOpen(this.system, 'beat', { type: 'unflushed', batches: this.#unflushed });
  }
}
