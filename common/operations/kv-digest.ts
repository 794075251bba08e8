/** The fields of a put, delete or transaction that count in its digest. [safety] Their order is replicated state. */
import type { Digest } from './command.js';
import type { NoMoreFields } from './kv-codec.js';
import type { Compare, RangeRequest, TxnOperation } from '../api/store-types.js';

export function digestOperation(operation: TxnOperation, digest: Digest): Digest {
  if ('put' in operation) {
    const { key, value, lease, ttl_ms, prev_kv, ignore_value, ignore_lease, ...rest } = operation.put;
    rest satisfies NoMoreFields;
    digest.number(1 + 8 * (Number(prev_kv) + 2 * Number(ignore_value) + 4 * Number(ignore_lease)));
    digest.bytes(key).bytes(value);
    return ttl_ms === 0 ? digest.bigint(lease) : digest.number(ttl_ms);
  }
  if ('delete' in operation) {
    const { prev_kv, key, range_end, ...rest } = operation.delete;
    rest satisfies NoMoreFields;
    digest.number(2 + 8 * Number(prev_kv));
    return digest.bytes(key).bytes(range_end);
  }
  if ('range' in operation) return digestRange(operation.range, digest.number(5));
  const { compare, success, failure, ...rest } = operation.txn;
  rest satisfies NoMoreFields;
  digest.number(3).number(compare.length).number(success.length).number(failure.length);
  for (const each of compare) digestCompare(each, digest);
  for (const each of success) digestOperation(each, digest);
  for (const each of failure) digestOperation(each, digest);
  return digest;
}

function digestRange({ key, range_end, limit, revision, ...options }: RangeRequest, digest: Digest): Digest {
  const { sort_order, sort_target, serializable, keys_only, count_only, ...filters } = options;
  const { min_mod_revision, max_mod_revision, min_create_revision, max_create_revision, ...rest } = filters;
  rest satisfies NoMoreFields;
  digest.bytes(key).bytes(range_end).number(limit).number(revision);
  digest.number(min_mod_revision).number(max_mod_revision);
  digest.number(min_create_revision).number(max_create_revision);
  digest.text(`${sort_order} ${sort_target}`);
  return digest.number(Number(keys_only) + 2 * Number(count_only) + 4 * Number(serializable));
}

function digestCompare(compare: Compare, digest: Digest): void {
  const { result, target, key, range_end, value, version, create_revision, mod_revision, lease, ...rest } = compare;
  rest satisfies NoMoreFields;
  digest.text(`${result} ${target}`).bytes(key).bytes(range_end).bytes(value);
  digest.number(version).number(create_revision).number(mod_revision).bigint(lease);
}
