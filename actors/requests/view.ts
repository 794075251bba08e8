/** The read-only view of the requests actor, which the other actors and the transports get from `statusNow`. */
import { isError, PermanentError, type QuorateError, withDetail } from '../../common/api/errors.js';
import { findMember } from '../../common/api/members.js';
import type { UsageRow } from '../../common/fields/usage.js';
import type { Index, MemberId } from '../../common/raft-types.js';
import type { StoreMark } from '../../store/ports.js';
import type { PendingRequest, Request } from '../../transport/ports/client-api.js';
import type { NodeStatus } from '../../transport/ports/own-node.js';
import { archiveNow, scheduledBackupNow } from '../shared/views/backup-schedule.js';
import { isFetchingState, raftNow } from '../shared/views/raft.js';
import type { NodeStats, StatusView } from '../shared/views/status.js';
import { watchStatsNow } from '../shared/views/views.js';
import type { Context } from './context.js';
import type { MemberStatus } from './member-status.js';
import type { Parts } from './parts.js';
import { statusOf } from './status/status.js';
import { usageRows, type UsageSources } from './status/usage.js';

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
  applied: () => ports.kv.applied,
  leaderName: () => (configuration === null ? undefined : findMember(configuration, leader ?? undefined)?.name),
});

/** The facts with which an error is explained. */
interface Circumstances {
  readonly cluster_name: string;
  readonly name: string;
  /** Read only when it is needed: a store that has failed throws, and its own error must still be explained. */
  applied(): StoreMark;
  /** The name of the leader, or undefined if none is known. */
  leaderName(): string | undefined;
}

/** Adds a plain `detail` to the errors whose text misleads. The text itself is unchanged, because programs match it. */
function explained(error: QuorateError, { request, term }: PendingRequest, known: Circumstances): QuorateError {
  // Only a request to the leader's subjects has a term.
  if (isError(error, 'NotLeader')) return explainedNotLeader(error, term === null, known);
  const detail = detailOf(error, request, known);
  return detail === null ? error : withDetail(error, detail);
}

function detailOf(error: QuorateError, request: Request, known: Circumstances): string | null {
  if (isError(error, 'DeadlineExceeded')) return aboutWait(request);
  if (isError(error, 'ElectionNoLeader')) return 'this election has no candidates; the cluster itself has a leader';
  if (isError(error, 'Compacted') || isError(error, 'FutureRev')) return aboutRevisions(request, known.applied());
  if (isError(error, 'LeaseNotFound')) {
    return 'the lease has expired, was revoked or never existed; note that ids are decimal here, but hex in quoratectl';
  }
  return null;
}

function aboutWait({ op }: Request): string | null {
  if (op === 'election.observe') return 'the election had no new leader or value before the timeout';
  if (op !== 'lock.lock' && op !== 'election.campaign') return null;
  const cause = op === 'lock.lock' ? 'another client held the lock' : 'another candidate led';
  return `${cause} until the timeout, and this request has left the queue; give a "holder" to keep your place`;
}

function aboutRevisions({ op }: Request, { revision, compact_revision }: StoreMark): string {
  if (op !== 'kv.compact') return `the valid revisions are ${Math.max(1, compact_revision)} to ${revision}`;
  if (compact_revision >= revision) return `the store is already compacted at its latest revision, ${revision}`;
  return `the valid revisions to compact at are ${Math.max(1, compact_revision + 1)} to ${revision}`;
}

function explainedNotLeader(error: QuorateError, namesMember: boolean, known: Circumstances): QuorateError {
  const { name, cluster_name } = known;
  const leader = known.leaderName();
  const isAtFollower = namesMember && leader !== undefined && leader !== name;
  if (!isAtFollower) return withDetail(error, 'the leadership is changing, and nothing was applied');
  const cause =
    `${name} is a follower, and ${leader} leads; nothing was applied. ` +
    `A subject without "member.NAME", such as ${cluster_name}.kv.put, always reaches the leader`;
  return new PermanentError(error.code, error.message, error.maybe_applied, { cause });
}

/** A node's current statistics, for NATS service discovery and for metrics. */
function nodeStatsOf(node: Context & UsageSources, applied: Index, proposals_pending: number): NodeStats {
  const { ports, system, status, self } = node;
  const { kv } = ports;
  let rows: readonly UsageRow[] | undefined;
  const rowsOnce = (): readonly UsageRow[] => {
    rows ??= usageRows(node);
    return rows;
  };
  return {
    status: statusOf(node, applied),
    member: self.member.id,
    commit: Math.max(raftNow(system)?.context.hardState.commitIndex ?? 0, applied),
    compact_revision: kv.status.compact_revision,
    keys: kv.status.keys,
    leases: kv.leases.size,
    proposals_pending,
    draining: status.draining,
    behind: status.behind,
    rebuilding: applied < node.committed || isFetchingState(system),
    partners: partnersOf(status, self.member.id),
    backup: scheduledBackupNow(system),
    archive: archiveNow(system)?.state(),
    limits: ports.limits && { error: ports.limits.error, rows: rowsOnce },
    ...watchStatsNow(system),
  };
}

function partnersOf({ role, leader, configuration }: MemberStatus, self: MemberId): readonly MemberId[] {
  if (configuration === null) return [];
  if (role !== 'leader') return leader === null ? [] : [leader];
  return [...configuration.voters, ...configuration.learners].map(({ id }) => id).filter((id) => id !== self);
}
