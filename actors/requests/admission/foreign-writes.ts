/**
 * Refuses a write whose client has seen a log index beyond this log's end. It was first sent to a cluster that this one
 * replaces, and a restored state may contain its effect without a record of its id.
 */
import { errorOf } from '../../../common/api/errors.js';
import { defaultRange } from '../../../common/api/default-requests.js';
import { lastIndex } from '../../../machines/raft/unstable-log.js';
import { MEMBER } from '../../../common/api/principal.js';
import type { Answer, PendingRequest } from '../../../transport/ports/client-api.js';
import { raftNow } from '../../shared/views/raft.js';
import { addRead } from '../reads/reads.js';
import type { RequestsState } from '../state.js';

export function isBeyondLog({ ports, system }: RequestsState, { id }: PendingRequest): boolean {
  if (id === null || id.since <= ports.log.last) return false;
  // Followers may have applied entries that the leader is still writing.
  const raft = raftNow(system)?.context;
  return raft === undefined || id.since > lastIndex(raft);
}

/** [safety] A deposed leader's log is short too, so the refusal is final only after a linearizable read. */
export function refuseBeyondLog(state: RequestsState, pending: PendingRequest, now_ms: number): void {
  const term = state.memberState.serving;
  const answer = (read: Answer): void => {
    // If this member was the leader throughout, its log had every committed entry when the request arrived.
    const isExpired = read.ok && term !== null && state.memberState.serving === term;
    pending.answer({ ok: false, error: errorOf(isExpired ? 'RequestExpired' : 'NotLeader') });
  };
  const request = { op: 'kv.range', body: defaultRange(Uint8Array.of(0)) } as const;
  addRead(state.reads, { ...pending, principal: MEMBER, id: null, request, answer }, 'readIndex', now_ms, {
    last: null,
  });
}
