/** Properties of a transaction that follow from its operations alone. */
import { compareBytes } from '../base/bytes.js';
import type { PutRequest, TxnOperation, TxnRequest } from './store-types.js';

const every = (txn: TxnRequest, holds: (operation: TxnOperation) => boolean): boolean =>
  txn.success.every(holds) && txn.failure.every(holds);

/** Whether a command is a put, a delete or a transaction. These have the shape of a transaction's operations. */
export const isKeyOperation = <Body extends { readonly type: string }>(
  body: Body,
): body is Extract<Body, TxnOperation> => body.type === 'put' || body.type === 'delete' || body.type === 'txn';

/** Both branches hold only ranges, so it is served as a read. As in etcd, any nested transaction is proposed (B-17). */
export const isReadOnly = (txn: TxnRequest): boolean => every(txn, (operation) => 'range' in operation);

/** The transaction has no put or delete at any depth. A read-only client may send it, even if it is proposed. */
export const changesNothing = (txn: TxnRequest): boolean =>
  every(txn, (operation) => 'range' in operation || ('txn' in operation && changesNothing(operation.txn)));

/**
 * The transaction may be answered from local state, because all of its ranges may. A transaction of comparisons alone
 * is linearizable; etcd answers it from local state, which may be stale.
 */
export const isSerializable = (txn: TxnRequest): boolean =>
  txn.success.length + txn.failure.length > 0 &&
  every(txn, (operation) => 'range' in operation && operation.range.serializable);

/** Whether a put, on either branch and at any depth, has a TTL and therefore its own lease. */
export const makesLease = (txn: TxnRequest): boolean =>
  [...txn.success, ...txn.failure].some((operation) =>
    'txn' in operation ? makesLease(operation.txn) : 'put' in operation && operation.put.ttl_ms > 0,
  );

/** Whether the transaction deletes a range of keys, on either branch and at any depth. */
export function deletesRange(operation: TxnOperation): boolean {
  if ('txn' in operation) return operation.txn.success.some(deletesRange) || operation.txn.failure.some(deletesRange);
  return 'delete' in operation && operation.delete.range_end.length > 0;
}

/**
 * Whether the client has marked a transaction as *wide*: if a limit rejects it, the client tries again with fewer keys.
 * Such a rejection does not show that the limit is reached, so it is neither counted nor logged.
 *
 * The mark is an empty transaction as the last operation. Unlike a new field, every member and replica accepts that.
 */
export function isWide(operation: TxnOperation): boolean {
  const last = 'txn' in operation ? operation.txn.success.at(-1) : undefined;
  if (last === undefined || !('txn' in last)) return false;
  return last.txn.compare.length + last.txn.success.length + last.txn.failure.length === 0;
}

/** Visits the puts, deletes and ranges of both branches, at any depth. */
export function forEachOperation(
  txn: TxnRequest,
  visit: (operation: Exclude<TxnOperation, { txn: unknown }>) => void,
): void {
  for (const branch of [txn.success, txn.failure]) {
    for (const operation of branch) {
      if ('txn' in operation) forEachOperation(operation.txn, visit);
      else visit(operation);
    }
  }
}

/** The puts of both branches, at any depth. */
export function putsOf(operation: TxnOperation): readonly PutRequest[] {
  if (!('txn' in operation)) return 'put' in operation ? [operation.put] : [];
  const puts: PutRequest[] = [];
  forEachOperation(operation.txn, (each) => {
    if ('put' in each) puts.push(each.put);
  });
  return puts;
}

export function sortedPutKeys(txn: TxnRequest): readonly Uint8Array[] {
  const keys = putsOf({ txn }).map(({ key }) => key);
  return keys.sort(compareBytes);
}
