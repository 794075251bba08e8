/**
 * Releases a lock or a leadership if its answer is not delivered. Only the answer names the lease that the member
 * granted, so no client could release the lock, and it would block other contenders until the lease expires.
 */
import { limits } from '../../common/limits.js';
import type { Answer, PendingRequest } from '../ports/client-api.js';
import { openSession, provesGone, type Sessions } from './sessions.js';
import type { RequestHandlerOptions, RequestMessage, SessionMessage } from './types.js';

type Caller = Pick<PendingRequest, 'request' | 'principal' | 'origin'>;

/** The lease that was granted for a caller who named none; null for any other answer. */
function grantedLease({ request }: Caller, answer: Answer): bigint | null {
  if (request.op !== 'lock.lock' && request.op !== 'election.campaign') return null;
  if (request.body.lease !== 0n || !('result' in answer)) return null;
  const { op, body } = answer.result;
  if (op === 'lock.lock') return body.lease;
  return op === 'election.campaign' ? body.leader.lease : null;
}

/** Wraps `message`, so that an undelivered answer revokes its lease. Null if the member granted no lease. */
export function releasingUnclaimed(
  options: RequestHandlerOptions,
  sessions: Sessions,
  message: RequestMessage,
  caller: Caller,
  answer: Answer,
): RequestMessage | null {
  const id = grantedLease(caller, answer);
  if (id === null) return null;
  const { clock, handlers } = options;
  const { principal, origin } = caller;
  const timeout_ms = limits.request_timeout_ms;
  const session = openSession(options, sessions, message);
  const timer = clock.setTimeout(() => session.end(), timeout_ms);
  const end = (): void => {
    clock.clearTimeout(timer);
    session.end();
  };
  const release = (): void => {
    if (!session.isOpen) return;
    end();
    const request = { op: 'lease.revoke', body: { id } } as const;
    // If this fails, the lease expires by itself.
    handlers.received([
      { request, principal, origin, id: null, timeout_ms, term: message.term, answer: () => undefined },
    ]);
  };
  const gone = (notice?: SessionMessage): void => {
    if (notice !== undefined && provesGone(notice)) return release();
    // [safety] The caller may hold the lock, unless it is certainly gone. So its lease is left to expire.
    end();
  };
  // [safety] A client that acknowledges the answer has the lock, even if it later declines a duplicate.
  session.begin({ receive: end, gone });
  return {
    ...message,
    reply: (body, headers, other) => {
      const isSent = message.reply(body, headers, other ?? session.name);
      if (!isSent) clock.soon(release);
      return isSent;
    },
  };
}
