/** Lets a long undo wait for rate limits, and report its progress on stderr. */
import { isOverRate } from '../../../../common/api/errors.js';
import { pause, realClock } from '../../../../server/process/clock.js';
import type { Terminal } from '../../terminal/terminal.js';

const REPORT_MS = 2_000;
const RETRY_MS = 250;

export const grouped = (count: number): string => count.toLocaleString('en-US');
export const keysText = (count: number): string => `${grouped(count)} ${count === 1 ? 'key' : 'keys'}`;

export class Pace {
  #reported_ms = realClock.now_ms();

  constructor(private readonly terminal: Terminal) {}

  /** Short work prints nothing. */
  report(text: string): void {
    if (realClock.now_ms() - this.#reported_ms < REPORT_MS) return;
    this.#reported_ms = realClock.now_ms();
    this.terminal.complain(`${text}\n`);
  }

  /** A request that a rate limit has refused was not applied, so it is sent again. */
  async send<T>(request: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    for (;;) {
      if (signal?.aborted) throw new Error('interrupted');
      try {
        return await request();
      } catch (error) {
        // A rate of 0 would never let it pass.
        if (!isOverRate(error) || (error as Error).message.includes(' allows 0 ')) throw error;
        this.report(`waiting: ${(error as Error).message}`);
        await pause(RETRY_MS);
      }
    }
  }
}
