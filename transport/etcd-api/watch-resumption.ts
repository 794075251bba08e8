/**
 * After a reconnect, an etcd client creates its watchers again, and drops any watcher that is rejected. So if this
 * member is short of memory for watchers, it holds the create request and retries it. Only a stream's latest request
 * is held, because clients resume one watcher at a time, and match responses by their order.
 *
 * Another member may have enough memory. So if the retries fail, the stream of a Go or Node.js client is ended, which
 * makes that client try its next endpoint. For a client of unknown behaviour, the retries never end.
 */
import { NO_MEMORY_FOR_WATCHER, QuorateError } from '../../common/api/errors.js';
import { readOrigin } from '../../common/api/origin.js';
import type { Clock } from '../../common/base/clock.js';
import type { Streaming } from './service-types.js';

/** A client resumes its watchers one after another on a new stream. After a pause this long, it has finished. */
const FINISHED_MS = 10_000;
const RETRY_MS = 1_000;
const RETRIES_BEFORE_MOVE = 5;

interface CreateRequest {
  readonly id: number;
  retry(): void;
  reject(): void;
}

export class Resumption {
  #hasResumedAll: boolean;
  /** The time of the last activity. Before the first activity, no pause is counted. */
  #active_ms = Infinity;
  /** The latest create request, if it may resume a watcher of an earlier stream. */
  #latest: CreateRequest | undefined;
  #timer: unknown;
  #retriesLeft: number;

  constructor(
    private readonly clock: Clock,
    private readonly streaming: Streaming,
  ) {
    const agent = readOrigin(streaming.connection.origin ?? '').name;
    this.#retriesLeft = /grpc-(go|node)/.test(agent) ? RETRIES_BEFORE_MOVE : Infinity;
    // [safety] Python's etcd3 never resumes. After a timeout, it would take the late response for its next watcher's.
    this.#hasResumedAll = agent.startsWith('grpc-python');
  }

  noteRequest(start_revision: number, request: CreateRequest): void {
    if (this.clock.now_ms() - this.#active_ms > FINISHED_MS) this.#hasResumedAll = true;
    if (start_revision > 0 && !this.#hasResumedAll) this.#latest = request;
  }

  noteActivity(): void {
    this.#active_ms = this.clock.now_ms();
  }

  mayResume(id: number): boolean {
    return this.#latest?.id === id;
  }

  /** Retries the latest request after a pause, or ends the stream if no retries are left. */
  hold(): void {
    if (this.#retriesLeft === 0) return this.streaming.end(new QuorateError('Unavailable', NO_MEMORY_FOR_WATCHER));
    this.#retriesLeft--;
    this.#timer = this.clock.setTimeout(() => {
      this.#timer = undefined;
      this.noteActivity();
      this.#latest?.retry();
    }, RETRY_MS);
  }

  /** Stops retrying the latest request, and rejects it if it is held. */
  giveUp(): void {
    if (this.#timer !== undefined) this.#latest?.reject();
    this.clear();
  }

  clear(): void {
    if (this.#timer !== undefined) this.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#latest = undefined;
  }
}
