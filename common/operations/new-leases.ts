/** Gives a new lease an id if it has none, and no less than the smallest TTL. */
import type { Random } from '../base/clock.js';
import type { LeaderChoices } from './operation.js';
import type { PutRequest, TxnOperation, TxnRequest } from '../api/store-types.js';
import { makesLease } from '../api/transactions.js';

export const newLease = (id: bigint, ttl_ms: number, { random, min_lease_ttl_ms }: LeaderChoices) => ({
  id: id === 0n ? drawLeaseId(random) : id,
  ttl_ms: Math.max(ttl_ms, min_lease_ttl_ms),
});

export function withNewLease(put: PutRequest, leader: LeaderChoices): PutRequest {
  if (put.ttl_ms === 0) return put;
  const { id, ttl_ms } = newLease(put.lease, put.ttl_ms, leader);
  return { ...put, lease: id, ttl_ms };
}

export function withNewLeases(txn: TxnRequest, leader: LeaderChoices): TxnRequest {
  if (!makesLease(txn)) return txn;
  const complete = (operation: TxnOperation): TxnOperation => {
    if ('txn' in operation) return { txn: withNewLeases(operation.txn, leader) };
    return 'put' in operation ? { put: withNewLease(operation.put, leader) } : operation;
  };
  return { ...txn, success: txn.success.map(complete), failure: txn.failure.map(complete) };
}

/** 63 bits, never 0: positive, as etcd's are. */
export function drawLeaseId(random: Random): bigint {
  const bytes = random.bytes(8);
  const id = BigInt.asUintN(63, new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(0));
  return id === 0n ? 1n : id;
}
