/** The sizes of requests and responses, measured by the keys and values in them. */
import type { KeyValue, OperationResult, TxnResult } from '../../common/api/store-types.js';
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import { eventsBytes, pairBytes, rangeBytes, txnBytes } from '../../common/api/sizes.js';
import type { ResultSize } from '../../common/overload/read-lanes.js';
import type { Answer, Request, Result } from './client-api.js';
import { KEY_COST_BYTES } from '../../common/api/cost.js';

/** The error for a request whose keys and values, without their framing, exceed `bytes_max`. */
export const tooLarge = (request: Request, bytes_max: number): QuorateError | null =>
  requestBytes(request) > bytes_max ? errorOf('RequestTooLarge') : null;

export function requestBytes({ op, body }: Request): number {
  if (op === 'kv.put' || op === 'kv.register') return pairBytes(body);
  if (op === 'kv.txn') return txnBytes(body);
  if (op === 'kv.history') return body.key.length;
  return op === 'kv.range' || op === 'kv.delete' ? rangeBytes(body) : 0;
}

/** An estimate of the bytes of keys and values in an answer. */
export const weightOf = (answer: Answer): number => ('result' in answer ? weightOfResult(answer.result) : 0);

export const sizeOfResult = (result: Result): ResultSize => ({
  pairs: rowsOfResult(result),
  bytes: weightOfResult(result),
});

function weightOfResult(result: Result): number {
  switch (result.op) {
    case 'kv.range':
      return weightOfAll(result.body.kvs);
    case 'kv.put':
      return weightOfAll(result.body.prev_kv === null ? [] : [result.body.prev_kv]);
    case 'kv.delete':
      return weightOfAll(result.body.prev_kvs);
    case 'kv.txn':
      return weightOfTxn(result.body);
    case 'kv.history':
    case 'watch.follow':
      return weightOfAll(result.body.events.map(({ kv }) => kv));
    case 'election.leader':
      return pairBytes(result.body.kv);
    case 'lease.timetolive':
      return result.body.keys.reduce((sum, key) => sum + key.length, 0);
    case 'watch.history':
      return eventsBytes(result.body.events);
    default:
      return 0;
  }
}

/** What sending the answer costs, in the measure of cost.ts. */
export const answerCost = (answer: Answer): number => weightOf(answer) + KEY_COST_BYTES * rowsOf(answer);

/** Too many or too large to encode in one turn of the event loop. */
export const areMany = (kvs: readonly KeyValue[]): boolean =>
  kvs.length > ROWS_AT_ONCE || weightOfAll(kvs) > BYTES_AT_ONCE;

/** Like `areMany`, for an answer of the given weight. */
export const isLarge = (answer: Answer, weight: number): boolean =>
  weight > BYTES_AT_ONCE || rowsOf(answer) > ROWS_AT_ONCE;

export const ROWS_AT_ONCE = 1_000;
const BYTES_AT_ONCE = 256 * 1024;

/** The pairs, or other rows, in an answer. Each response of a transaction is one too. */
export const rowsOf = (answer: Answer): number => ('result' in answer ? rowsOfResult(answer.result) : 0);

function rowsOfResult(result: Result): number {
  switch (result.op) {
    case 'kv.range':
      return result.body.kvs.length;
    case 'kv.delete':
      return result.body.prev_kvs.length;
    case 'kv.txn':
      return rowsOfTxn(result.body);
    case 'lease.list':
      return result.body.leases.length;
    case 'lease.timetolive':
      return result.body.keys.length;
    case 'watch.history':
    case 'watch.follow':
      return result.body.events.length;
    default:
      return 0;
  }
}

const rowsOfTxn = (txn: TxnResult): number =>
  txn.responses.reduce((sum, response) => {
    if ('range' in response) return sum + 1 + response.range.kvs.length;
    if ('put' in response) return sum + 1;
    return sum + 1 + ('delete' in response ? response.delete.prev_kvs.length : rowsOfTxn(response.txn));
  }, 0);

/** A long list is sampled, because visiting every pair would be a large part of the cost of the answer. */
export function weightOfAll(kvs: readonly KeyValue[]): number {
  const stride = Math.ceil(kvs.length / ROWS_AT_ONCE) || 1;
  let sum = 0;
  for (let position = 0; position < kvs.length; position += stride) sum += pairBytes(kvs[position] as KeyValue);
  return sum * stride;
}

const weightOfTxn = (txn: TxnResult): number =>
  txn.responses.reduce((sum, response) => sum + weightOfOperation(response), 0);

function weightOfOperation(result: OperationResult): number {
  if ('range' in result) return weightOfAll(result.range.kvs);
  if ('put' in result) return result.put.prev_kv === null ? 0 : weightOfAll([result.put.prev_kv]);
  return 'delete' in result ? weightOfAll(result.delete.prev_kvs) : weightOfTxn(result.txn);
}
