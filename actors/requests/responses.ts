/** Converts applied entries and the member's state to answers. */
import type { Header } from '../../common/api/store-types.js';
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import { invariant } from '../../common/base/invariant.js';
import { fillsQuota, type StatusResult, STORAGE_VERSION, type VitalSigns } from '../../common/operations/status.js';
import {
  type ClusterId,
  type Index,
  type MemberId,
  type RejectionReason,
  revision,
  type Term,
} from '../../common/raft-types.js';
import type { AppliedEntry } from '../../store/ports.js';
import type { Answer, Operation, Result } from '../../transport/ports/client-api.js';
import type { NodePorts, NodeSettings } from '../ports.js';
import { type MemberState, quotaUsed } from './member-state.js';

export function headerOf(cluster: ClusterId, member: MemberId, revision: number, term: Term, index: Index): Header {
  return { cluster_id: cluster, member_id: member, revision, raft_term: term, raft_index: index };
}

/** `op` is the operation that proposed the entry. */
export function toAnswer(cluster: ClusterId, member: MemberId, op: Operation, entry: AppliedEntry): Answer {
  const { result, term, index } = entry;
  invariant(result !== null, 'a command has a result', { index });
  if (result.type === 'error') return { ok: false, error: errorOf(result.error) };
  if (result.type === 'truncated') {
    return { ok: true, header: headerOf(cluster, member, result.revision, term, index), truncated: true };
  }
  const { body } = result;
  return { ok: true, header: headerOf(cluster, member, body.revision, term, index), result: { op, body } as Result };
}

/** Why raft did not append: the attempt had no effect, and another member, or a later moment, may take it. */
export function requestError(reason: RejectionReason): QuorateError {
  switch (reason) {
    case 'notLeader':
    case 'staleTerm':
    case 'transferringLeadership':
      return errorOf('NotLeader');
    case 'tooManyUncommitted':
      return errorOf('RequestTooManyRequests');
    case 'changeInProgress':
      return errorOf('Unhealthy');
  }
}

const WITHOUT_NATS =
  'quorate: its connection for clients is lost, or NATS refuses its subscriptions; its log says which';

export function statusOf(of: {
  readonly self: { readonly member: { readonly id: MemberId } };
  readonly ports: NodePorts;
  readonly settings: NodeSettings;
  readonly memberState: MemberState;
  readonly applied: Index;
}): StatusResult {
  const { kv, log } = of.ports;
  const leader = of.memberState.raftStatus?.leader ?? null;
  const vitals = of.ports.vitals.read();
  const db_size_in_use = quotaUsed(of.ports);
  return {
    name: of.settings.name,
    version: of.settings.version,
    storage_version: STORAGE_VERSION,
    db_size: kv.status.db_size + kv.unflushed_bytes,
    db_size_quota: of.settings.quota_bytes,
    db_size_in_use,
    leader: leader ?? 0n,
    leader_lost: leader === null && of.memberState.had_leader,
    raft_index: Math.max(log.last, of.applied),
    raft_term: of.memberState.term,
    raft_applied_index: of.applied,
    is_learner: of.memberState.role === 'learner' || of.memberState.joining,
    errors: [
      ...(leader === null ? ['etcdserver: no leader'] : []),
      ...(fillsQuota(db_size_in_use, of.settings.quota_bytes) ? [`memberID:${of.self.member.id} alarm:NOSPACE`] : []),
      ...(of.memberState.corrupt ? [`memberID:${of.self.member.id} alarm:CORRUPT`] : []),
      ...stalledWrites(vitals, of.settings),
      ...(of.ports.clientApi.meters.links.every(({ connected }) => connected) ? [] : [WITHOUT_NATS]),
    ],
    own_nats: of.settings.own_nats === true,
    backup_error: of.memberState.backup?.error ?? '',
    role: of.memberState.joining ? 'learner' : of.memberState.role,
    revision: revision(Math.max(kv.status.revision, of.memberState.shown_revision)),
    vitals,
  };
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
