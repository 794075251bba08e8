/**
 * Lets a round (one batch of writes or reads: rounds.ts) start while earlier ones are in flight. Normally it waits for
 * them, so that batches grow with the load. If the members are far apart, that wait only adds a round trip. So this
 * class times the rounds, and common/network/round-trip.ts derives the gap after which the next may start.
 */
import type { Clock } from '../../../common/base/clock.js';
import { RoundTrip } from '../../../common/network/round-trip.js';

export class RoundOverlap {
  readonly #roundTrip: RoundTrip;
  /** When the latest round started. */
  #started_ms = -Infinity;
  /** One round at a time is timed. */
  #timed: { readonly number: number; readonly started_ms: number } | null = null;
  #timer: unknown = null;

  /** `onDue` should call `isDue` again. */
  constructor(
    private readonly clock: Clock,
    private readonly onDue: () => void,
  ) {
    this.#roundTrip = new RoundTrip(clock);
  }

  /** Whether the next round may start although others are in flight. Starts the timer if it may do so later. */
  isDue(): boolean {
    const gap_ms = this.#roundTrip.batch_gap_ms;
    if (gap_ms === Infinity) return false;
    const left_ms = this.#started_ms + gap_ms - this.clock.now_ms();
    if (left_ms <= 0) return true;
    this.#timer ??= this.clock.setTimeout(() => {
      this.#timer = null;
      this.onDue();
    }, Math.ceil(left_ms));
    return false;
  }

  /** `number` identifies the round, and rises: the first log index of its writes, or its read id. */
  started(number: number): void {
    this.#started_ms = this.clock.now_ms();
    this.#timed ??= { number, started_ms: this.#started_ms };
    this.cancel();
  }

  /** All rounds up to this number have ended. Returns how long the timed one took, if it is among them. */
  ended(number: number): number | null {
    if (this.#timed === null || number < this.#timed.number) return null;
    const took_ms = this.clock.now_ms() - this.#timed.started_ms;
    this.#roundTrip.add(took_ms);
    this.#timed = null;
    return took_ms;
  }

  cancel(): void {
    if (this.#timer !== null) this.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }
}
