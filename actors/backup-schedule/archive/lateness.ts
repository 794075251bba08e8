/**
 * The archive stamps each change with the time at which this member applies it. This class tells whether that may be
 * long after the commit, in which case the stamp is only an upper bound.
 *
 * A leader applies the entries of its own term promptly. A follower does so only while it is current: a linearizable
 * read has shown that it has caught up, and since then Raft's status has not changed and the process has not stalled.
 */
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
    const hasBacklog = this.ports.log.last - index > limits.entries_per_apply_max;
    return !this.#isCurrent || this.#hasStalled() || hasBacklog;
  }

  noteStatus(status: EffectOf<'reportStatus'>): void {
    this.#status = status;
    this.#isCurrent = false;
  }

  tick(): void {
    if (this.#hasStalled()) this.#isCurrent = false;
    this.#ticked_ms = this.ports.clock.now_ms();
    // A learner serves no linearizable reads, so it never knows that it is current.
    const canCheck = this.#status?.role === 'follower' && this.#status.leader !== null;
    if (canCheck && !this.#isCurrent && !this.#isChecking) void this.#checkIfCurrent();
  }

  async #checkIfCurrent(): Promise<void> {
    const status = this.#status;
    const begun_ms = this.#ticked_ms;
    this.#isChecking = true;
    try {
      await this.catchUp();
      const wasPrompt = this.ports.clock.now_ms() - begun_ms < DELAY_MS_MAX;
      this.#isCurrent = wasPrompt && status === this.#status;
    } catch {
      // The next tick tries again.
    } finally {
      this.#isChecking = false;
    }
  }

  #hasStalled(): boolean {
    return this.ports.clock.now_ms() - this.#ticked_ms > this.tick_ms + DELAY_MS_MAX;
  }
}
