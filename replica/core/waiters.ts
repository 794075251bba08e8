/** The calls that wait until a replica has reached some state or revision. */
import { onTimeoutOrAbort } from '../../client/internal.js';
import { errorOf } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';

/** How long a caller waits. Without either field, it waits for ever. */
export interface WaitLimit {
  readonly timeout_ms?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export class Waiters {
  readonly #checks = new Set<() => void>();

  constructor(private readonly clock: Clock) {}

  /** Resolves when `isMet` is true. That is checked at each `wake`, and once when `firstCheck` resolves. */
  until(isMet: () => boolean, { timeout_ms, signal }: WaitLimit = {}, firstCheck = Promise.resolve()): Promise<void> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (!this.#checks.has(check) || !isMet()) return;
        this.#checks.delete(check);
        cancel();
        resolve();
      };
      this.#checks.add(check);
      const cancel = onTimeoutOrAbort(this.clock, 'a read', { timeoutMs: timeout_ms, signal }, (error) => {
        this.#checks.delete(check);
        reject(signal?.aborted === true ? error : errorOf('Timeout'));
      });
      void firstCheck.then(check);
    });
  }

  wake(): void {
    for (const check of this.#checks) check();
  }
}
