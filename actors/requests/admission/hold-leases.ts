/** Holds back the expiry of leases while a request about them is under way. */
import { type ErrorName, errors } from '../../../common/api/errors.js';
import { onFinished, type PendingRequest } from '../../../transport/ports/client-api.js';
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
 * Keeps the lease ticker from proposing anything for the leases of a renewal or a revocation, until that has ended.
 *
 * [safety] An expiry or a checkpoint names only the id. Logged behind a revocation, it could meet a lease that was
 * granted under the same id in between.
 */
export function holdLeases(system: System, pending: PendingRequest): void {
  const { op, body } = pending.request;
  if (op !== 'lease.keepalive' && op !== 'lease.revoke') return;
  const ids = op === 'lease.revoke' ? [body.id] : body.ids;
  post(system, 'leaseTicker', { type: 'awaited', ids, origin: op === 'lease.keepalive' ? pending.origin : undefined });
  onFinished(pending, (answer) => {
    const mayBeLogged = !answer.ok && answer.error.maybe_applied;
    postIfOpen(system, 'leaseTicker', { type: 'answered', ids, mayBeLogged });
  });
}
