/** Hand-written writers of range, put and transaction requests. Fields that have their default are left out. */
import type { Fields, Value } from '../decoding/msgpack-decode.js';
import type { PutRequest, RangeRequest, TxnOperation, TxnRequest } from '../api/store-types.js';
import { isZero } from './message.js';

export function writeRange(range: RangeRequest): Fields {
  const fields: Record<string, Value> = { key: range.key };
  if (range.range_end.length > 0) fields['range_end'] = range.range_end;
  if (range.limit !== 0) fields['limit'] = range.limit;
  if (range.revision !== 0) fields['revision'] = range.revision;
  if (range.sort_order !== 'none') fields['sort_order'] = range.sort_order;
  if (range.sort_target !== 'key') fields['sort_target'] = range.sort_target;
  if (range.serializable) fields['serializable'] = true;
  if (range.keys_only) fields['keys_only'] = true;
  if (range.count_only) fields['count_only'] = true;
  if (range.min_mod_revision !== 0) fields['min_mod_revision'] = range.min_mod_revision;
  if (range.max_mod_revision !== 0) fields['max_mod_revision'] = range.max_mod_revision;
  if (range.min_create_revision !== 0) fields['min_create_revision'] = range.min_create_revision;
  if (range.max_create_revision !== 0) fields['max_create_revision'] = range.max_create_revision;
  return fields;
}

export function writePut(put: PutRequest): Fields {
  const fields: Record<string, Value> = { key: put.key, value: put.value };
  if (put.lease !== 0n) fields['lease'] = put.lease;
  if (put.ttl_ms !== 0) fields['ttl_ms'] = put.ttl_ms;
  if (put.prev_kv) fields['prev_kv'] = true;
  if (put.ignore_value) fields['ignore_value'] = true;
  if (put.ignore_lease) fields['ignore_lease'] = true;
  return fields;
}

export function writeTxn(txn: TxnRequest): Fields {
  return {
    compare: txn.compare.map(withoutDefaults),
    success: txn.success.map(writeOperation),
    failure: txn.failure.map(writeOperation),
  };
}

function writeOperation(operation: TxnOperation): Fields {
  if ('put' in operation) return { put: writePut(operation.put) };
  if ('range' in operation) return { range: writeRange(operation.range) };
  if ('delete' in operation) return { delete: withoutDefaults(operation.delete) };
  return { txn: writeTxn(operation.txn) };
}

/** The defaults of a comparison's `result` and `target`. */
const DEFAULT_WORDS: ReadonlySet<Value> = new Set(['equal', 'version']);

/** A generic writer for less frequent requests. Every other default is the zero of its type. */
export function withoutDefaults(body: object): Fields {
  const fields: Record<string, Value> = {};
  for (const [name, value] of Object.entries(body) as [string, Value][]) {
    if (!isZero(value) && !DEFAULT_WORDS.has(value)) fields[name] = value;
  }
  return fields;
}
