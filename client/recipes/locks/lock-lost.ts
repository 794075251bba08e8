/** The error of a lock that ended before its holder released it. */
import { QuorateError } from '../../../common/api/errors.js';
import { brandClass } from '../../../common/base/copies.js';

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
