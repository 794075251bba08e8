/** Turns an exception in handling one request into that request's error. */
import { QuorateError } from '../../common/api/errors.js';
import type { ClientApiHandlers } from '../ports/client-api.js';

const SHOWN_MAX = 200;

/** An unforeseen error is also reported to the node. Nothing is known then of what the request has done. */
export function failure(handlers: Pick<ClientApiHandlers, 'failed'>, error: unknown): QuorateError {
  if (error instanceof QuorateError) return error;
  handlers.failed?.(error);
  return new QuorateError('Internal', `quorate: the request failed: ${String(error).slice(0, SHOWN_MAX)}`, true);
}
