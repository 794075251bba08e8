/** Applies lease grants, revocations and checkpoints. No clock is read here: the leader proposes each expiry. */
import type { CommandResponse } from '../../common/operations/commands.js';
import type { ErrorName } from '../../common/api/errors.js';
import type { LeaseCheckpoint } from '../../common/api/leases.js';
import type { PutRequest } from '../../common/api/store-types.js';
import type { Revision } from '../../common/raft-types.js';
import type { StoreState } from '../state/store-state.js';

export function applyGrant(state: StoreState, id: bigint, ttl_ms: number): CommandResponse<'lease.grant'> | ErrorName {
  const { overlay, leases } = state;
  if (leases.get(id) !== undefined) return 'LeaseExist';
  leases.set(id, { id, ttl_ms, remaining_ms: 0 });
  return { revision: overlay.revision as Revision, id, ttl_ms };
}

/** Deletes the lease and all its keys, in key order, in one revision (B-52). */
export async function applyRevoke({ overlay, leases, pace }: StoreState, id: bigint, expired: boolean) {
  if (leases.get(id) === undefined) return 'LeaseNotFound';
  const cause = expired ? 'lease expired' : 'lease revoked';
  for (const keys of leases.keysOf(id)) await overlay.delete(keys, cause, pace);
  leases.set(id, null);
  return { revision: overlay.visibleRevision as Revision };
}

/** Skips leases that have ended meanwhile. */
export function applyCheckpoint({ overlay, leases }: StoreState, checkpoints: readonly LeaseCheckpoint[]) {
  for (const { id, remaining_ms } of checkpoints) {
    const lease = leases.get(id);
    if (lease !== undefined) leases.set(id, { ...lease, remaining_ms });
  }
  return { revision: overlay.revision as Revision };
}

/** A put's lease must exist, but a put with a TTL creates its lease, which must not exist yet. Null if valid. */
export function errorInLease({ leases }: StoreState, { lease, ttl_ms }: PutRequest): ErrorName | null {
  if (ttl_ms > 0) return leases.get(lease) === undefined ? null : 'LeaseExist';
  return lease === 0n || leases.get(lease) !== undefined ? null : 'LeaseNotFound';
}

/** Creates the lease of a put with a TTL. Two puts of one transaction that name the same lease share it. */
export function makeOwnLease({ leases }: StoreState, { lease, ttl_ms }: PutRequest): bigint {
  if (ttl_ms === 0) return 0n;
  if (leases.get(lease) === undefined) leases.set(lease, { id: lease, ttl_ms, remaining_ms: 0 });
  return lease;
}
