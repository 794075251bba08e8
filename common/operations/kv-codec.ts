/** Encodes key-value operations as tuples, with enumerations and flags as small numbers, and computes their digests. */
import type {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRequest,
  PutRequest,
  RangeRequest,
  SortOrder,
  SortTarget,
  TxnOperation,
  TxnRequest,
} from '../api/store-types.js';
import { invariant } from '../base/invariant.js';
import {
  bytes,
  count,
  DecodeError,
  integer,
  list,
  refuse,
  signed64,
  tuple,
  type Tuple,
  word,
} from '../decoding/decode-checks.js';
import { limits } from '../limits.js';
import type { Digest, TupleCodec } from './command.js';

const sortOrders: readonly SortOrder[] = ['none', 'ascend', 'descend'];
const sortTargets: readonly SortTarget[] = ['key', 'version', 'create', 'mod', 'value'];
const compareResults: readonly CompareResult[] = ['equal', 'greater', 'less', 'not_equal'];
const compareTargets: readonly CompareTarget[] = ['version', 'create', 'mod', 'value', 'lease'];
/** The first value of an operation's tuple, also within a transaction. */
export const kind = { put: 0, delete: 1, txn: 2, compact: 3, range: 4 } as const;
const bit = (set: boolean, mask: number): number => (set ? mask : 0);

/** What is left of a request after its fields were taken out. A field that was forgotten is then a type error. */
type NoMoreFields = Record<string, never>;

export const putTuple: TupleCodec<{ readonly put: PutRequest }> = {
  code: [kind.put],
  toTuple: ({ put }) => putToTuple(put),
  fromTuple: (values) => ({ put: putFromTuple(values) }),
};

export const deleteTuple: TupleCodec<{ readonly delete: DeleteRequest }> = {
  code: [kind.delete],
  toTuple: (fields) => deleteToTuple(fields.delete),
  fromTuple: (values) => ({ delete: deleteFromTuple(values) }),
};

export const txnTuple: TupleCodec<{ readonly txn: TxnRequest }> = {
  code: [kind.txn],
  toTuple: ({ txn }) => txnToTuple(txn, 1),
  fromTuple: (values) => ({ txn: txnFromTuple(values, 1) }),
};

/** A put that creates its own lease has `ttl_ms` as a sixth value. Other puts keep the five values of version 1. */
function putToTuple({ key, value, lease, ttl_ms, prev_kv, ignore_value, ignore_lease, ...rest }: PutRequest): Tuple {
  rest satisfies NoMoreFields;
  const flags = bit(prev_kv, 1) | bit(ignore_value, 2) | bit(ignore_lease, 4);
  const head = [kind.put, key, value, lease, flags];
  return ttl_ms === 0 ? head : [...head, ttl_ms];
}

function putFromTuple(value: Tuple): PutRequest {
  const [, key, stored, lease, flags, ttl_ms] = tuple(value, value.length === 6 ? 6 : 5, 'put');
  const bits = flagsOf(flags, 7, 'put.flags');
  return {
    key: bytes(key, 'put.key'),
    value: bytes(stored, 'put.value'),
    lease: signed64(lease, 'put.lease'),
    prev_kv: (bits & 1) !== 0,
    ignore_value: (bits & 2) !== 0,
    ignore_lease: (bits & 4) !== 0,
    ttl_ms: ttl_ms === undefined ? 0 : count(ttl_ms, 'put.ttl_ms'),
  };
}

function deleteToTuple({ key, range_end, prev_kv, ...rest }: DeleteRequest): Tuple {
  rest satisfies NoMoreFields;
  return [kind.delete, key, range_end, bit(prev_kv, 1)];
}

function deleteFromTuple(value: Tuple): DeleteRequest {
  const [, key, range_end, flags] = tuple(value, 4, 'delete');
  return {
    key: bytes(key, 'delete.key'),
    range_end: bytes(range_end, 'delete.range_end'),
    prev_kv: flagsOf(flags, 1, 'delete.flags') === 1,
  };
}

function txnToTuple({ compare, success, failure, ...rest }: TxnRequest, depth: number): Tuple {
  rest satisfies NoMoreFields;
  invariant(depth <= limits.txn_depth_max, 'a transaction is nested no deeper than was validated', { depth });
  const operations = (list: readonly TxnOperation[]): Tuple => list.map((one) => txnOperationToTuple(one, depth));
  return [kind.txn, compare.map(compareToTuple), operations(success), operations(failure)];
}

