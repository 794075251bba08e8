/**
 * The members actor. At the leader it changes the membership. At every member it answers nodes that ask whether they
 * belong to the cluster, and ends this node once it is removed.
 */
import type { AnyActorRef } from 'xstate';
import { hex16 } from '../../common/base/bytes.js';
import { unreachable } from '../../common/base/invariant.js';
import {
  findMember,
  type JoinRequest,
  type MembershipMessage,
  membersOf,
  removedIds,
} from '../../common/api/members.js';
import type { Configuration, Member } from '../../common/raft-types.js';
import type { changeMachine } from '../../machines/members/change.machine.js';
import { memberForDirectory } from '../../machines/members/joins.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { applyChange } from '../../machines/raft/membership.js';
import { raftNow, committedConfiguration } from '../shared/views/raft.js';
import { CHANGE_PROPOSAL, post, type System } from '../shared/messages/dispatch.js';
import { createLogThrottle } from '../shared/logging/log-throttle.js';
import type { MembersMessage } from '../shared/messages/members.js';
import type { MembersView } from '../shared/views/members.js';
import { withView } from '../shared/views/with-view.js';
import { NameGuard } from './name-conflicts.js';
import { advanceMembers, noteProgress, publishProgress } from './catch-up.js';
import {
  abandonChanges,
  driveChanges,
  enqueue,
  enqueueCommand,
  expireCallers,
  sendToChange,
  succeed,
} from './changes.js';
import { joinRequest } from '../shared/messages/join-request.js';
import { stateOf } from '../shared/responses/member-list.js';
import { type MembersInput, type MembersState } from './state.js';
import { offerSummary } from '../shared/views/summaries.js';
import type { BriefSummary } from '../../common/api/actor-summaries.js';

/** Progress reports and other repeated messages are sent once in this many ticks. */
const REPEAT_TICKS = 6;

export const membersActor = (machine: typeof changeMachine) =>
  withView({
    open: (input: MembersInput, system, self) => open(input, system, self, machine),
    view: (state): MembersView => ({ isRemoved: (member) => state.removed.has(member), catchUp: () => state.catchUp }),
    start: (state) => offerSummary(state.system, 'members', () => summaryOf(state)),
    handle,
  });

const summaryOf = ({ current, jobs, committed, removed }: MembersState): BriefSummary => ({
  state: current === null ? 'idle' : 'changing',
  queued: jobs.length,
  facts: { voters: committed?.voters.length ?? 0, learners: committed?.learners.length ?? 0, removed: removed.size },
});

function open(input: MembersInput, system: System, self: AnyActorRef, machine: typeof changeMachine): MembersState {
  const { clock, logger } = input.ports;
  const state: MembersState = {
    ...input,
    system,
    actor: self,
    machine: machine.provide({
      actions: {
        propose: (_, proposal) => {
          if (proposal === null || state.serving === null) return;
          post(system, 'raft', { type: 'proposeConfChange', id: CHANGE_PROPOSAL, term: state.serving, ...proposal });
        },
        handOver: () => post(system, 'raft', { type: 'transferLeadership', target: null }),
      },
    }),
    nameGuard: new NameGuard(input.ports, input.settings.election_ticks, input.cluster),
    warnings: createLogThrottle(clock, (line) => logger.warn(...line), { quiet_ms: 60_000, kinds_max: 64 }),
    progressLog: createLogThrottle(clock, (fields) => logger.info('catching up', fields), {
      quiet_ms: 2_000,
      kinds_max: 64,
    }),
    serving: null,
    jobs: [],
    current: null,
    leaving: [],
    committed: null,
    removed: new Set(),
    catchUp: new Map(),
    ticks: 0,
    leaderless_ticks: 0,
    keyRefusalDue: false,
  };
  return state;
}

function handle(state: MembersState, message: MembersMessage): void {
  switch (message.type) {
    case 'command':
      return enqueueCommand(state, message.pending);
    case 'received':
      return receiveMessage(state, message.from, message.message);
    case 'routeUp':
      return state.nameGuard.claim();
    case 'wrongKey':
      state.keyRefusalDue = true;
      return;
    case 'startServing':
      state.serving = message.term;
      return;
    case 'stopServing':
      state.serving = null;
      return abandonChanges(state);
    case 'confirmAppended':
      return sendToChange(state, { type: 'appended', index: message.first });
    case 'rejectProposals':
      return sendToChange(state, { type: 'interrupted' });
    case 'xstate.done.actor.change':
      // sendToChange has seen it end, in the step that ended it.
      return;
    case 'xstate.error.actor.change':
      throw message.error;
    case 'tick':
      return tick(state, message.now_ms);
    default:
      return unreachable(message);
  }
}

