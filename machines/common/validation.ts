/**
 * Checks of a request that need no state: etcd's checks, in etcd's order. Enumerations (sort order, comparison) are
 * checked when they are decoded.
 */
import { compareBytes, toHex } from './bytes.js';
import type { DeleteRequest, PutRequest, TxnOperation, TxnRequest } from './commands.js';
import type { ErrorName } from './errors.js';
import { limits } from './limits.js';

const isEmpty = (bytes: Uint8Array): boolean => bytes.length === 0;

export const validateKey = ({ key }: { readonly key: Uint8Array }): ErrorName | null =>
  isEmpty(key) ? 'EmptyKey' : null;

export const validateTtl = ({ ttl_ms }: { readonly ttl_ms: number }): ErrorName | null =>
  ttl_ms > limits.lease_ttl_ms_max ? 'LeaseTTLTooLarge' : null;

export const validateTxn = (txn: TxnRequest, ops_max: number): ErrorName | null =>
  errorInTxn(txn, ops_max, 1) ?? duplicateIn(txn);

export function validatePut(put: PutRequest): ErrorName | null {
  if (isEmpty(put.key)) return 'EmptyKey';
  if (put.ignore_value && !isEmpty(put.value)) return 'ValueProvided';
  if (put.ttl_ms > limits.lease_ttl_ms_max) return 'LeaseTTLTooLarge';
  return put.ignore_lease && (put.lease !== 0n || put.ttl_ms > 0) ? 'LeaseProvided' : null;
}

/** A nested transaction gets what its parent leaves of the budget; its siblings get the same. */
function errorInTxn(txn: TxnRequest, ops_max: number, depth: number): ErrorName | null {
  const count = Math.max(txn.compare.length, txn.success.length, txn.failure.length);
  if (count > ops_max || depth > limits.txn_depth_max) return 'TooManyOps';
  if (txn.compare.some((compare) => isEmpty(compare.key))) return 'EmptyKey';
  for (const operation of [...txn.success, ...txn.failure]) {
    const error = errorInOperation(operation, ops_max - count, depth);
    if (error !== null) return error;
  }
  return null;
}

function errorInOperation(operation: TxnOperation, ops_max: number, depth: number): ErrorName | null {
  if ('txn' in operation) return errorInTxn(operation.txn, ops_max, depth + 1);
  if ('put' in operation) return validatePut(operation.put);
  return isEmpty('range' in operation ? operation.range.key : operation.delete.key) ? 'EmptyKey' : null;
}

/* ---- duplicate keys (B-12) --------------------------------------------------------------------------------------- */

/** The keys that a list of operations puts (by `nameOf`), and the ranges that it deletes. */
interface Touched {
  readonly puts: Map<string, Uint8Array>;
  readonly deletes: DeleteRequest[];
}

/** Each byte becomes an argument of one call, and the stack limits their number. */
const NAMED_BYTES_MAX = 4096;

/** A string that differs for different keys. The hex form is far slower, and longer than any name of a short key. */
const nameOf = (key: Uint8Array): string =>
  key.length > NAMED_BYTES_MAX ? toHex(key) : (Reflect.apply(String.fromCharCode, null, key) as string);

const duplicateIn = (txn: TxnRequest): ErrorName | null =>
  touchedBy(txn.success) === null || touchedBy(txn.failure) === null ? 'DuplicateKey' : null;

/**
 * The writes of the list and its nested transactions, or null if a key is put twice, or put and deleted. The order is
 * etcd's: the list's deletes, then each nested transaction, then the list's puts. So, as in etcd, a put in an earlier
 * nested transaction and a delete in a later one pass, and execution order decides.
 */
function touchedBy(operations: readonly TxnOperation[]): Touched | null {
  const all: Touched = { puts: new Map(), deletes: [] };
  for (const operation of operations) if ('delete' in operation) all.deletes.push(operation.delete);
  for (const operation of operations) if ('txn' in operation && !addNested(all, operation.txn)) return null;
  for (const operation of operations) {
    if ('put' in operation && !addPut(all, nameOf(operation.put.key), operation.put.key)) return null;
  }
  return all;
}

/** The two branches of one transaction never run both: a key may be put in each. */
function addNested(all: Touched, txn: TxnRequest): boolean {
  const success = touchedBy(txn.success);
  const failure = touchedBy(txn.failure);
  if (success === null || failure === null) return false;
  for (const [name, key] of success.puts) if (!addPut(all, name, key)) return false;
  for (const [name, key] of failure.puts) {
    const isInOtherBranch = success.puts.has(name);
    if (isInOtherBranch ? isDeleted(all, key) : !addPut(all, name, key)) return false;
  }
  all.deletes.push(...success.deletes, ...failure.deletes);
  return true;
}

function addPut(all: Touched, name: string, key: Uint8Array): boolean {
  if (all.puts.has(name) || isDeleted(all, key)) return false;
  all.puts.set(name, key);
  return true;
}

/** As in etcd, a range end of "\0" is taken literally here, so such a delete conflicts with no put. */
const isDeleted = (all: Touched, key: Uint8Array): boolean =>
  all.deletes.some((request) => {
    const order = compareBytes(key, request.key);
    return isEmpty(request.range_end) ? order === 0 : order >= 0 && compareBytes(key, request.range_end) < 0;
  });