function txnFromTuple(value: Tuple, depth: number): TxnRequest {
  if (depth > limits.txn_depth_max) throw new DecodeError(`txn: nested deeper than ${limits.txn_depth_max}`);
  const [, compare, success, failure] = tuple(value, 4, 'txn');
  return {
    compare: list(compare, 'txn.compare').map(compareFromTuple),
    success: list(success, 'txn.success').map((one) => txnOperationFromTuple(one, depth)),
    failure: list(failure, 'txn.failure').map((one) => txnOperationFromTuple(one, depth)),
  };
}

function txnOperationToTuple(operation: TxnOperation, depth: number): Tuple {
  if ('put' in operation) return putToTuple(operation.put);
  if ('delete' in operation) return deleteToTuple(operation.delete);
  if ('range' in operation) return rangeToTuple(operation.range);
  return txnToTuple(operation.txn, depth + 1);
}

function txnOperationFromTuple(value: unknown, depth: number): TxnOperation {
  const values = list(value, 'txn operation');
  switch (values[0]) {
    case kind.put:
      return { put: putFromTuple(values) };
    case kind.delete:
      return { delete: deleteFromTuple(values) };
    case kind.range:
      return { range: rangeFromTuple(values) };
    case kind.txn:
      return { txn: txnFromTuple(values, depth + 1) };
    default:
      return refuse('txn operation', 'a range, put, delete or txn', values[0]);
  }
}

function rangeToTuple({ key, range_end, limit, revision, sort_order, sort_target, ...options }: RangeRequest): Tuple {
  const { serializable, keys_only, count_only, ...filters } = options;
  const { min_mod_revision, max_mod_revision, min_create_revision, max_create_revision, ...rest } = filters;
  rest satisfies NoMoreFields;
  const sorting = [sortOrders.indexOf(sort_order), sortTargets.indexOf(sort_target)];
  const flags = bit(serializable, 1) | bit(keys_only, 2) | bit(count_only, 4);
  const bounds = [min_mod_revision, max_mod_revision, min_create_revision, max_create_revision];
  return [kind.range, key, range_end, limit, revision, ...sorting, flags, ...bounds];
}

function rangeFromTuple(value: Tuple): RangeRequest {
  const values = tuple(value, 12, 'range');
  const bits = flagsOf(values[7], 7, 'range.flags');
  return {
    key: bytes(values[1], 'range.key'),
    range_end: bytes(values[2], 'range.range_end'),
    limit: integer(values[3], 'range.limit'),
    revision: integer(values[4], 'range.revision'),
    sort_order: word(sortOrders, values[5], 'range.sort_order'),
    sort_target: word(sortTargets, values[6], 'range.sort_target'),
    serializable: (bits & 1) !== 0,
    keys_only: (bits & 2) !== 0,
    count_only: (bits & 4) !== 0,
    min_mod_revision: integer(values[8], 'range.min_mod_revision'),
    max_mod_revision: integer(values[9], 'range.max_mod_revision'),
    min_create_revision: integer(values[10], 'range.min_create_revision'),
    max_create_revision: integer(values[11], 'range.max_create_revision'),
  };
}

function compareToTuple(compare: Compare): Tuple {
  const { result, target, key, range_end, version, create_revision, mod_revision, value, lease, ...rest } = compare;
  rest satisfies NoMoreFields;
  const comparison = [compareResults.indexOf(result), compareTargets.indexOf(target)];
  return [...comparison, key, range_end, version, create_revision, mod_revision, value, lease];
}

function compareFromTuple(value: unknown): Compare {
  const values = tuple(value, 9, 'compare');
  return {
    result: word(compareResults, values[0], 'compare.result'),
    target: word(compareTargets, values[1], 'compare.target'),
    key: bytes(values[2], 'compare.key'),
    range_end: bytes(values[3], 'compare.range_end'),
    version: integer(values[4], 'compare.version'),
    create_revision: integer(values[5], 'compare.create_revision'),
    mod_revision: integer(values[6], 'compare.mod_revision'),
    value: bytes(values[7], 'compare.value'),
    lease: signed64(values[8], 'compare.lease'),
  };
}

function flagsOf(value: unknown, mask: number, what: string): number {
  const bits = count(value, what);
  if ((bits & ~mask) !== 0 || bits > mask) throw new DecodeError(`${what}: ${bits} has unknown flag bits`);
  return bits;
}

/* The fields of a put, delete or transaction that count in its digest. [safety] Their order is replicated state. */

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
