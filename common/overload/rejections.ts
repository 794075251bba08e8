/** Delays the errors of shed jobs. A caller that is rejected at once comes back at once, and multiplies the load. */
import type { QuorateError } from '../api/errors.js';
import { Chain } from '../base/chain.js';
import { type Job, patienceOf } from './job.js';

/** The time from a job's arrival to its error. It varies, or the callers would come back in waves. */
const DELAY_MS = { least: 2_000, most: 4_000 };
/** The same as a share of the caller's timeout, if that gives less. */
const SHARE_OF_TIMEOUT = { least: 0.7, most: 0.95 };
/** The multiples of the golden ratio spread evenly between 0 and 1. */
const SPREAD_STEP = 0.618_034;
const PERIOD_MS = 20;
/** Several requests may be shed for each that is served. */
const PER_STEP = 4;
/** What a rejection takes beside its request. */
const OVERHEAD_BYTES = 512;
/** Beyond this, errors are not delayed. */
const BYTES_MAX = 64 * 1024 * 1024;

/** `bytes`: what `reject` keeps in memory. */
export type Rejected = Pick<Job, 'deadline_ms' | 'bytes' | 'reject'>;

interface Rejection {
  readonly reject: Job['reject'];
  readonly error: QuorateError;
  readonly bytes: number;
}

const between = ({ least, most }: typeof DELAY_MS, share: number): number => least + share * (most - least);

export class Rejections {
  /** By the period in which they are due. */
  readonly #delayed = new Map<number, Rejection[]>();
  #size = 0;
  #delayed_bytes = 0;
  #spread = 0;
  readonly #due = new Chain<Rejection>();

  get size(): number {
    return this.#size;
  }

  add(job: Rejected, queued_ms: number, error: QuorateError): void {
    this.#spread = (this.#spread + SPREAD_STEP) % 1;
    const share_ms = between(SHARE_OF_TIMEOUT, this.#spread) * (patienceOf(job, queued_ms) ?? Infinity);
    const due_ms = queued_ms + Math.min(between(DELAY_MS, this.#spread), share_ms);
    const bytes = OVERHEAD_BYTES + job.bytes;
    const rejection = { reject: job.reject, error, bytes };
    this.#size++;
    if (this.#delayed_bytes + bytes > BYTES_MAX) {
      this.#due.push(rejection);
      return;
    }
    const period = Math.floor(due_ms / PERIOD_MS);
    const others = this.#delayed.get(period);
    if (others === undefined) this.#delayed.set(period, [rejection]);
    else others.push(rejection);
    this.#delayed_bytes += bytes;
  }

  advanceTo(now_ms: number): void {
    for (const [period, rejections] of this.#delayed) {
      if (period * PERIOD_MS > now_ms) continue;
      this.#delayed.delete(period);
      for (const rejection of rejections) {
        this.#due.push(rejection);
        this.#delayed_bytes -= rejection.bytes;
      }
    }
  }

  /** Sends a few of the errors that are due, and returns whether more are. */
  sendSome(): boolean {
    for (let left = Math.min(PER_STEP, this.#due.size); left > 0; left--) {
      const { reject, error } = this.#due.shift() as Rejection;
      this.#size--;
      reject(error);
    }
    return this.#due.size > 0;
  }
}
