/** Spreads the encoding of responses over turns of the event loop: one read index can release thousands at once. */
import type { Clock } from '../../machines/common/clock.js';
import { makeTurns, type TakeTurn } from '../../machines/common/time-slices.js';

const BYTES_PER_TURN = 1024 * 1024;
/** A smaller response costs no more than reading its request did, and that is done in slices already. */
const COUNTED_BYTES_MIN = 4 * 1024;

export class Pacer {
  readonly turn: TakeTurn;
  private bytes = 0;

  constructor(private readonly clock: Clock) {
    this.turn = makeTurns(clock);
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
