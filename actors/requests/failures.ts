/** An exception while one request is checked, read or answered fails that request, and not the node. */
import { QuorateError } from '../../common/api/errors.js';
import { isWrite } from '../../common/operations/registry.js';
import { DamagedError, DiskError } from '../../store/errors.js';
import type { Answer, PendingRequest } from '../../transport/ports/client-api.js';
import type { LogThrottle } from '../shared/logging/log-throttle.js';
import type { AuthLog } from './auth-log.js';

export interface Failures {
  /** Answers with the error. [safety] A damaged store or a failing disk ends the node instead. */
  fail(pending: PendingRequest, error: unknown): void;
  /** Like `pending.answer`, but never throws. */
  answer(pending: PendingRequest, answer: Answer): void;
}

export function trackFailures(
  log: LogThrottle<unknown>,
  authLog: Pick<AuthLog, 'refused'>,
  endNode: (error: unknown) => void,
): Failures {
  const unexpected = ({ request: { op } }: PendingRequest, error: unknown, maybe_applied: boolean): QuorateError => {
    log.note(op, error);
    return new QuorateError('Internal', `quorate: the request failed: ${String(error)}`, maybe_applied);
  };
  const answer: Failures['answer'] = (pending, given) => {
    try {
      if (!given.ok) authLog.refused(pending, given.error);
      pending.answer(given);
    } catch (thrown) {
      const error = unexpected(pending, thrown, given.ok && isWrite(pending.request));
      if (given.ok) answer(pending, { ok: false, error });
    }
  };
  return {
    answer,
    fail(pending, error) {
      if (error instanceof DamagedError || error instanceof DiskError) return endNode(error);
      answer(pending, { ok: false, error: error instanceof QuorateError ? error : unexpected(pending, error, false) });
    },
  };
}
