/** A node's current statistics, for NATS service discovery and for metrics. */
import type { StatusResult } from '../../common/operations/status.js';
import type { Index, MemberId } from '../../common/raft-types.js';
import type { ArchiveState } from '../archive/archiver.js';
import { statusOf } from '../status/status.js';
import type { System } from '../dispatch.js';
import type { NodePorts, NodeSettings } from '../ports.js';
import { isFetchingState, raftNow } from '../raft/raft.js';
import { viewOf } from '../with-view.js';
import type { MemberState } from '../status/member-state.js';
import type { WatchStats } from '../watch/hub-state.js';
import type { UsageRow } from '../../common/fields/usage.js';
import { usageRows, type UsageSources } from '../limits/usage.js';

export interface NodeStats extends WatchStats {
  readonly status: StatusResult;
  readonly member: MemberId;
  /** The log is committed up to here, as far as this member knows. */
  readonly commit: number;
  readonly compact_revision: number;
  readonly keys: number;
  readonly leases: number;
  readonly proposals_pending: number;
  /** The node refuses new requests and finishes those it has. */
  readonly draining: boolean;
  /** It fetches its state from another member, or has not applied again what it had before it started. */
  readonly rebuilding: boolean;
  /** The members it expects messages from: all others while it leads, otherwise its leader. */
  readonly partners: readonly MemberId[];
  readonly backup: MemberState['backup'];
  /** Absent without `--archive`. */
  readonly archive?: ArchiveState | undefined;
  /** Absent without `--limits-file`. */
  readonly limits?: { readonly error: string; rows(): readonly UsageRow[] } | undefined;
}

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

/** What `$SRV.STATS` shows; nothing while the node is in no cluster. */
export function serviceStatsOf(stats: NodeStats | null): Record<string, unknown> {
  if (stats === null) return {};
  const { status, commit, draining, watch_streams, watchers, leases } = stats;
  const { leader, peers, ...rest } = status;
  return {
    ...rest,
    leader: leader.toString(),
    peers: peers.map((peer) => ({ ...peer, id: peer.id.toString() })),
    raft_commit_index: commit,
    watch_streams,
    watchers,
    leases,
    draining,
  };
}
