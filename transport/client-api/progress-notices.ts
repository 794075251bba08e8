/** Tells clients at intervals which of their requests are still open, so that they resend only what was lost. */
import type { Clock } from '../../common/base/clock.js';
import { TransientMap } from '../../common/base/transient-map.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';

/** Shorter than the time after which a client resends a request. */
const INTERVAL_MS = 200;

interface OpenBatch {
  /** `isSlow`: it has been open for a whole interval. `isBusy`: requests wait in the member's queue. */
  reportProgress(isSlow: boolean, isBusy: boolean): void;
}

export class ProgressNotices {
  readonly #batches = new TransientMap<OpenBatch, { readonly arrived_ms: number; readonly end_ms: number }>();
  #isScheduled = false;

  constructor(
    private readonly clock: Clock,
    private readonly queue: Pick<RequestQueue, 'size'>,
  ) {}

  add(batch: OpenBatch, arrived_ms: number, end_ms: number): void {
    this.#batches.set(batch, { arrived_ms, end_ms });
    this.#schedule();
  }

  delete(batch: OpenBatch): void {
    this.#batches.delete(batch);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#batches.size === 0) return;
    this.#isScheduled = true;
    this.clock.setTimeout(() => this.#report(), INTERVAL_MS);
  }

  #report(): void {
    this.#isScheduled = false;
    const now_ms = this.clock.now_ms();
    for (const [batch, { arrived_ms, end_ms }] of this.#batches) {
      if (now_ms >= end_ms) this.#batches.delete(batch);
      else batch.reportProgress(now_ms - arrived_ms >= INTERVAL_MS, this.queue.size > 0);
    }
    this.#schedule();
  }
}
