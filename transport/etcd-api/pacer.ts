/** Spreads the encoding of responses over turns of the event loop: one read index can release thousands at once. */
import type { Clock } from '../../common/base/clock.js';
import { errorOf, truncatedError } from '../../common/api/errors.js';
import { makeTurns, type TakeTurn } from '../../common/base/time-slices.js';
import { HeldMessages } from '../wire/held-messages.js';
import { longListOf } from './long-responses.js';
import type { Message } from './schema.js';

const BYTES_PER_TURN = 1024 * 1024;
/** A smaller response costs no more than reading its request did, and that is done in slices already. */
const COUNTED_BYTES_MIN = 4 * 1024;

export class Pacer {
  readonly turn: TakeTurn;
  private bytes = 0;

  constructor(
    private readonly clock: Clock,
    private readonly held = new HeldMessages(),
  ) {
    this.turn = makeTurns(clock);
  }

  /** Counts a long response while `send` runs. Throws if too many wait already. */
  async holding(response: Message, send: () => Promise<void>): Promise<void> {
    const size = longListOf(response)?.size;
    if (size === undefined) return send();
    if (!this.held.fits(size)) {
      const mayHaveWritten = 'prev_kvs' in response || 'responses' in response;
      const { revision = 0 } = response['header'] as { readonly revision?: number };
      throw mayHaveWritten ? truncatedError(revision) : errorOf('RequestTooManyRequests');
    }
    return this.held.holding(size, send);
  }

  /** If so, the next response waits for a `turn` before it is encoded. */
  get isSpent(): boolean {
    return this.bytes >= BYTES_PER_TURN;
  }

  /** Counts a response that was encoded in one go. */
  spend(bytes: number): void {
    if (bytes < COUNTED_BYTES_MIN) return;
    if (this.bytes === 0) this.clock.soon(() => (this.bytes = 0));
    this.bytes += bytes;
  }
}
