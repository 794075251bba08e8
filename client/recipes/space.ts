/** Makes a worker wait while the quota, or a limit on keys, bytes or leases, refuses its writes. */
import { errors, QuorateError } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { pause, POLL_MS } from '../connection/wait.js';

/** A refusal is reported only if there was none for this long. */
const QUIET_MS = 60_000;

export const isNoSpace = (error: unknown): error is QuorateError =>
  error instanceof QuorateError && error.message.startsWith(errors.NoSpace.message);

export class SpaceWaiter {
  #refused_ms = -Infinity;

  constructor(
    private readonly clock: Clock,
    /** Must not throw. To end the wait, it aborts `stop`. */
    private readonly report: (error: QuorateError) => void,
  ) {}

  /** Repeats the write until there is space. When `stop` aborts, it tries once more. */
  async retry<T>(stop: AbortSignal, write: () => Promise<T>): Promise<T | 'stopped'> {
    for (let isLastTry = false; ; isLastTry = stop.aborted) {
      try {
        return await write();
      } catch (error) {
        if (isLastTry && isNoSpace(error)) return 'stopped';
        await this.waitAfter(error, stop);
      }
    }
  }

  /** Reports a refusal, unless it belongs to those before. */
  note(refusal: QuorateError): void {
    const isNew = this.clock.now_ms() - this.#refused_ms > QUIET_MS;
    this.#refused_ms = this.clock.now_ms();
    if (isNew) this.report(refusal);
  }

  /** Pauses after a refusal for lack of space. Throws any other error. */
  async waitAfter(error: unknown, stop: AbortSignal): Promise<void> {
    if (!isNoSpace(error)) throw error;
    this.note(error);
    await pause(this.clock, POLL_MS, stop, 'background').catch(() => undefined);
  }
}
