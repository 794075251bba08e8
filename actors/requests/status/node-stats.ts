/** A node's current statistics, for NATS service discovery and for metrics. */
import type { Index, MemberId } from '../../../common/raft-types.js';
import { statusOf } from './status.js';
import type { System } from '../../shared/messages/dispatch.js';
import type { NodePorts, NodeSettings } from '../../shared/ports.js';
import { isFetchingState, raftNow } from '../../shared/views/raft.js';
import { viewOf } from '../../shared/views/with-view.js';
import type { MemberState } from './member-state.js';
import type { WatchStats } from '../../shared/views/watch-hub.js';
import type { UsageRow } from '../../../common/fields/usage.js';
import { usageRows, type UsageSources } from './usage.js';
import type { NodeStats } from '../../shared/views/status.js';

const noWatchers: WatchStats = {
  watch_streams: 0,
  watchers: 0,
  watchers_behind: 0,
  events_pending: 0,
  events_sent: 0,
  watcher_memory_in_use: 0,
  watcher_memory_limit: 0,
};

export function nodeStatsOf(of: {
  readonly ports: NodePorts;
  readonly settings: NodeSettings;
  readonly self: { readonly member: { readonly id: MemberId } };
  readonly services: UsageSources['services'];
  readonly system: System;
  readonly memberState: MemberState;
  readonly applied: Index;
  /** The commit index at the start. */
  readonly committed: Index;
  readonly proposals_pending: number;
}): NodeStats {
  const { kv } = of.ports;
  const { id } = of.self.member;
  const status = statusOf(of);
  let rows: readonly UsageRow[] | undefined;
  const rowsOnce = (): readonly UsageRow[] => {
    rows ??= usageRows(of);
    return rows;
  };
  return {
    status,
    member: id,
    commit: Math.max(raftNow(of.system)?.context.hardState.commitIndex ?? 0, of.applied),
    compact_revision: kv.status.compact_revision,
    keys: kv.status.keys,
    leases: kv.leases.size,
    proposals_pending: of.proposals_pending,
    draining: of.memberState.draining,
    rebuilding: of.applied < of.committed || isFetchingState(of.system),
    partners: partnersOf(of.memberState, id),
    backup: of.memberState.backup,
    archive: of.memberState.archive?.state(),
    limits: of.ports.limits && { error: of.ports.limits.error, rows: rowsOnce },
    ...(viewOf<() => WatchStats>(of.system, 'watchHub')?.() ?? noWatchers),
  };
}

function partnersOf({ role, raftStatus }: MemberState, self: MemberId): readonly MemberId[] {
  if (raftStatus === null) return [];
  const { leader, configuration } = raftStatus;
  if (role !== 'leader') return leader === null ? [] : [leader];
  return [...configuration.voters, ...configuration.learners].map(({ id }) => id).filter((id) => id !== self);
}
