/** Decides whether a member admits a request, given the request's route and the member's role and quota. */
import { errorOf, type QuorateError } from '../common/api/errors.js';
import type { MemberId, Role, Term } from '../common/raft-types.js';
import type { Route } from '../common/operations/operation.js';
import { declarationOf, type Operation, type Request } from '../common/operations/registry.js';

/** The member's state when a request arrives. */
export interface AdmissionState {
  readonly role: Role;
  /** The member is on its way to becoming a voter, and its state may still be empty. */
  readonly joining: boolean;
  readonly leader: MemberId | null;
  /** The term this member serves as leader, or null. */
  readonly serving: Term | null;
  readonly draining: boolean;
  /** The members' states differ and the right one is unknown, so writes are rejected (B-80). */
  readonly corrupt: boolean;
}

/**
 * Null if the request may take `route`, else its error. `servedTerm` is the term of the leader endpoint that received
 * it, or null for an endpoint that every member has. No check here reads the replicated state, because a repeated
 * request must reach its recorded outcome.
 */
export function errorInState(
  state: AdmissionState,
  op: Operation,
  route: Route,
  servedTerm: Term | null,
): QuorateError | null {
  // Clients that knew a replaced member by this name retry this error at another member.
  if (state.joining && op !== 'maintenance.status') return errorOf('CatchingUp');
  if (route === 'local') return state.role === 'learner' && op === 'kv.txn' ? notForLearner() : null;
  if (state.role === 'learner') return notForLearner();
  if (route === 'readIndex') return state.leader === null ? errorOf('NoLeader') : null;
  if (state.leader === null && state.serving === null) return errorOf('NoLeader');
  // A new leader that does not serve yet accepts the transfer, and starts it once it does.
  if (route === 'transfer' && state.role === 'leader' && !state.draining) return null;
  // [safety] A request belongs to the term whose endpoint received it. Nothing was appended, so a retry is safe.
  if (state.serving === null || state.draining) return errorOf('NotLeader');
  if (servedTerm !== null && servedTerm !== state.serving) return errorOf('NotLeader');
  return route === 'propose' && state.corrupt ? errorOf('Corrupt') : null;
}

const notForLearner = (): QuorateError => errorOf('NotSupportedForLearner');

interface Quota {
  readonly db_size_in_use: number;
  readonly quota_bytes: number;
}

/** The write would exceed the quota (B-76). The leader decides this, and logs the refusal if the request has an id. */
export const overQuota = (quota: Quota, { op, body }: Request): boolean => {
  if (quota.quota_bytes <= 0) return false;
  const cost = declarationOf(op).quotaCost?.(body) ?? 0;
  return cost > 0 && quota.db_size_in_use + cost > quota.quota_bytes;
};
