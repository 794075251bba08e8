/** The fields of a put, delete or transaction that count in its digest. [safety] Their order is replicated state. */
import type { Digest } from './command.js';
import type { Compare, RangeRequest, TxnOperation } from '../api/store-types.js';

export function digestOperation(operation: TxnOperation, digest: Digest): Digest {
  if ('put' in operation) {
    const { put } = operation;
    digest.number(1 + 8 * (Number(put.prev_kv) + 2 * Number(put.ignore_value) + 4 * Number(put.ignore_lease)));
    digest.bytes(put.key).bytes(put.value);
    return put.ttl_ms === 0 ? digest.bigint(put.lease) : digest.number(put.ttl_ms);
  }
  if ('delete' in operation) {
    const { prev_kv, key, range_end } = operation.delete;
    digest.number(2 + 8 * Number(prev_kv));
    return digest.bytes(key).bytes(range_end);
  }
  if ('range' in operation) return digestRange(operation.range, digest.number(5));
  const { compare, success, failure } = operation.txn;
  digest.number(3).number(compare.length).number(success.length).number(failure.length);
  for (const each of compare) digestCompare(each, digest);
  for (const each of success) digestOperation(each, digest);
  for (const each of failure) digestOperation(each, digest);
  return digest;
}

function digestRange(range: RangeRequest, digest: Digest): Digest {
  digest.bytes(range.key).bytes(range.range_end).number(range.limit).number(range.revision);
  digest.number(range.min_mod_revision).number(range.max_mod_revision);
  digest.number(range.min_create_revision).number(range.max_create_revision);
  digest.text(`${range.sort_order} ${range.sort_target}`);
  return digest.number(Number(range.keys_only) + 2 * Number(range.count_only) + 4 * Number(range.serializable));
}

function digestCompare(compare: Compare, digest: Digest): void {
  digest.text(`${compare.result} ${compare.target}`).bytes(compare.key).bytes(compare.range_end).bytes(compare.value);
  digest.number(compare.version).number(compare.create_revision).number(compare.mod_revision).bigint(compare.lease);
}
