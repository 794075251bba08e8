/**
 * Keeps the watchers of an etcd client alive when it reconnects to a member that has no memory for them. Such a client
 * gives up a rejected watcher, but resumes all watchers, at its next endpoint, when the stream ends as `Unavailable`.
 */
import { NO_MEMORY_FOR_WATCHER, QuorateError } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import type { Streaming } from './service-types.js';

/** A client resumes its watchers one after another on a new stream. After a pause this long, it has finished. */
const FINISHED_MS = 10_000;
/** Clients reconnect at once, so the stream ends only after this time. Its accepted watchers are served meanwhile. */
const END_DELAY_MS = 2_000;

export class Resumption {
  #isFinished = false;
  #created_ms = Infinity;
  #timer: unknown;

  constructor(
    private readonly clock: Clock,
    private readonly streaming: Streaming,
  ) {}

  get isEnding(): boolean {
    return this.#timer !== undefined;
  }

  /** Notes a create request. Returns whether it may resume a watcher of an earlier stream. */
  noteRequest(start_revision: number): boolean {
    if (this.clock.now_ms() - this.#created_ms > FINISHED_MS) this.#isFinished = true;
    return start_revision > 0 && !this.#isFinished;
  }

  noteCreated(): void {
    this.#created_ms = this.clock.now_ms();
  }

  endStream(): void {
    const end = (): void => this.streaming.end(new QuorateError('Unavailable', NO_MEMORY_FOR_WATCHER));
    this.#timer ??= this.clock.setTimeout(end, END_DELAY_MS);
  }

  close(): void {
    if (this.isEnding) this.clock.clearTimeout(this.#timer);
  }
}
