/** The errors of typed values and views. */
import { QuorateError } from '../../common/api/errors.js';
import { brandClass } from '../../common/base/copies.js';
import { withJson } from '../convert/to-json.js';
import type { SchemaIssue } from './schema.js';

/** Why a value cannot be used. */
export interface Problem {
  readonly reason: string;
  readonly issues?: readonly SchemaIssue[];
  readonly cause?: unknown;
}

/**
 * A stored value cannot be read as asked, or a value given to `put` was refused. Its `code` is `InvalidArgument`. The
 * message names the key and the reason. It does not quote the value, which may be secret, unless a validator does.
 */
export class InvalidValueError extends QuorateError {
  static {
    brandClass(this, 'InvalidValueError');
    // A schema's issues may quote a bigint.
    withJson(this.prototype);
  }

  /** The message without the key. */
  readonly reason: string;
  /** What the schema objects to; empty if the value did not get that far. */
  readonly issues: readonly SchemaIssue[];

  constructor(
    readonly key: string,
    /** The stored value's mod revision; 0 for a value that was not stored. */
    readonly revision: number,
    { reason, issues = [], cause }: Problem,
  ) {
    const what = revision === 0 ? 'was not stored' : `at revision ${revision} is not usable`;
    const message = `quorate: the value of ${JSON.stringify(key)} ${what}: ${reason}`;
    super('InvalidArgument', message, false, cause === undefined ? undefined : { cause });
    this.reason = reason;
    this.issues = issues;
  }
}

/** The keys below a view's prefix exceed its `maxKeys` or `maxBytes`. Its `code` is `ResourceExhausted`. */
export class ViewTooLargeError extends QuorateError {
  static {
    brandClass(this, 'ViewTooLargeError');
  }

  constructor(
    prefix: string,
    /** The bound that was exceeded. */
    readonly option: 'maxKeys' | 'maxBytes',
    bound: number,
    found: number,
  ) {
    const size = option === 'maxKeys' ? `${found} keys` : `at least ${found} bytes`;
    const advice = `${option} is ${bound}: raise it, or view a longer prefix`;
    super('ResourceExhausted', `quorate: the view of ${JSON.stringify(prefix)} would hold ${size}, and ${advice}`);
  }
}
