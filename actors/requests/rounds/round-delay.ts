/**
 * Decides when gathered writes are proposed. A round (one append and one sync at every member) costs as much as dozens
 * of the writes in it, so concurrent writers should share rounds. A single writer never waits.
 */
import type { Clock } from '../../../common/base/clock.js';
import type { RoundOverlap } from './round-overlap.js';
import type { PendingWrites } from '../writes/pending-writes.js';

const WAIT_MS_MAX = 3;
/** After a wait in which no further write arrived, this many rounds start without waiting. */
const SKIPPED_WAITS = 16;

/** The next round's wait for more writes. */
interface Wait {
  readonly timer: unknown;
  readonly gatheredAtStart: number;
  hasTimedOut: boolean;
}

export class RoundDelay {
  #roundStarted_ms = 0;
  /** The next round waits for this many writes, and at most this long. */
  #target = { writes: 0, wait_ms: 0 };
  #wait: Wait | null = null;
  #waitsToSkip = 0;

  /** `onTimeout` should call `isDue` again. */
  constructor(
    private readonly clock: Clock,
    private readonly overlap: RoundOverlap,
    private readonly onTimeout: () => void,
  ) {}

  /** Whether to propose the gathered writes now. */
  isDue({ gathered, inFlight, continuesTerm }: PendingWrites): boolean {
    // Between distant members, rounds overlap.
    if (gathered > 0 && inFlight > 0 && this.overlap.isDue()) return true;
    // A round waits until it is as large as those in flight, so rounds grow with the load.
    if (gathered < inFlight && continuesTerm) return false;
    return !this.waitsForMore(gathered);
  }

  /**
   * Writers that were answered together send their next writes one by one, and the first would get a round to itself.
   * So it waits briefly for the others. Starts the timer if that wait begins now.
   */
  waitsForMore(gathered: number): boolean {
    const { writes, wait_ms } = this.#target;
    if (gathered === 0 || gathered >= writes) return false;
    if (wait_ms > 0 && this.#waitsToSkip === 0) this.#wait ??= this.#startWait(gathered, wait_ms);
    return this.#wait !== null && !this.#wait.hasTimedOut;
  }

  roundStarted(writes: number): void {
    const waitedInVain = this.#wait?.hasTimedOut === true && this.#wait.gatheredAtStart === writes;
    if (waitedInVain) this.#waitsToSkip = SKIPPED_WAITS;
    else if (this.#waitsToSkip > 0) this.#waitsToSkip--;
    this.#roundStarted_ms = this.clock.now_ms();
    this.cancel();
  }

  /** `pending` counts this round's writes and the queued ones. The next round waits no longer than this one took. */
  roundEnded(pending: number): void {
    const took_ms = Math.round(this.clock.now_ms() - this.#roundStarted_ms);
    this.#target = { writes: pending, wait_ms: Math.min(took_ms, WAIT_MS_MAX) };
  }

  cancel(): void {
    if (this.#wait !== null) this.clock.clearTimeout(this.#wait.timer);
    this.#wait = null;
  }

  #startWait(gatheredAtStart: number, wait_ms: number): Wait {
    const timer = this.clock.setTimeout(() => {
      wait.hasTimedOut = true;
      this.onTimeout();
    }, wait_ms);
    const wait = { timer, gatheredAtStart, hasTimedOut: false };
    return wait;
  }
}
