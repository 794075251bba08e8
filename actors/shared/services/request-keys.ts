/** The keys by which statistics and the log describe a request. */
import type { TxnRequest } from '../../../common/api/store-types.js';
import { contenders } from '../../../common/operations/lock-queue.js';
import type { Request } from '../../../transport/ports/client-api.js';
import type { sourceOf } from './traffic-counter.js';

export type Keys = Parameters<typeof sourceOf>[1];

/** The keys under whose prefix the request is counted. */
export function rangeOf({ op, body }: Request): Keys {
  if (op === 'kv.txn') return rangeOfTxn(body);
  if (op === 'watch.history' || op === 'watch.follow') return body.ranges[0];
  if (op === 'lock.lock' || op === 'election.campaign') return contenders(body.name);
  if ('holder' in body) return contenders(body.name);
  if (op === 'kv.register') return body;
  return op === 'kv.range' || op === 'kv.put' || op === 'kv.delete' || op === 'kv.history' ? body : undefined;
}

/** Its first write, or else its first read. */
function rangeOfTxn({ compare, success, failure }: TxnRequest): Keys {
  const operations = [...success, ...failure];
  const first = operations.find((operation) => !('range' in operation)) ?? operations[0];
  if (first === undefined) return compare[0];
  if ('txn' in first) return rangeOfTxn(first.txn);
  if ('put' in first) return first.put;
  return 'range' in first ? first.range : first.delete;
}
