/** The leader's queue of membership changes: runs the change chart for one at a time, and answers its callers. */
import { createActor } from 'xstate';
import { toHex } from '../../common/base/bytes.js';
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import { type Configuration, type MemberId, memberId } from '../../common/raft-types.js';
import { type ChangeEvent, type ChangeResult, resultOf } from '../../machines/members/change.machine.js';
import { isNameTaken } from '../../machines/members/joins.js';
import type { MemberOperation } from '../../machines/members/types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import type { PendingRequest, Result } from '../../transport/ports/client-api.js';
import { raftNow } from '../shared/views/raft.js';
import { countFailedPromotion } from '../shared/services/metric-counters.js';
import { headerOf } from '../shared/responses/header.js';
import { listMembers } from '../shared/responses/member-list.js';
import { reportsNow } from '../shared/views/peers.js';
import { type Caller, type Job, type MembersState, viewSince } from './state.js';

/** Bounds both the jobs in the queue and the callers of one job. */
const WAITING_MAX = 64;
/** A change waits this many heartbeats for the answers it needs. */
const WAIT_HEARTBEATS = 10;

export function enqueueCommand(state: MembersState, pending: PendingRequest<MemberOperation>): void {
  const { clock, random, vitals } = state.ports;
  const { id, request, timeout_ms } = pending;
  const key = id === null ? null : `${toHex(id.client)}-${id.number}`;
  const fresh = memberId(BigInt(`0x${toHex(random.bytes(8))}`) || 1n);
  const answer: PendingRequest['answer'] = (given) => {
    if (!given.ok && request.op === 'cluster.promote') countFailedPromotion(vitals.counts, given.error);
    pending.answer(given);
  };
  const callers = [{ pending: { ...pending, answer }, deadline_ms: clock.now_ms() + timeout_ms }];
  enqueue(state, { key, intent: { type: 'command', request, key, fresh }, callers });
}

export function enqueue(state: MembersState, job: Job): void {
  if (state.serving === null) return fail(job.callers, errorOf('NotLeader'));
  const same = state.jobs.find(({ key }) => key !== null && key === job.key);
  if ((same?.callers ?? state.jobs).length >= WAITING_MAX) fail(job.callers, errorOf('RequestTooManyRequests'));
  else if (same === undefined) state.jobs.push(job);
  else same.callers = [...same.callers, ...job.callers];
}

/** Called at every tick of a serving leader. */
export function driveChanges(state: MembersState, raft: RaftContext): void {
  if (state.current !== null) {
    sendToChange(state, { type: 'observed', view: viewSince(state, raft, state.current.since) });
  }
  const [job] = state.jobs;
  if (state.current !== null || job === undefined) return;
  const input = { intent: job.intent, wait_ticks: WAIT_HEARTBEATS * state.settings.heartbeat_ticks };
  const change = createActor(state.machine, { id: 'change', parent: state.actor, input });
  state.current = { change: change.start(), since: { round: raft.round, commit: raft.hardState.commitIndex } };
}

export function sendToChange(state: MembersState, event: ChangeEvent): void {
  const [job] = state.jobs;
  if (state.current === null || job === undefined) return;
  state.current.change.send(event);
  const { status, value, context } = state.current.change.getSnapshot();
  if (status !== 'done') return;
  state.current = null;
  state.jobs.shift();
  // A caller with a request id retries at the next leader. For any other, this member passes the request on.
  if (value === 'handedOver' && job.key === null) state.leaving = [...state.leaving, ...job.callers];
  else finish(state, job, resultOf(value, context), value === 'refused');
}

export function abandonChanges(state: MembersState): void {
  sendToChange(state, { type: 'interrupted' });
  for (const { callers } of state.jobs.splice(0)) fail(callers, errorOf('NotLeader'));
}

/** Times callers out. A command that has not begun is dropped with its last caller. */
export function expireCallers(state: MembersState, now_ms: number): void {
  const stillWaits = (caller: Caller): boolean => {
    if (caller.deadline_ms <= now_ms) fail([caller], errorOf('Timeout', true));
    return caller.deadline_ms > now_ms;
  };
  state.leaving = state.leaving.filter(stillWaits);
  state.jobs = state.jobs.filter((job, position) => {
    if (job.callers.length === 0) return true;
    job.callers = job.callers.filter(stillWaits);
    return job.callers.length > 0 || (position === 0 && state.current !== null);
  });
}

function finish(state: MembersState, { intent, callers }: Job, result: ChangeResult, isRefusal: boolean): void {
  const { cluster, committed, ports, warnings } = state;
  if (result.type === 'done') {
    if (committed !== null) succeed(state, callers, committed, result.member);
    if (intent.type !== 'join') return;
    return ports.peers.sendMembership({
      type: 'join.accepted',
      cluster,
      to: intent.node.id,
      id: result.member,
      lineage: state.ports.identity.lineage,
    });
  }
  fail(callers, result.error);
  if (!isRefusal || intent.type === 'advance') return;
  const reason = result.error.message;
  if (intent.type === 'command') return warnings.note(reason, [`${intent.request.op} rejected: ${reason}`]);
  const fields = isNameTaken(reason) ? ({ code: 'name-claimed', member: intent.node.name } as const) : {};
  warnings.note(reason, [`${intent.node.name} may not join: ${reason}`, fields]);
  const final = result.final ?? false;
  ports.peers.sendMembership({ type: 'join.refused', cluster, to: intent.node.id, reason, final });
}

export function succeed(state: MembersState, callers: readonly Caller[], now: Configuration, subject: MemberId): void {
  const hardState = raftNow(state.system)?.context.hardState;
  if (hardState === undefined) return fail(callers, errorOf('Stopped', true));
  const { kv } = state.ports;
  const { currentTerm, commitIndex } = hardState;
  const header = headerOf(state.cluster, state.self.member.id, kv.status.revision, currentTerm, commitIndex, kv);
  const gossip = { reports: reportsNow(state.system), catchUp: state.catchUp };
  const members = listMembers(state.settings.cluster_name, now, gossip);
  const member = members.find(({ id }) => id === subject);
  for (const { pending } of callers) {
    const { op } = pending.request;
    const answer = (result: Result): void => pending.answer({ ok: true, header, result });
    if (op !== 'cluster.add' && op !== 'cluster.replace') answer({ op, body: { members } });
    else if (member !== undefined) answer({ op, body: { member, members } });
    // A retry, and the member that it added has been removed since.
    else pending.answer({ ok: true, header, truncated: true });
  }
}

function fail(callers: readonly Caller[], error: QuorateError): void {
  for (const { pending } of callers) pending.answer({ ok: false, error });
}
