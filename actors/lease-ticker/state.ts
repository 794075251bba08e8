/** The lease ticker actor's state, and the steps that renewals and expiry share. */
import type { QuorateError } from '../../common/api/errors.js';
import type { LeaseCheckpoint } from '../../common/api/leases.js';
import type { Term } from '../../common/raft-types.js';
import type { LeaseTimers, Pulse } from '../../machines/lease-timers.js';
import { post, type System } from '../shared/messages/dispatch.js';
import type { ProposalResult } from '../shared/messages/proposals.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';

export interface LeaseTickerInput {
  readonly ports: Pick<NodePorts, 'kv' | 'clock' | 'vitals'>;
  readonly settings: NodeSettings;
}

/** A renewal that waits: for its lease's revocation, or for a checkpoint to be cleared. */
export type Waiting = (outcome: 'gone' | 'cleared' | QuorateError) => void;

export interface LeaseTickerState extends LeaseTickerInput {
  readonly system: System;
  /** The term being served. Leases are timed once an entry of it is applied. */
  serving: Term | null;
  timers: LeaseTimers | null;
  /** When `timers` were started. */
  since_ms: number;
  /** Renewals and revocations that have arrived and are not settled. */
  readonly awaited: Map<bigint, number>;
  /** Revocations whose outcome is still unknown. The next tick tries again. */
  readonly unsettled: (readonly bigint[])[];
  waiting: Map<bigint, Waiting[]>;
  readonly pulse: Pulse;
}

export function resumeAll(state: LeaseTickerState, id: bigint, outcome: Parameters<Waiting>[0]): void {
  const list = state.waiting.get(id);
  state.waiting.delete(id);
  for (const resume of list ?? []) resume(outcome);
}

export function checkpoint(
  state: LeaseTickerState,
  leases: readonly LeaseCheckpoint[],
  done: (outcome: ProposalResult) => void,
): void {
  const { serving, system } = state;
  if (serving === null) return;
  const operation = { type: 'lease.checkpoint', leases } as const;
  post(system, 'requests', { type: 'propose', proposals: [{ operation, term: serving, done }] });
}
