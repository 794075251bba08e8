/** The recorded results of puts, deletes and transactions. [safety] Weights and order are replicated state. */
import type { ResultFormat } from './command.js';
import { pairBytes } from '../api/sizes.js';
import type { DeleteResult, KeyValue, OperationResult, PutResult, TxnResult } from '../api/store-types.js';

/** What a result weighs, and what a pair does beside its key and value. */
export const KV_WEIGHT = 32;

export const weightOfKvs = (kvs: readonly KeyValue[]): number =>
  kvs.reduce((sum, kv) => sum + KV_WEIGHT + pairBytes(kv), 0);

export const putResult: ResultFormat<PutResult> = {
  weightOf: ({ prev_kv }) => KV_WEIGHT + (prev_kv === null ? 0 : KV_WEIGHT + pairBytes(prev_kv)),
  toPlain: ({ revision, prev_kv, lease }) => ({ revision, prev_kv: prev_kv && plainKv(prev_kv), lease }),
};

export const deleteResult: ResultFormat<DeleteResult> = {
  weightOf: ({ prev_kvs }) => KV_WEIGHT + weightOfKvs(prev_kvs),
  toPlain: ({ revision, deleted, prev_kvs }) => ({ revision, deleted, prev_kvs: prev_kvs.map(plainKv) }),
};

export const txnResult: ResultFormat<TxnResult> = {
  weightOf: ({ responses }) => responses.reduce((sum, each) => sum + weightOfResponse(each), KV_WEIGHT),
  toPlain: ({ revision, succeeded, responses }) => ({ revision, succeeded, responses: responses.map(plainResponse) }),
};

function weightOfResponse(response: OperationResult): number {
  if ('put' in response) return putResult.weightOf(response.put);
  if ('delete' in response) return deleteResult.weightOf(response.delete);
  return 'txn' in response ? txnResult.weightOf(response.txn) : KV_WEIGHT + weightOfKvs(response.range.kvs);
}

function plainResponse(response: OperationResult): unknown {
  if ('put' in response) return { put: putResult.toPlain(response.put) };
  if ('delete' in response) return { delete: deleteResult.toPlain(response.delete) };
  if ('txn' in response) return { txn: txnResult.toPlain(response.txn) };
  const { revision, kvs, more, count } = response.range;
  return { range: { revision, kvs: kvs.map(plainKv), more, count } };
}

function plainKv({ key, create_revision, mod_revision, version, value, lease }: KeyValue): KeyValue {
  return { key, create_revision, mod_revision, version, value, lease };
}
