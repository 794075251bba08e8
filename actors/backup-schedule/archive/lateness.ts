/** Tells whether this member may apply an entry long after its commit. The entry's time is then only an upper bound. */
import type { EffectOf, Entry } from '../../../common/raft-types.js';
import { limits } from '../../../common/limits.js';
import type { NodePorts } from '../../shared/ports.js';

/** A longer delay of a tick or of a read means that the member may have fallen behind. */
const DELAY_MS_MAX = 1_000;

export class Lateness {
  #status: EffectOf<'reportStatus'> | null = null;
  #isCurrent = false;
  #isChecking = false;
  #ticked_ms = -Infinity;

  constructor(
    private readonly ports: Pick<NodePorts, 'clock' | 'log'>,
    private readonly tick_ms: number,
    /** Resolves when this member has applied all that was committed at the call. */
    private readonly catchUp: () => Promise<void>,
  ) {}

  isLate({ index, term }: Entry): boolean {
    if (this.#status?.role === 'leader') return term !== this.#status.term;
    return !this.#isCurrent || this.#hasStalled() || this.ports.log.last - index > limits.apply_lag_entries_max;
  }

  noteStatus(status: EffectOf<'reportStatus'>): void {
    this.#status = status;
    this.#isCurrent = false;
  }

  tick(): void {
    const { clock } = this.ports;
    if (this.#hasStalled()) this.#isCurrent = false;
    const begun_ms = clock.now_ms();
    this.#ticked_ms = begun_ms;
    const status = this.#status;
    // A learner serves no linearizable reads, so it never knows that it is current.
    if (this.#isCurrent || this.#isChecking || status?.role !== 'follower' || status.leader === null) return;
    this.#isChecking = true;
    void this.catchUp()
      .then(() => {
        this.#isCurrent = status === this.#status && clock.now_ms() - begun_ms < DELAY_MS_MAX;
      })
      .catch(() => undefined)
      .finally(() => {
        this.#isChecking = false;
      });
  }

  #hasStalled(): boolean {
    return this.ports.clock.now_ms() - this.#ticked_ms > this.tick_ms + DELAY_MS_MAX;
  }
}
