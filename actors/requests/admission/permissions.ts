/** The part of admission at the leader that concerns users: fresh rights, tokens, and new passwords. */
import { defaultRange } from '../../../common/api/default-requests.js';
import { type ErrorName, errorOf, type QuorateError } from '../../../common/api/errors.js';
import type { Route } from '../../../common/operations/operation.js';
import { indexOf, MEMBER } from '../../../common/api/principal.js';
import { mayWriteLeases } from '../../../common/auth/key-rules.js';
import { deny } from '../../../common/auth/rights.js';
import { NUL } from '../../../common/base/bytes.js';
import type { Answer, PendingRequest } from '../../../transport/ports/client-api.js';
import { type WithPassword, withHash } from './new-passwords.js';
import { withoutPeerKey } from '../../shared/services/tokens.js';
import { postIfOpen } from '../../shared/messages/dispatch.js';
import { addRead } from '../reads/reads.js';
import { raftNow } from '../../shared/views/raft.js';
import type { RequestsState } from '../state.js';
import { hasTokenEnded } from '../../../machines/guard.js';

function rightsIndex({ memberState, servingFrom, system }: RequestsState, { principal }: PendingRequest): number {
  if (memberState.serving !== null) return Math.max(indexOf(principal), servingFrom);
  return Math.max(indexOf(principal), raftNow(system)?.context.hardState.commitIndex ?? 0);
}

export const hasCurrentRights = (state: RequestsState, pending: PendingRequest): boolean =>
  state.reads.applied >= rightsIndex(state, pending);

/**
 * [safety] A new leader may not have applied a change of rights that its predecessor has acknowledged. An anonymous
 * write need not wait, because nothing is decided about it before it is applied.
 */
export const needsCurrentRights = (state: RequestsState, pending: PendingRequest, route: Route): boolean =>
  (route !== 'propose' || pending.principal.type !== 'anonymous') && !hasCurrentRights(state, pending);

const admitAgain = ({ system }: RequestsState, pending: PendingRequest): void =>
  postIfOpen(system, 'requests', { type: 'received', requests: [pending] });

export function admitWhenApplied(state: RequestsState, pending: PendingRequest, now_ms: number): void {
  const answer = (read: Answer): void => (read.ok ? admitAgain(state, pending) : pending.answer(read));
  const request = { op: 'kv.range', body: defaultRange(NUL) } as const;
  const wait = { ...pending, principal: MEMBER, id: null, after_index: rightsIndex(state, pending), request, answer };
  addRead(state.reads, wait, 'local', now_ms, { last: null });
}

/** Checks that must run on arrival, because applying a command cannot depend on a clock, a flag or local state. */
export function errorOnArrival(
  { ports, reads }: RequestsState,
  { principal, request }: PendingRequest,
): QuorateError | null {
  const { auth } = ports.kv;
  if (auth.enabled && (principal.type === 'token' || hasTokenEnded(auth, principal)))
    return errorOf('InvalidAuthToken');
  return request.op === 'auth.enable' && !reads.of.services.tokens.canSign ? withoutPeerKey() : null;
}

/** [safety] A pending renewal or revocation keeps a lease from expiring, so rights are checked before it begins. */
export function leaseDenial({ ports }: RequestsState, { principal, request }: PendingRequest): ErrorName | null {
  if (request.op !== 'lease.keepalive' && request.op !== 'lease.revoke') return null;
  if (hasTokenEnded(ports.kv.auth, principal)) return 'InvalidAuthToken';
  const ids = request.op === 'lease.revoke' ? [request.body.id] : request.body.ids;
  return deny(ports.kv, principal, mayWriteLeases, { ids });
}

/** Hashes the request's password, and then submits the request for admission again. */
export function admitWithHash(state: RequestsState, pending: PendingRequest, given: WithPassword): void {
  withHash(state.ports.secrets, given).then(
    (request) => admitAgain(state, { ...pending, request }),
    (error: unknown) => state.reads.of.failures.fail(pending, error),
  );
}
