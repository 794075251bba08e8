/** The read-only view of the requests actor, which the other actors and the transports get from `statusNow`. */
import { findMember } from '../../common/api/members.js';
import type { NodeStatus } from '../../transport/ports/own-node.js';
import { isFetchingState, raftNow } from '../shared/views/raft.js';
import type { StatusView } from '../shared/views/status.js';
import type { Context } from './context.js';
import { type Circumstances, explained } from './error-details.js';
import type { Parts } from './parts.js';
import { nodeStatsOf } from './status/node-stats.js';

export function statusViewOf(parts: Parts): StatusView {
  const { context, status, reader, reads, writes, writeLimits, logFormat, timeline } = parts;
  return {
    isLearner: () => status.role === 'learner' && !status.joining,
    isBehind: () => status.behind,
    knowsPermissions: () => {
      // Auth cannot be enabled without a peer key.
      if (!context.services.tokens.canSign) return true;
      return reader.stateHasMember() && reads.applied >= context.committed;
    },
    formatNeeded: () => logFormat.neededToJoin(reads.applied, timeline.isProposed),
    routing: () => routingOf(context),
    explain: (error, pending) => explained(error, pending, circumstancesOf(context)),
    stats: () => nodeStatsOf({ ...context, writeLimits }, reads.applied, writes.size),
  };
}

function routingOf({ cluster, system, status }: Context): NodeStatus | null {
  const { role, joining, draining, leader, serving, term } = status;
  const commit = raftNow(system)?.context.hardState.commitIndex;
  if (commit === undefined) return null;
  const isVoter = role !== 'learner' && role !== 'removed' && !joining && !draining;
  const isReady = isVoter && leader !== null && !status.behind && !isFetchingState(system);
  return { cluster, term, commit, isReady, isLeader: serving !== null && !draining };
}

const circumstancesOf = ({ settings, ports, status: { configuration, leader } }: Context): Circumstances => ({
  cluster_name: settings.cluster_name,
  name: settings.name,
  applied: ports.kv.applied,
  leaderName: () => (configuration === null ? undefined : findMember(configuration, leader ?? undefined)?.name),
});
