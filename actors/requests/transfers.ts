/** Pending move-leader requests. Each waits until its target leads, or until the transfer has failed. */
import { endOf } from '../../common/api/deadline.js';
import { errorOf, type ErrorName } from '../../common/api/errors.js';
import type { Header } from '../../common/api/store-types.js';
import { limits } from '../../common/limits.js';
import type { MemberId } from '../../common/raft-types.js';
import { type PendingRequest, respond, type Result } from '../../transport/ports/client-api.js';
import type { Context } from './context.js';
import type { Handover } from './handover.js';

interface Transfer {
  readonly pending: PendingRequest;
  readonly target: MemberId;
  readonly end_ms: number;
  /** The ticks for which this member has remained leader since the transfer began. */
  ticks: number;
}

export class LeadershipTransfers {
  readonly #waiting = new Set<Transfer>();

  constructor(
    private readonly context: Pick<Context, 'self' | 'status'>,
    private readonly handover: Handover,
    private readonly headerFor: (result: Result) => Header,
  ) {}

  get size(): number {
    return this.#waiting.size;
  }

  /** Called only at the leader. */
  add(pending: PendingRequest<'maintenance.moveleader'>, now_ms: number): void {
    const { self, status } = this.context;
    const { target } = pending.request.body;
    const transfer: Transfer = { pending, target, end_ms: endOf(pending, now_ms), ticks: 0 };
    if (target === self.member.id) return this.#succeed(transfer);
    const voters = status.configuration?.voters ?? [];
    if (!voters.some(({ id }) => id === target)) return this.#fail(transfer, 'BadLeaderTransferee');
    if (this.size >= limits.requests_waiting_max) return this.#fail(transfer, 'RequestTooManyRequests');
    this.#waiting.add(transfer);
    if (status.serving !== null) this.#begin(transfer);
  }

  /** Starts the transfers that were requested before this leader began to serve. */
  beginAll(): void {
    for (const transfer of this.#waiting) this.#begin(transfer);
  }

  /** Ends all transfers if another member leads now. */
  statusChanged(): void {
    const { leader } = this.context.status;
    if (leader === null || leader === this.context.self.member.id) return;
    for (const transfer of this.#waiting) {
      if (transfer.target === leader) this.#succeed(transfer);
      // A retry reaches the new leader.
      else this.#fail(transfer, 'LeaderChanged');
    }
  }

  /** A member that still leads after `transfer_ticks_max` has abandoned the transfer, or was busy with another. */
  tick(now_ms: number): void {
    for (const transfer of this.#waiting) {
      if (this.context.status.role === 'leader' && !this.handover.isWanted) transfer.ticks++;
      const isOver = transfer.ticks > limits.transfer_ticks_max || transfer.end_ms <= now_ms;
      if (isOver) this.#fail(transfer, 'TimeoutLeaderTransfer');
    }
  }

  #begin({ target }: Transfer): void {
    this.handover.request(target, 'move');
  }

  #succeed(transfer: Transfer): void {
    this.#waiting.delete(transfer);
    const result: Result = { op: 'maintenance.moveleader', body: {} };
    respond(transfer.pending, { ok: true, header: this.headerFor(result), result });
  }

  #fail(transfer: Transfer, error: ErrorName): void {
    this.#waiting.delete(transfer);
    respond(transfer.pending, { ok: false, error: errorOf(error) });
  }
}
