/** The state of the members actor, and the view of the cluster that it gives the policy. */
import type { Actor, AnyActorRef } from 'xstate';
import { type CatchUp, CONFIGURATION_FORMAT, removedIds } from '../../common/api/members.js';
import { type ClusterId, type Configuration, index, type MemberId, type Term } from '../../common/raft-types.js';
import type { changeMachine } from '../../machines/members/change.machine.js';
import type { Intent, MemberOperation, View } from '../../machines/members/types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import type { Progress } from '../../machines/raft/progress.js';
import { membersKnowing } from '../../machines/members/format-gate.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import type { Self } from '../../transport/ports/peers.js';
import type { System } from '../shared/messages/dispatch.js';
import { reportsNow } from '../shared/views/peers.js';
import { statusNow } from '../shared/views/status.js';
import type { LogThrottle } from '../shared/logging/log-throttle.js';
import { advertisedUrls } from '../shared/responses/member-list.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import type { NameGuard } from './name-conflicts.js';
import { isResponsive } from '../shared/views/raft.js';

export interface MembersInput {
  readonly ports: Pick<
    NodePorts,
    'kv' | 'log' | 'identity' | 'peers' | 'clientApi' | 'vitals' | 'random' | 'clock' | 'logger'
  >;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly cluster: ClusterId;
}

export interface Caller {
  readonly pending: PendingRequest<MemberOperation>;
  readonly deadline_ms: number;
}

export interface Job {
  /** Requests with the same key share a job. */
  readonly key: string | null;
  readonly intent: Intent;
  callers: readonly Caller[];
}

/** The leader's heartbeat round and commit index when a change began. */
export interface Since {
  readonly round: number;
  readonly commit: number;
}

export interface MembersState extends MembersInput {
  readonly system: System;
  /** The parent of each change. */
  readonly actor: AnyActorRef;
  readonly machine: typeof changeMachine;
  readonly nameGuard: NameGuard;
  readonly warnings: LogThrottle<Parameters<NodePorts['logger']['warn']>>;
  readonly progressLog: LogThrottle<Record<string, unknown>>;
  /** The term this member serves as leader, or null. */
  serving: Term | null;
  /** In order of arrival. `current` works on the first. */
  jobs: Job[];
  current: { readonly change: Actor<typeof changeMachine>; readonly since: Since } | null;
  /** Requests for this member's own removal, which it has passed on to its successor. */
  leaving: readonly Caller[];
  /** The latest configuration known to be committed; null before the first tick. */
  committed: Configuration | null;
  /** The members whose removal is committed. */
  removed: ReadonlySet<MemberId>;
  catchUp: ReadonlyMap<MemberId, CatchUp>;
  ticks: number;
  leaderless_ticks: number;
  /** A request to join had a bad signature, and is not answered yet. */
  keyRefusalDue: boolean;
}

/** [safety] Only the answer to a heartbeat sent after the request shows that a member is there now. */
export const viewSince = (state: MembersState, raft: RaftContext, since: Since): View =>
  viewOf(state, raft, ({ round }) => round > since.round, since.commit);

/** An estimate from recent answers, which only decides whether a change is worth starting. */
export const recentView = (state: MembersState, raft: RaftContext): View =>
  viewOf(state, raft, (progress) => isResponsive(raft, progress), 0.9 * raft.hardState.commitIndex);

function viewOf(state: MembersState, raft: RaftContext, hasAnswered: (of: Progress) => boolean, needed: number): View {
  const configuration = activeConfiguration(raft);
  const reports = reportsNow(state.system);
  const answering = [...raft.progress].filter(([, each]) => hasAnswered(each) && each.state !== 'snapshot');
  const withSelf = (others: typeof answering) => new Set([raft.self, ...others.map(([id]) => id)]);
  return {
    self: raft.self,
    cluster_name: state.settings.cluster_name,
    learners_max: state.settings.learners_max,
    configuration,
    base: raft.configurations.at(-1)?.index ?? index(0),
    commit: raft.hardState.commitIndex,
    removed: removedIds(configuration, state.ports.log.firstMembers),
    answered: withSelf(answering),
    caughtUp: withSelf(answering.filter(([, { matchIndex: match }]) => match >= needed)),
    advertised: advertisedUrls(reports),
    formatNeeded: statusNow(state.system)?.formatNeeded() ?? null,
    capable: membersKnowing(CONFIGURATION_FORMAT, reports, state.ports.peers),
  };
}
