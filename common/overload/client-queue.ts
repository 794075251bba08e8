/**
 * One client's jobs in one lane, and which of them are shed. They always start in their order.
 *
 * Normally only a job whose timeout has passed is shed. Under overload, the queue is also kept short, so that it serves
 * callers that still wait: it takes no job that would wait too long, and sheds those that have. Serving the newest job
 * first would do that too, but could apply an old write after a newer one.
 */
import type { QuorateError } from '../api/errors.js';
import type { Origin } from '../api/origin.js';
import { Fifo } from '../base/fifo.js';
import { limits } from '../limits.js';
import { EXPIRED, type Job, OVERLOADED, type QueuedJob } from './job.js';

/** A client whose queue is empty this often gets its share, and loses nothing to an overload. */
const STANDING_MS = 1_000;
/** A client that has had this many jobs waiting, and has added none for this long, has sent a burst and now waits. */
const BURST = { jobs: 32, quiet_ms: 500 };
/** Under overload, a job should wait for at most this share of its timeout, or for SHORT_WAIT_MS if that is longer. */
const SHARE_OF_TIMEOUT = 1 / 8;
const SHORT_WAIT_MS = 100;
/** A job that was taken may wait for this many times as long. */
const TOLERANCE = 3;

const wantedWaitOf = ({ timeout_ms = 0 }: Job): number => Math.max(SHORT_WAIT_MS, SHARE_OF_TIMEOUT * timeout_ms);

/** The moment of a decision. */
export interface Situation {
  readonly now_ms: number;
  readonly isOverloaded: boolean;
  /** The lane has started nothing for as long as a request's default timeout. That timeout then holds. */
  readonly isStuck?: boolean;
}

export type Shed = (queued: QueuedJob, error: QuorateError) => void;

/** It exists only while it has jobs. */
export class ClientQueue {
  readonly #jobs = new Fifo<QueuedJob>();
  #started = 0;
  /** When the last job was added, if the queue was long then. */
  #long_ms = Infinity;

  constructor(
    readonly client: Origin,
    private readonly since_ms: number,
  ) {}

  get size(): number {
    return this.#jobs.size;
  }

  get oldest(): QueuedJob | undefined {
    return this.#jobs.first;
  }

  hasJobBefore({ oldest }: ClientQueue): boolean {
    return this.oldest !== undefined && oldest !== undefined && this.oldest.queued_ms <= oldest.queued_ms;
  }

  /** Such a queue only shrinks, so an overload sheds nothing of it. */
  isEndOfBurst(now_ms: number): boolean {
    return now_ms - this.#long_ms >= BURST.quiet_ms;
  }

  /** Whether the job would wait too long, at the rate at which this queue has been served. */
  isTooLongFor(job: Job, situation: Situation): boolean {
    if (!this.#isStanding(situation)) return false;
    const ms_per_job = (situation.now_ms - this.since_ms) / (this.#started + 1);
    return (this.size - 1) * ms_per_job > wantedWaitOf(job);
  }

  add(queued: QueuedJob): void {
    this.#jobs.push(queued);
    this.#long_ms = this.size >= BURST.jobs ? queued.queued_ms : Infinity;
  }

  take(): QueuedJob | undefined {
    this.#started++;
    return this.#jobs.shift();
  }

  shedOldest(situation: Situation, shed: Shed): void {
    for (let queued = this.#jobs.first; queued !== undefined; queued = this.#jobs.first) {
      const error = this.#reasonToShed(queued, situation);
      if (error === null) return;
      this.#jobs.shift();
      shed(queued, error);
    }
  }

  #reasonToShed({ job, queued_ms }: QueuedJob, situation: Situation): QuorateError | null {
    const waited_ms = situation.now_ms - queued_ms;
    const default_ms = situation.isStuck === true ? limits.request_timeout_ms : Infinity;
    if (waited_ms >= (job.timeout_ms ?? default_ms)) return EXPIRED;
    return this.#isStanding(situation) && waited_ms > TOLERANCE * wantedWaitOf(job) ? OVERLOADED : null;
  }

  #isStanding({ now_ms, isOverloaded }: Situation): boolean {
    return isOverloaded && now_ms - this.since_ms >= STANDING_MS && !this.isEndOfBurst(now_ms);
  }
}
