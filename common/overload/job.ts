/** What waits in a request queue, and the errors with which it is shed. */
import { errorOf, overloadError, type QuorateError } from '../api/errors.js';
import type { Origin } from '../api/origin.js';

/** A kind of job. Each lane has one queue for each client. */
export interface Lane {
  /** Its jobs go before those of other lanes. */
  readonly isUrgent?: boolean;
  /** While this is false, none of its jobs starts. Call the queue's `resume` when that may have changed. */
  hasCapacity?(): boolean;
}

/** The next step of one request. Exactly one of `run` and `reject` is called. */
export interface Job {
  readonly client: Origin;
  /** How much longer the caller waits for its response. Undefined if it has not said so. */
  readonly timeout_ms: number | undefined;
  readonly bytes: number;
  run(waited_ms: number): void;
  /** Nothing of the step was done. */
  readonly reject: (error: QuorateError) => void;
  /** `reject` does not keep the request in memory, so calling it later costs nothing. */
  readonly isRejectLight?: boolean;
  /** It goes before the jobs of other clients in its lane, unless its own client has earlier ones. */
  readonly goesFirst?: boolean;
  /** While it waits, `hasBarrier` is true for its client. */
  readonly isBarrier?: boolean;
}

export interface QueuedJob {
  readonly job: Job;
  readonly queued_ms: number;
}

export const OVERLOADED = overloadError();
export const QUEUE_FULL = errorOf('RequestTooManyRequests');
export const EXPIRED = errorOf('Timeout');

export const isShed = (error: unknown): boolean => error === OVERLOADED || error === QUEUE_FULL || error === EXPIRED;
