/** The error of a call that would have had to wait for a lock. */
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
