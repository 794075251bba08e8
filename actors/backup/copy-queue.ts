/** Runs a member's copies of its state into snapshot files (copy.ts) one at a time, each within the time limit. */
import type { Clock } from '../../common/base/clock.js';
import { QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import { stoppingError } from '../shared/calls/backup.js';
import { asCopyError } from './copy.js';

export class CopyQueue {
  #last: Promise<unknown> = Promise.resolve();
  #stopped = false;
  readonly #open = new Set<AbortController>();

  constructor(private readonly clock: Clock) {}

  /** The copies that run or wait. */
  get size(): number {
    return this.#open.size;
  }

  /**
   * Rejects with a QuorateError, at once if `cancel` aborts or the time is up. The next copy still waits for `copy` to
   * return: copies that hang on a disk would otherwise take all the threads that write the log.
   */
  run<T>(copy: (signal: AbortSignal) => Promise<T>, cancel = new AbortController()): Promise<T> {
    if (this.#stopped) return Promise.reject(stoppingError());
    const { signal } = cancel;
    const abortLater = (what: string): unknown =>
      this.clock.setTimeout(() => cancel.abort(tooLong(what)), limits.backup_copy_ms_max);
    let timer = abortLater('waiting for another snapshot');
    this.#open.add(cancel);
    return new Promise<T>((resolve, reject) => {
      signal.addEventListener('abort', () => reject(asCopyError(signal.reason)), { once: true });
      const start = (): Promise<T> => {
        signal.throwIfAborted();
        this.clock.clearTimeout(timer);
        timer = abortLater('writing it');
        return copy(signal);
      };
      this.#last = this.#last.then(start).then(resolve, (error: unknown) => reject(asCopyError(error)));
    }).finally(() => {
      this.clock.clearTimeout(timer);
      this.#open.delete(cancel);
    });
  }

  stop(): void {
    this.#stopped = true;
    for (const cancel of this.#open) cancel.abort(stoppingError());
  }
}

const tooLong = (what: string): QuorateError =>
  new QuorateError(
    'Aborted',
    `quorate: the snapshot failed: timed out after ${limits.backup_copy_ms_max / 60_000} minutes while ${what}`,
  );
