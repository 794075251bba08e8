/** Errors as gRPC has them: the status number of each code, and etcd's text. */
import { QuorateError } from '../../common/api/errors.js';
import { isBug } from '../../common/base/invariant.js';
import { Status } from '../grpc/status.js';
import type { GrpcStatus } from '../grpc/types.js';

/** Converts anything that a method throws into the error for its caller. */
export const asQuorateError = (error: unknown): QuorateError =>
  error instanceof QuorateError
    ? error
    : new QuorateError('Internal', `quorate: ${error instanceof Error ? error.message : String(error)}`, false, {
        cause: error,
      });

/** Passes on the bug with which a call has failed, if any. Its client gets only the message. */
export function reportBug(error: unknown, onError: (bug: unknown) => void): void {
  const { code, cause } = asQuorateError(error);
  if (code === 'Internal' && isBug(cause)) onError(cause);
}

export function statusOf(error: unknown): GrpcStatus {
  const { code, message } = asQuorateError(error);
  return { code: Status[code], message };
}
