/** The errors of a lock that another holds, and of one that ended before its holder released it. */
import { QuorateError } from '../../../common/api/errors.js';
import { brandClass } from '../../../common/base/copies.js';

/**
 * Another holds the lock or leads the election, and the call was not to wait. Its `code` is `DeadlineExceeded` after
 * `timeoutMs: 0`, and `Unknown` after `tryLock`, as in etcd.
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
