/** Converts applied entries and Raft's rejections to responses. */
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import { invariant } from '../../common/base/invariant.js';
import type { ClusterId, MemberId, RejectionReason } from '../../common/raft-types.js';
import type { AppliedEntry, KvStore } from '../../store/ports.js';
import type { Answer, Operation, Result } from '../../transport/ports/client-api.js';
import { headerOf } from '../shared/responses/header.js';

/** `op` is the operation that proposed the entry. */
export function toAnswer(
  cluster: ClusterId,
  member: MemberId,
  op: Operation,
  entry: AppliedEntry,
  kv: Pick<KvStore, 'timelineOf'>,
): Answer {
  const { result, term, index } = entry;
  invariant(result !== null, 'a command has a result', { index });
  if (result.type === 'error') return { ok: false, error: errorOf(result.error) };
  if (result.type === 'truncated') {
    return { ok: true, header: headerOf(cluster, member, result.revision, term, index, kv), truncated: true };
  }
  const { body } = result;
  const header = headerOf(cluster, member, body.revision, term, index, kv);
  return { ok: true, header, result: { op, body } as Result };
}

/** The error for a proposal that Raft rejected. It had no effect, so it can be retried later or at another member. */
export function errorOfRejection(reason: RejectionReason): QuorateError {
  switch (reason) {
    case 'notLeader':
    case 'staleTerm':
    case 'transferringLeadership':
      return errorOf('NotLeader');
    case 'tooManyUncommitted':
      return errorOf('RequestTooManyRequests');
    case 'changeInProgress':
      return errorOf('Unhealthy');
  }
}
