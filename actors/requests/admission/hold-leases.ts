/** Holds back the expiry of leases while a request about them is under way. */
import { type ErrorName, errors } from '../../../common/api/errors.js';
import type { Answer, PendingRequest } from '../../../transport/ports/client-api.js';
import { post, postIfOpen, type System } from '../../shared/messages/dispatch.js';

/** Lets the lease ticker log the true cause, if the leases of this renewal or revocation expire. */
export function reportDenial(system: System, { request, principal }: PendingRequest, error: ErrorName): void {
  const { op, body } = request;
  if (op !== 'lease.keepalive' && op !== 'lease.revoke') return;
  const why = `its ${op === 'lease.revoke' ? 'revocation' : 'renewal'} was denied: ${errors[error].message}`;
  const denial = { why, user: principal.type === 'user' ? principal.name : undefined };
  post(system, 'leaseTicker', { type: 'denied', ids: op === 'lease.revoke' ? [body.id] : body.ids, denial });
}

/**
 * Wraps a renewal or a revocation, so that the lease ticker proposes nothing for its leases until it is settled. Other
 * requests pass unchanged.
 *
 * [safety] An expiry or a checkpoint names only the id. Logged behind a revocation, it could meet a lease that was
 * granted under the same id in between.
 */
export function holdLeases(system: System, pending: PendingRequest): PendingRequest {
  const { op, body } = pending.request;
  if (op !== 'lease.keepalive' && op !== 'lease.revoke') return pending;
  const ids = op === 'lease.revoke' ? [body.id] : body.ids;
  post(system, 'leaseTicker', { type: 'awaited', ids, origin: op === 'lease.keepalive' ? pending.origin : undefined });
  let isHeld = true;
  const answer = (given: Answer): void => {
    const mayBeLogged = !given.ok && given.error.maybe_applied;
    if (isHeld) postIfOpen(system, 'leaseTicker', { type: 'answered', ids, mayBeLogged });
    isHeld = false;
    pending.answer(given);
  };
  return { ...pending, answer };
}
