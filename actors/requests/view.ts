/** The read-only view of the requests actor's state, which the other actors and the transports see. */
import { findMember } from '../../common/api/members.js';
import type { NodeStatus } from '../../transport/ports/own-node.js';
import { isFetchingState, raftNow } from '../shared/views/raft.js';
import type { SharedStatus } from '../shared/views/status.js';
import { nodeStatsOf } from './status/node-stats.js';
import { type Circumstances, explained } from './error-details.js';
import { formatNeeded } from './admission/log-format.js';
import { checkAdmitted } from './reads/reads.js';
import type { RequestsState } from './state.js';
import { writesWaiting } from './writes.js';

export function sharedStatusOf(state: RequestsState): SharedStatus {
  const { memberState, reads, writes, services } = state;
  return {
    isLearner: () => memberState.role === 'learner' && !memberState.joining,
    isRemoved: (member) => memberState.removed.has(member),
    isAwaited: (index) => writes.appended.get(index) !== undefined,
    // Auth cannot be enabled without a peer key.
    knowsRights: () => !services.tokens.canSign || (checkAdmitted(reads) && reads.applied >= state.committed),
    formatNeeded: () => formatNeeded(state),
    inspections: () => memberState.inspections,
    routing: () => routingOf(state),
    explain: (error, request) => explained(error, request, circumstancesOf(state)),
    stats: () => nodeStatsOf({ ...state, applied: reads.applied, proposals_pending: writesWaiting(writes) }),
  };
}

function routingOf({ cluster, system, memberState }: RequestsState): NodeStatus | null {
  const { role, joining, draining, raftStatus, serving, term } = memberState;
  const commit = raftNow(system)?.context.hardState.commitIndex;
  if (commit === undefined) return null;
  const isVoter = role !== 'learner' && role !== 'removed' && !joining && !draining;
  const isReady = isVoter && (raftStatus?.leader ?? null) !== null && !isFetchingState(system);
  return { cluster, term, commit, isReady, isLeader: serving !== null && !draining };
}

const circumstancesOf = ({ settings, ports, memberState: { raftStatus } }: RequestsState): Circumstances => ({
  cluster_name: settings.cluster_name,
  name: settings.name,
  applied: ports.kv.applied,
  leaderName: () =>
    raftStatus ? findMember(raftStatus.configuration, raftStatus.leader ?? undefined)?.name : undefined,
});
