/** Requests to transfer leadership. Each waits until its target leads, or until it is clear that it will not. */
import { errorOf, type ErrorName } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { MemberId } from '../../common/raft-types.js';
import type { PendingRequest, Result } from '../../transport/ports/client-api.js';
import { post, type System } from '../shared/messages/dispatch.js';
import { headerAt, type Reads } from './reads/reads.js';

interface Transfer {
  readonly pending: PendingRequest;
  readonly target: MemberId;
  readonly deadline_ms: number;
  /** The ticks for which this member has remained leader since the request. */
  ticks: number;
}

export interface Transfers {
  readonly system: System;
  /** Supplies the headers of the answers. */
  readonly reads: Reads;
  readonly waiting: Set<Transfer>;
}

export const openTransfers = (system: System, reads: Reads): Transfers => ({ system, reads, waiting: new Set() });

/** Called only at the leader. */
export function transferTo(
  transfers: Transfers,
  pending: PendingRequest<'maintenance.moveleader'>,
  now_ms: number,
): void {
  const { target } = pending.request.body;
  const { self, memberState } = transfers.reads.of;
  const transfer: Transfer = { pending, target, deadline_ms: now_ms + pending.timeout_ms, ticks: 0 };
  if (target === self.member.id) return succeed(transfers, transfer);
  const voters = memberState.raftStatus?.configuration.voters ?? [];
  if (!voters.some(({ id }) => id === target)) return fail(transfers, transfer, 'BadLeaderTransferee');
  transfers.waiting.add(transfer);
  if (memberState.serving !== null) begin(transfers, transfer);
}

const begin = ({ system }: Transfers, { target }: Transfer): void =>
  post(system, 'raft', { type: 'transferLeadership', target });

/** Starts the transfers that were requested before this leader began to serve. */
export function beginTransfers(transfers: Transfers): void {
  for (const transfer of transfers.waiting) begin(transfers, transfer);
}

/** Called when Raft announces a leader, or that there is none. */
export function noteLeader(transfers: Transfers): void {
  const { self, memberState } = transfers.reads.of;
  const leader = memberState.raftStatus?.leader ?? null;
  if (leader === null || leader === self.member.id) return;
  for (const transfer of transfers.waiting) {
    if (transfer.target === leader) succeed(transfers, transfer);
    // A retry reaches the new leader.
    else fail(transfers, transfer, 'LeaderChanged');
  }
}

/** A member that still leads after `transfer_ticks_max` has abandoned the transfer, or was busy with another. */
export function expireTransfers(transfers: Transfers, now_ms: number): void {
  const { memberState } = transfers.reads.of;
  for (const transfer of transfers.waiting) {
    if (memberState.role === 'leader') transfer.ticks++;
    const isOver = transfer.ticks > limits.transfer_ticks_max || transfer.deadline_ms <= now_ms;
    if (isOver) fail(transfers, transfer, 'TimeoutLeaderTransfer');
  }
}

function succeed({ reads, waiting }: Transfers, transfer: Transfer): void {
  waiting.delete(transfer);
  const result: Result = { op: 'maintenance.moveleader', body: {} };
  transfer.pending.answer({ ok: true, header: headerAt(reads, reads.applied, result), result });
}

function fail({ waiting }: Transfers, transfer: Transfer, error: ErrorName): void {
  waiting.delete(transfer);
  transfer.pending.answer({ ok: false, error: errorOf(error) });
}
