/** What waits in a request queue, and the errors with which it is shed. */
import { errorOf, overloadError, type QuorateError } from '../api/errors.js';
import type { Origin, Sender } from '../api/origin.js';

/** Urgent jobs go before the others. */
export type LaneKind = 'urgent' | 'write' | 'read';

/** The jobs of one step of requests. */
export interface Lane {
  readonly kind: LaneKind;
  /** While this is false, none of its jobs starts. Call the queue's `resume` when that may have changed. */
  hasCapacity?(): boolean;
}

export const URGENT: Lane = { kind: 'urgent' };

/** Whose request a job is. */
export interface Caller {
  readonly client: Origin;
  /** Only for a write that came over NATS. */
  readonly sender?: Sender | undefined;
  /** When the caller gives up. Undefined if it has not said so. */
  readonly deadline_ms: number | undefined;
  /** It gets no response, so it could not learn that its job was shed. Only a full queue rejects such a job. */
  readonly isPublisher?: boolean | undefined;
}

/** For how long the caller waits from then on. */
export const timeLeft = ({ deadline_ms }: Pick<Caller, 'deadline_ms'>, from_ms: number): number | undefined =>
  deadline_ms === undefined ? undefined : deadline_ms - from_ms;

/** The next step of one request. Exactly one of `run` and `reject` is called. */
export interface Job extends Caller {
  readonly bytes: number;
  readonly run: () => void;
  /** Nothing of the step was done. */
  readonly reject: (error: QuorateError) => void;
}

/** A position in a lane, kept for a job that may come. Meanwhile, the later jobs of its client wait. */
export interface Place {
  /** False if the place is no longer open. */
  fill(job: Job): boolean;
  /** Does nothing if the place is no longer open. */
  leave(): void;
}

export const OVERLOADED = overloadError();
export const QUEUE_FULL = errorOf('RequestTooManyRequests');
export const EXPIRED = errorOf('Timeout');

export const isShed = (error: unknown): boolean => error === OVERLOADED || error === QUEUE_FULL || error === EXPIRED;
