/** Spreads the encoding of long responses over turns of the event loop, and bounds the memory of those that wait. */
import type { Clock } from '../../common/base/clock.js';
import { errorOf, truncatedError } from '../../common/api/errors.js';
import type { Gist } from '../../common/api/gist.js';
import { makeTurns, type TakeTurn } from '../../common/base/time-slices.js';
import { HeldMessages } from '../held-messages.js';
import { longListOf } from './long-responses.js';
import type { Message } from './schema.js';

export class Pacer {
  readonly turn: TakeTurn;

  constructor(
    clock: Clock,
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
      const gist = 'responses' in response ? { succeeded: response['succeeded'] === true } : (response as Gist);
      throw mayHaveWritten ? truncatedError(revision, gist) : errorOf('RequestTooManyRequests');
    }
    return this.held.holding(size, send);
  }
}
