/**
 * Fills in the parts of a command that depend on the leader's flags or on randomness before it is proposed, so that
 * every member applies it alike.
 */
import type { CommandBody, PutRequest, TxnOperation, TxnRequest } from '../../machines/common/api/store-types.js';
import type { Random } from '../../machines/common/base/clock.js';
import { makesLease } from '../../machines/common/api/transactions.js';
import type { NodeSettings } from '../ports.js';

type Settings = Pick<NodeSettings, 'min_lease_ttl_ms'>;

/** Leases get an id where they were given none, and no less than the smallest TTL. */
export function normalizeCommand(operation: CommandBody, settings: Settings, random: Random): CommandBody {
  switch (operation.type) {
    case 'put':
      return operation.put.ttl_ms === 0
        ? operation
        : { type: 'put', put: normalizePut(operation.put, settings, random) };
    case 'txn':
      return makesLease(operation.txn)
        ? { type: 'txn', txn: normalizeTxn(operation.txn, settings, random) }
        : operation;
    case 'lease.grant': {
      const { id, ttl_ms } = operation.grant;
      const grant = { id: id === 0n ? drawLeaseId(random) : id, ttl_ms: atLeast(ttl_ms, settings) };
      return { type: 'lease.grant', grant };
    }
    case 'delete':
    case 'compact':
    case 'lease.revoke':
    case 'lease.checkpoint':
      return operation;
  }
}

function normalizeTxn(txn: TxnRequest, settings: Settings, random: Random): TxnRequest {
  const normalizeOne = (operation: TxnOperation): TxnOperation => {
    if ('txn' in operation) return { txn: normalizeTxn(operation.txn, settings, random) };
    return 'put' in operation ? { put: normalizePut(operation.put, settings, random) } : operation;
  };
  return { ...txn, success: txn.success.map(normalizeOne), failure: txn.failure.map(normalizeOne) };
}

function normalizePut(put: PutRequest, settings: Settings, random: Random): PutRequest {
  if (put.ttl_ms === 0) return put;
  return { ...put, lease: put.lease === 0n ? drawLeaseId(random) : put.lease, ttl_ms: atLeast(put.ttl_ms, settings) };
}

const atLeast = (ttl_ms: number, { min_lease_ttl_ms }: Settings): number => Math.max(ttl_ms, min_lease_ttl_ms);

/** 63 bits, never 0: positive, as etcd's are. */
export function drawLeaseId(random: Random): bigint {
  const bytes = random.bytes(8);
  const id = BigInt.asUintN(63, new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(0));
  return id === 0n ? 1n : id;
}
