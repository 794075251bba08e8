/**
 * The cluster's time: the median of the members' wall clocks. Delays count by it, so that a program's own clock may be
 * wrong. The client asks for it now and then, and lets its monotonic clock carry it on.
 */
import { errorOf } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { causedBy } from '../connection/errors.js';
import { onTimeoutOrAbort, type WaitOptions } from '../connection/wait.js';

/** The time in milliseconds since 1970. It lies between the two, because a response takes time to arrive. */
export interface Time {
  /** [safety] What is due by this is never early. */
  readonly earliest_ms: number;
  /** [safety] A delay that counts from this is never too short. */
  readonly latest_ms: number;
}

/** What a member says. [safety] If two clocks disagree, either may be right, so the time may be `doubtMs` later. */
export interface Told {
  readonly timeMs: number;
  readonly doubtMs: number;
}

interface Sample extends Told {
  readonly sent_ms: number;
  readonly received_ms: number;
  /** This machine's wall clock, less its monotonic clock. */
  readonly origin_ms: number;
}

/** Two clocks drift apart by less than a millisecond in this time. */
const FRESH_MS = 5_000;
/** A response that took longer has probably waited for a leader, and is asked for once more. */
const SLOW_MS = 250;
/** If this machine's wall clock jumps further, those of the members may have been set too. */
const JUMP_MS = 1_000;

export class ClusterClock {
  #sample: Sample | undefined;
  #ready: Promise<void> = Promise.resolve();
  #isAsking = false;

  constructor(
    private readonly clock: Clock,
    /** The time is 0 at a member of 0.11.0. This machine's clock then counts. */
    private readonly ask: (timeoutMs: number | undefined) => Promise<Told>,
  ) {}

  /** Makes no request. Before the first `read`, it is this machine's time. */
  estimate(): Time {
    const now_ms = this.clock.now_ms();
    const own = { timeMs: this.clock.wall_ms(), doubtMs: 0, sent_ms: now_ms, received_ms: now_ms };
    const { timeMs, doubtMs, sent_ms, received_ms } = this.#sample ?? own;
    return {
      earliest_ms: Math.floor(timeMs + now_ms - received_ms),
      latest_ms: Math.ceil(timeMs + doubtMs + now_ms - sent_ms),
    };
  }

  /** [safety] Concurrent callers go on in the order of their calls, and so their writes keep that order. */
  async read(options: WaitOptions, fresh_ms = FRESH_MS): Promise<Time> {
    if (!this.#isAsking && !this.#isFresh(fresh_ms)) this.#ready = this.#refresh(options.timeoutMs);
    await new Promise((resolve, reject) => {
      // This wait is a part of a request, so it times out as one.
      const giveUp = (error: Error): void =>
        reject(options.signal?.aborted ? error : causedBy(errorOf('Timeout'), error));
      const unhook = onTimeoutOrAbort(this.clock, "the cluster's time was not read", options, giveUp);
      void this.#ready.then(resolve, reject).finally(unhook);
    });
    return this.estimate();
  }

  #isFresh(fresh_ms: number): boolean {
    if (this.#sample === undefined) return false;
    const { received_ms, origin_ms } = this.#sample;
    const now_ms = this.clock.now_ms();
    return now_ms - received_ms < fresh_ms && Math.abs(this.clock.wall_ms() - now_ms - origin_ms) < JUMP_MS;
  }

  async #refresh(timeoutMs: number | undefined): Promise<void> {
    this.#isAsking = true;
    try {
      const first = await this.#takeSample(timeoutMs);
      this.#sample = first.received_ms - first.sent_ms > SLOW_MS ? await this.#takeSample(timeoutMs) : first;
    } catch (error) {
      this.#sample = undefined;
      throw error;
    } finally {
      this.#isAsking = false;
    }
  }

  async #takeSample(timeoutMs: number | undefined): Promise<Sample> {
    const sent_ms = this.clock.now_ms();
    const { timeMs, doubtMs } = await this.ask(timeoutMs);
    const received_ms = this.clock.now_ms();
    const wall_ms = this.clock.wall_ms();
    return { timeMs: timeMs || wall_ms, doubtMs, sent_ms, received_ms, origin_ms: wall_ms - received_ms };
  }
}
