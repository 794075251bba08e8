/**
 * Fails calls early when the cluster has lost its leader. Calls are retried through an election or a restart, but not
 * once a member reports that there has been no leader for longer than an election takes.
 */
import { errorOf } from '../../common/api/errors.js';
import type { StatusResult } from '../../common/operations/status.js';
import { leaderlessSubject } from '../../transport/subjects.js';
import { decodeAnswer, encodeRequest, headerNames } from '../../transport/wire/codec.js';
import type { Call, SendQueue } from './call.js';
import { awaitsOutcome, outcomeError } from './retry-policy.js';
import { type ConnectionState, fail, roundTripTimeout } from './state.js';

const REQUEST_TIMEOUT_MS = 500;
/** Pause after an unanswered check, which means an ordinary election, or that no member is running. */
const RETRY_MS = 200;

/**
 * The status of a member that has had no leader for longer than an election takes. Null or rejects if there is none.
 */
export async function requestLeaderlessStatus(state: ConnectionState): Promise<StatusResult | null> {
  const body = encodeRequest({ op: 'maintenance.status', body: {} }, 'msgpack');
  const headers = new Map<string, string>();
  if (state.clusterHeader !== '') headers.set(headerNames.clusterId, state.clusterHeader);
  const timeout_ms = REQUEST_TIMEOUT_MS + roundTripTimeout(state);
  const answer = await state.link.request(leaderlessSubject(state.cluster), body, headers, timeout_ms);
  const status = decodeAnswer('maintenance.status', answer.body);
  if (!status.ok || 'truncated' in status || status.result.op !== 'maintenance.status') return null;
  return status.result.body;
}

/** Returns a check to run periodically while calls are open. */
export function leaderLossCheck(state: ConnectionState): (now_ms: number) => void {
  let next_check_ms = 0;

  const check = async (): Promise<void> => {
    const status = await requestLeaderlessStatus(state);
    if (status === null) return;
    // This member can still serve requests that need no leader.
    if (state.members.names.length === 0) state.members.names = [status.name];
    for (const queue of state.queues.values()) if (waitsForLeader(queue)) endAll(state, queue);
    next_check_ms = 0;
  };

  return (now_ms) => {
    if (next_check_ms > now_ms || ![...state.queues.values()].some(waitsForLeader)) return;
    next_check_ms = Infinity;
    const again = (): void => {
      next_check_ms = Math.min(next_check_ms, state.clock.now_ms() + RETRY_MS);
    };
    // Without a responder, or without permission for the check, the calls keep waiting.
    check().then(again, again);
  };
}

const mayEnd = (call: Call): boolean => !call.settled && !awaitsOutcome(call);

/** Whether the queue's calls wait for a leader, and the NATS server says that there is none. */
const waitsForLeader = ({ destination, unserved, waiting }: SendQueue): boolean =>
  unserved &&
  waiting.some(mayEnd) &&
  (destination.type === 'leader' || (destination.type === 'single' && destination.member === undefined));

function endAll(state: ConnectionState, queue: SendQueue): void {
  for (const call of [...queue.waiting]) if (mayEnd(call)) fail(state, call, outcomeError(call, errorOf('NoLeader')));
}
