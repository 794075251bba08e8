/** A member's response to `maintenance.status`, with its alarms and errors. */
import { membersOf } from '../../../common/api/members.js';
import {
  fillsMemory,
  fillsQuota,
  type StatusResult,
  STORAGE_VERSION,
  type VitalSigns,
} from '../../../common/operations/status.js';
import type { Index } from '../../../common/raft-types.js';
import type { NodeSettings } from '../../shared/ports.js';
import { scheduledBackupNow } from '../../shared/views/backup-schedule.js';
import type { Context } from '../context.js';
import { quotaUsed } from '../../shared/limits/quota.js';

const WITHOUT_NATS =
  'quorate: this member lost its NATS connection for clients, or NATS refuses its subscriptions; see its log';

type Node = Pick<Context, 'self' | 'ports' | 'settings' | 'system' | 'status'>;

export function statusOf(node: Node, applied: Index): StatusResult {
  const { ports, settings, system, status } = node;
  const { kv, log } = ports;
  const { lineage } = ports.identity;
  const vitals = ports.vitals.read();
  const db_size_in_use = quotaUsed(ports);
  const { memory } = kv;
  const { isOverloaded, wasBusy, waiting, clients, delay_ms, shed } = ports.requestQueue.status;
  const hasNoSpace = fillsQuota(db_size_in_use, settings.quota_bytes) || fillsMemory(memory);
  return {
    name: settings.name,
    version: settings.version,
    storage_version: STORAGE_VERSION,
    db_size: kv.status.db_size + kv.unflushed_bytes,
    db_size_quota: settings.quota_bytes,
    db_size_in_use,
    leader: status.leader ?? 0n,
    leader_lost: status.leader === null && status.hadLeader,
    raft_index: Math.max(log.last, applied),
    raft_term: status.term,
    raft_applied_index: applied,
    is_learner: status.role === 'learner' || status.joining,
    errors: errorsOf(node, hasNoSpace, vitals),
    own_nats: settings.own_nats === true,
    is_successor: lineage.restored === true || lineage.predecessors.length > 0,
    backup_error: scheduledBackupNow(system)?.error ?? '',
    ...memory,
    role: status.joining ? 'learner' : status.role,
    revision: kv.status.revision,
    vitals,
    nats_server: ports.peers.natsServer,
    peers: timedPeers(node),
    queue: { overloaded: isOverloaded, was_busy: wasBusy, waiting, clients, delay_ms, shed },
  };
}

function errorsOf({ self, ports, settings, status }: Node, hasNoSpace: boolean, vitals: VitalSigns): string[] {
  const errors: string[] = [];
  if (status.leader === null) errors.push('etcdserver: no leader');
  if (hasNoSpace) errors.push(`memberID:${self.member.id} alarm:NOSPACE`);
  if (status.corrupt) errors.push(`memberID:${self.member.id} alarm:CORRUPT`);
  errors.push(...stalledWrites(vitals, settings));
  if (ports.clientApi.meters.links.some(({ connected }) => !connected)) errors.push(WITHOUT_NATS);
  return errors;
}

/** Only a leader sends heartbeats, so only a leader knows round trips to other members. */
function timedPeers({ ports: { peers, clock }, settings, status }: Node): StatusResult['peers'] {
  if (status.role !== 'leader' || status.configuration === null) return [];
  const silent_since_ms = clock.now_ms() - settings.election_ticks * settings.tick_ms;
  const { members } = peers.meters;
  return membersOf(status.configuration).flatMap(({ id, name }) => {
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
