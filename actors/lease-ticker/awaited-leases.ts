/** The leases for which a renewal or a revocation has arrived and has no outcome yet. They do not expire meanwhile. */
import type { ProposalResult } from '../shared/messages/proposals.js';
import type { Propose } from './timed-leases.js';

export class AwaitedLeases {
  /** The number of such requests, by lease. */
  readonly #requests = new Map<bigint, number>();
  /** Leases for which `releaseOnceApplied` has failed. */
  readonly #unsettled: (readonly bigint[])[] = [];

  constructor(private readonly propose: Propose) {}

  get size(): number {
    return this.#requests.size;
  }

  has(id: bigint): boolean {
    return this.#requests.has(id);
  }

  add(ids: readonly bigint[]): void {
    for (const id of ids) this.#requests.set(id, (this.#requests.get(id) ?? 0) + 1);
  }

  release(ids: readonly bigint[]): void {
    for (const id of ids) {
      const count = (this.#requests.get(id) ?? 0) - 1;
      if (count > 0) this.#requests.set(id, count);
      else this.#requests.delete(id);
    }
  }

  /**
   * For a revocation that timed out, and may still be in the log. An empty checkpoint is proposed behind it: once that
   * is applied, the revocation has been applied too, or never will be.
   */
  releaseOnceApplied(ids: readonly bigint[]): void {
    const done = (outcome: ProposalResult): void => {
      if (outcome.ok) this.release(ids);
      else this.#unsettled.push(ids);
    };
    this.propose([{ operation: { type: 'lease.checkpoint', leases: [] }, done }]);
  }

  /** The leases whose release must be tried again. */
  takeUnsettled(): readonly bigint[] {
    return this.#unsettled.splice(0).flat();
  }
}
