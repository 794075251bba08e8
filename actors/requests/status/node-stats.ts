/** A node's current statistics, for NATS service discovery and for metrics. */
import type { Index, MemberId } from '../../../common/raft-types.js';
import { statusOf } from './status.js';
import type { Context } from '../context.js';
import { archiveNow, scheduledBackupNow } from '../../shared/views/backup-schedule.js';
import { isFetchingState, raftNow } from '../../shared/views/raft.js';
import type { MemberStatus } from '../member-status.js';
import { watchStatsNow } from '../../shared/views/views.js';
import type { UsageRow } from '../../../common/fields/usage.js';
import { usageRows, type UsageSources } from './usage.js';
import type { NodeStats } from '../../shared/views/status.js';

export function nodeStatsOf(node: Context & UsageSources, applied: Index, proposals_pending: number): NodeStats {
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
