/** Linearizable probes of the cluster's revision. Reads share them, and their silence shows that the link is down. */
import { type Clock, stallMeter } from '../../../common/base/clock.js';

/** Longer than an election takes. */
const SILENCE_MS = 2_000;
const OPEN_MAX = 16;
const GAP_MS_MAX = 20;
const STALL_MS = 500;
/** How much of a slow round trip is remembered at the next measurement. */
const DECAY = 0.8;

export class Probes {
  #next: Promise<number> | null = null;
  readonly #open = new Set<Promise<unknown>>();
  #silentSince_ms = Infinity;
  #last_ms = Infinity;
  #roundTrip_ms = 0;
  readonly #stalled_ms: () => number;

  constructor(
    private readonly clock: Clock,
    private readonly request: () => Promise<number>,
  ) {
    this.#stalled_ms = stallMeter(clock, STALL_MS);
  }

  /** What a slow link adds to each timeout. */
  get slack_ms(): number {
    return 3 * this.#roundTrip_ms;
  }

  get patience_ms(): number {
    return SILENCE_MS + this.slack_ms;
  }

  /** [safety] The probe is sent after this call. One that is under way may miss a write that the caller knows of. */
  revision(): Promise<number> {
    return (this.#next ??= this.#send());
  }

  /** One call at a time. A single late answer is taken for an outage, and two for a slow link. */
  async measure(): Promise<void> {
    const began_ms = this.clock.now_ms();
    await this.revision();
    const took_ms = this.clock.now_ms() - began_ms;
    this.#roundTrip_ms = Math.max(Math.min(took_ms, this.#last_ms), DECAY * this.#roundTrip_ms);
    this.#last_ms = took_ms;
  }

  /** Keys or events have arrived. On a narrow link, the answer to a probe waits behind them. */
  noteData(): void {
    this.#silentSince_ms = Math.max(this.#silentSince_ms, this.clock.now_ms());
  }

  /** Call it at each tick. The time for which this process stood still does not count. */
  isSilent(): boolean {
    this.#silentSince_ms += this.#stalled_ms();
    return this.clock.now_ms() - this.#silentSince_ms > this.patience_ms;
  }

  async #send(): Promise<number> {
    const { clock } = this;
    // Probes overlap, or a read would wait for the one before its own too.
    const gap_ms = this.#open.size === 0 ? 0 : Math.min(GAP_MS_MAX, this.#roundTrip_ms / OPEN_MAX);
    await new Promise<void>((resolve) => (gap_ms < 1 ? clock.soon(resolve) : void clock.setTimeout(resolve, gap_ms)));
    if (this.#open.size >= OPEN_MAX) await Promise.race(this.#open).catch(() => undefined);
    this.#next = null;
    this.#silentSince_ms = Math.min(this.#silentSince_ms, clock.now_ms());
    const asked = this.request();
    this.#open.add(asked);
    const revision = await asked.finally(() => this.#open.delete(asked));
    this.#silentSince_ms = this.#open.size === 0 ? Infinity : clock.now_ms();
    return revision;
  }
}
