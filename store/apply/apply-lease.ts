/** Applies lease grants, revocations and checkpoints. No clock is read here: the leader proposes each expiry. */
import type { CommandResult, PutRequest } from '../../machines/common/api/store-types.js';
import type { LeaseCheckpoint, LeaseGrantRequest } from '../../machines/common/api/leases.js';
import type { ErrorName } from '../../machines/common/api/errors.js';
import type { Revision } from '../../machines/common/raft-types.js';
import { type StateOverlay, refuse } from './state-overlay.js';
import type { StoreState } from '../state/store-state.js';

export function applyGrant(overlay: StateOverlay, { id, ttl_ms }: LeaseGrantRequest): CommandResult {
  if (overlay.leases.get(id) !== undefined) return refuse(overlay, 'LeaseExist');
  overlay.setLease(id, { id, ttl_ms, remaining_ms: 0 });
  return { type: 'lease.grant', grant: { revision: overlay.revision as Revision, id, ttl_ms } };
}

/** Deletes the lease and all its keys, in key order, in one revision (B-52). */
export async function applyRevoke({ overlay, pace }: StoreState, id: bigint, expired: boolean): Promise<CommandResult> {
  if (overlay.leases.get(id) === undefined) return refuse(overlay, 'LeaseNotFound');
  const cause = expired ? 'lease expired' : 'lease revoked';
  for (const keys of overlay.leases.keysOf(id)) await overlay.delete(keys, cause, pace);
  overlay.setLease(id, null);
  return { type: 'lease.revoke', revoke: { revision: overlay.visibleRevision as Revision } };
}

/** Skips leases that have ended meanwhile. */
export function applyCheckpoint(overlay: StateOverlay, checkpoints: readonly LeaseCheckpoint[]): CommandResult {
  for (const { id, remaining_ms } of checkpoints) {
    const lease = overlay.leases.get(id);
    if (lease !== undefined) overlay.setLease(id, { ...lease, remaining_ms });
  }
  return { type: 'lease.checkpoint', revision: overlay.revision as Revision };
}

/** A put's lease must exist, unless the put has a TTL and creates it; then it must not. Null if that holds. */
export function errorInLease(overlay: StateOverlay, { lease, ttl_ms }: PutRequest): ErrorName | null {
  if (ttl_ms > 0) return overlay.leases.get(lease) === undefined ? null : 'LeaseExist';
  return lease === 0n || overlay.leases.get(lease) !== undefined ? null : 'LeaseNotFound';
}

/** Creates the lease of a put with a TTL. Two puts of one transaction that name the same lease share it. */
export function makeOwnLease(overlay: StateOverlay, { lease, ttl_ms }: PutRequest): bigint {
  if (ttl_ms === 0) return 0n;
  if (overlay.leases.get(lease) === undefined) overlay.setLease(lease, { id: lease, ttl_ms, remaining_ms: 0 });
  return lease;
}
