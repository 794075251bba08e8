/** Decides when gathered writes are proposed. A round costs every member as much as dozens of the writes in it. */
import type { Clock } from '../../common/base/clock.js';
import type { Writes } from './writes.js';

const DELAY_MS_MAX = 3;
/** After a delay in which no write arrived, this many rounds start without one. */
const UNDELAYED_ROUNDS = 16;

export class RoundDelay {
  #expected = 0;
  #delay_ms = 0;
  #started_ms = 0;
  #undelayed = 0;
  #waiting: { readonly timer: unknown; readonly gathered: number; isOver: boolean } | null = null;

  /** `onOver` is called when a delay has passed. */
  constructor(
    private readonly clock: Clock,
    private readonly onOver: () => void,
  ) {}

  /**
   * New writes wait until they are as many as those in flight, or until those are applied. A single writer never waits,
   * and rounds grow with the load.
   */
  isDue({ gathered, in_flight }: Writes): boolean {
    return (gathered.length >= in_flight.count || gathered[0]?.term !== in_flight.term) && this.allows(gathered.length);
  }

  /**
   * Writers that were answered together come back one by one, and the first would start a round alone. So a round waits
   * briefly for as many writes as were pending when the last one ended.
   */
  allows(gathered: number): boolean {
    if (gathered === 0 || gathered >= this.#expected) return true;
    if (this.#waiting !== null) return this.#waiting.isOver;
    if (this.#delay_ms === 0 || this.#undelayed > 0) return true;
    const timer = this.clock.setTimeout(() => {
      waiting.isOver = true;
      this.onOver();
    }, this.#delay_ms);
    const waiting = { timer, gathered, isOver: false };
    this.#waiting = waiting;
    return false;
  }

  roundStarted(writes: number): void {
    const wasInVain = this.#waiting?.isOver === true && this.#waiting.gathered === writes;
    this.#undelayed = wasInVain ? UNDELAYED_ROUNDS : Math.max(0, this.#undelayed - 1);
    this.#started_ms = this.clock.now_ms();
    this.cancel();
  }

  /** `pending` includes the writes of the round that ended. No delay is longer than a round takes. */
  roundEnded(pending: number): void {
    this.#expected = pending;
    this.#delay_ms = Math.min(DELAY_MS_MAX, Math.round(this.clock.now_ms() - this.#started_ms));
  }

  cancel(): void {
    if (this.#waiting !== null) this.clock.clearTimeout(this.#waiting.timer);
    this.#waiting = null;
  }
}