function tick(state: MembersState, now_ms: number): void {
  const raft = raftNow(state.system)?.context;
  if (raft === undefined) return;
  const committed = committedConfiguration(raft);
  if (committed !== null && committed !== state.committed) noteCommitted(state, committed);
  state.nameGuard.tick(raft);
  expireCallers(state, now_ms);
  requestWhileLeaderless(state, raft);
  state.ticks++;
  if (state.ticks % REPEAT_TICKS === 0) sendRepeated(state, raft);
  if (state.serving === null) return;
  advanceMembers(state, raft);
  driveChanges(state, raft);
}

/** [safety] No leader contacts a removed member, so one that missed its removal has to ask. */
function requestWhileLeaderless(state: MembersState, raft: RaftContext): void {
  if (raft.leader !== null) {
    state.leaderless_ticks = 0;
    return;
  }
  state.leaderless_ticks++;
  if (state.leaderless_ticks % state.settings.election_ticks === 0) {
    state.ports.peers.sendMembership(joinRequest(state.settings, state.cluster));
  }
}

function sendRepeated(state: MembersState, raft: RaftContext): void {
  const { cluster } = state;
  const { peers } = state.ports;
  if (state.keyRefusalDue) peers.sendMembership({ type: 'key.refused', cluster });
  state.keyRefusalDue = false;
  if (state.leaving.length > 0)
    peers.sendMembership({ type: 'leave.requested', cluster, term: raft.hardState.currentTerm });
  if (state.serving !== null) publishProgress(state, raft);
}

function noteCommitted(state: MembersState, committed: Configuration): void {
  const { committed: before, ports, cluster } = state;
  state.committed = committed;
  state.removed = new Set(removedIds(committed, ports.log.firstMembers));
  state.catchUp = new Map([...state.catchUp].filter(([id]) => !state.removed.has(id)));
  if (state.removed.has(state.self.member.id)) return retire(state);
  if (before === null || before.voters.length === 0) return;
  const log = ({ id, name }: Member, now: string): void =>
    ports.logger.info('membership changed', { member: name, id: hex16(id), state: now });
  for (const member of membersOf(before)) {
    if (!state.removed.has(member.id)) continue;
    log(member, 'removed');
    ports.peers.sendMembership({ type: 'member.removed', cluster, to: member.id });
  }
  for (const member of membersOf(committed)) {
    const earlier = findMember(before, member.id);
    const now = stateOf(committed, member);
    if (earlier === undefined || stateOf(before, earlier) !== now) log(member, now);
  }
}

function receiveMessage(state: MembersState, from: Member, message: MembershipMessage): void {
  if (message.type === 'join.requested') return answerJoin(state, from, message);
  if (message.type === 'name.claimed') return state.nameGuard.receive(from, message);
  const isOwn = 'to' in message && message.to === state.self.member.id;
  if (message.cluster !== state.cluster) {
    if (isOwn && message.type === 'join.refused') state.warnings.note('foreign cluster', [message.reason]);
  } else if (message.type === 'member.removed' && isOwn) retire(state);
  else if (message.type === 'learner.progressed') noteProgress(state, message.id, message.progress);
  else if (message.type === 'leave.requested' && message.term === state.serving && !state.removed.has(from.id)) {
    const request = { op: 'cluster.remove', body: { id: from.id, name: '' } } as const;
    const intent = { type: 'command', request, key: null, fresh: from.id } as const;
    enqueue(state, { key: `leave ${from.id}`, intent, callers: [] });
  }
}

function answerJoin(state: MembersState, node: Member, request: JoinRequest): void {
  const { cluster, committed } = state;
  const { peers } = state.ports;
  const to = node.id;
  if (request.cluster !== null && request.cluster !== cluster) {
    const reason =
      `${node.name}'s data directory belongs to cluster ${hex16(request.cluster)}, but ${state.self.member.name} ` +
      `is in cluster ${hex16(cluster)} of the same name: only an empty directory can join another cluster`;
    state.warnings.note(`foreign ${to}`, [reason]);
    return peers.sendMembership({ type: 'join.refused', cluster, to, reason, final: false });
  }
  if (state.removed.has(to)) return peers.sendMembership({ type: 'member.removed', cluster, to });
  // A node with data was in a committed configuration. It is not removed, so a leader will contact it.
  if (request.cluster !== null || committed === null) return;
  const member = memberForDirectory(committed, node);
  const { lineage } = state.ports.identity;
  if (member !== undefined) peers.sendMembership({ type: 'join.accepted', cluster, to, id: member.id, lineage });
  else enqueue(state, { key: `join ${to}`, intent: { type: 'join', node, request }, callers: [] });
}

function retire(state: MembersState): void {
  const { committed, leaving } = state;
  const { id } = state.self.member;
  state.leaving = [];
  if (committed !== null)
    succeed(state, leaving, applyChange(committed, { type: 'remove', member: id }) ?? committed, id);
  post(state.system, 'node', { type: 'removed' });
}
