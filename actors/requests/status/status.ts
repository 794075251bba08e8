/** A member's answer to `maintenance.status`, with its alarms and errors. */
import { membersOf } from '../../../common/api/members.js';
import {
  fillsMemory,
  fillsQuota,
  type StatusResult,
  STORAGE_VERSION,
  type VitalSigns,
} from '../../../common/operations/status.js';
import type { Index, MemberId } from '../../../common/raft-types.js';
import type { NodePorts, NodeSettings } from '../../shared/ports.js';
import type { MemberState } from './member-state.js';
import { quotaUsed } from '../../shared/quota.js';

const WITHOUT_NATS =
  'quorate: this member lost its NATS connection for clients, or NATS refuses its subscriptions; see its log';

export function statusOf(of: {
  readonly self: { readonly member: { readonly id: MemberId } };
  readonly ports: NodePorts;
  readonly settings: NodeSettings;
  readonly memberState: MemberState;
  readonly applied: Index;
}): StatusResult {
  const { kv, log } = of.ports;
  const { lineage } = of.ports.identity;
  const leader = of.memberState.raftStatus?.leader ?? null;
  const vitals = of.ports.vitals.read();
  const db_size_in_use = quotaUsed(of.ports);
  const { memory } = kv;
  const hasNoSpace = fillsQuota(db_size_in_use, of.settings.quota_bytes) || fillsMemory(memory);
  return {
    name: of.settings.name,
    version: of.settings.version,
    storage_version: STORAGE_VERSION,
    db_size: kv.status.db_size + kv.unflushed_bytes,
    db_size_quota: of.settings.quota_bytes,
    db_size_in_use,
    leader: leader ?? 0n,
    leader_lost: leader === null && of.memberState.hadLeader,
    raft_index: Math.max(log.last, of.applied),
    raft_term: of.memberState.term,
    raft_applied_index: of.applied,
    is_learner: of.memberState.role === 'learner' || of.memberState.joining,
    errors: [
      ...(leader === null ? ['etcdserver: no leader'] : []),
      ...(hasNoSpace ? [`memberID:${of.self.member.id} alarm:NOSPACE`] : []),
      ...(of.memberState.corrupt ? [`memberID:${of.self.member.id} alarm:CORRUPT`] : []),
      ...stalledWrites(vitals, of.settings),
      ...(of.ports.clientApi.meters.links.every(({ connected }) => connected) ? [] : [WITHOUT_NATS]),
    ],
    own_nats: of.settings.own_nats === true,
    is_successor: lineage.restored === true || lineage.predecessors.length > 0,
    backup_error: of.memberState.backup?.error ?? '',
    ...memory,
    role: of.memberState.joining ? 'learner' : of.memberState.role,
    revision: kv.status.revision,
    vitals,
    nats_server: of.ports.peers.natsServer,
    peers: timedPeers(of.ports, of.settings, of.memberState),
  };
}

/** Only a leader sends heartbeats, so only a leader knows round trips to other members. */
function timedPeers({ peers, clock }: NodePorts, settings: NodeSettings, state: MemberState): StatusResult['peers'] {
  if (state.raftStatus?.role !== 'leader') return [];
  const silent_since_ms = clock.now_ms() - settings.election_ticks * settings.tick_ms;
  const { members } = peers.meters;
  return membersOf(state.raftStatus.configuration).flatMap(({ id, name }) => {
    const traffic = members.get(id);
    if (traffic === undefined || (traffic.received_ms ?? -Infinity) < silent_since_ms) return [];
    const round_trip_ms = traffic.roundTrip.least_ms;
    return round_trip_ms > 0 ? [{ id, name, round_trip_ms }] : [];
  });
}

/** Reports writes that have taken an election timeout: the disk is stalled, though the node still responds. */
function stalledWrites(vitals: VitalSigns, { election_ticks, tick_ms }: NodeSettings): readonly string[] {
  const writes = { log: vitals.log_sync_under_way_ms, store: vitals.store_write_under_way_ms };
  return Object.entries(writes)
    .filter(([, under_way_ms]) => under_way_ms >= election_ticks * tick_ms)
    .map(
      ([what, under_way_ms]) => `quorate: a write to the ${what} has been under way for ${Math.round(under_way_ms)} ms`,
    );
}
