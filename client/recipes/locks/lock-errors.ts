/** The errors for a lock that is held by someone else, and for a lock that was lost before its release. */
import { isError, QuorateError } from '../../../common/api/errors.js';
import { brandClass } from '../../../common/base/copies.js';
import { withStall } from '../../connection/stalls.js';
import type { EventCause } from '../../watch-types.js';

/**
 * Another contender holds the lock or leads the election, and the call was asked not to wait. The `code` is
 * `DeadlineExceeded` after `timeoutMs: 0`, and `Unknown` after `tryLock`, as in etcd.
 */
export class LockHeldError extends QuorateError {
  static {
    brandClass(this, 'LockHeldError');
  }
}

/** Another process may have held the lock before the work under it had ended. Its `code` is `Aborted`. */
export class LockLostError extends QuorateError {
  static {
    brandClass(this, 'LockLostError');
  }

  constructor(
    /** The holder's key: the lock's name, a slash, and its lease. */
    readonly key: string,
    why: string,
    cause?: unknown,
  ) {
    super('Aborted', `quorate: the lock ${key} is lost: ${why}`, false, cause === undefined ? undefined : { cause });
  }
}

/** The reason in a `LockLostError` when the lock's key was deleted. */
export function whyDeleted(cause: EventCause | undefined): string {
  if (cause === 'lease revoked') return 'its key was deleted, because its lease was revoked';
  return cause === 'lease expired' ? 'its key was deleted, because its lease expired' : 'its key was deleted';
}

/** The reason in a `LockLostError` when the lock's session has ended. */
export function whySessionEnded(reason: Error | undefined): string {
  const ended = 'its session has ended';
  if (reason instanceof QuorateError && (reason.code === 'PermissionDenied' || reason.code === 'Unauthenticated')) {
    return `${ended}; the renewal of its lease was denied: ${reason.message}`;
  }
  // The keep-alive loop sets a cause if the lease may have expired. Without a cause, the lease was revoked.
  if (isError(reason, 'LeaseNotFound') && reason?.cause === undefined) return `${ended}; its lease was revoked`;
  return withStall(ended, reason?.cause);
}
