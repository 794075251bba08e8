/**
 * Recognizes the *wide* transactions of the client's recipes, which name several keys to take at once. If a limit
 * rejects one, the client repeats it with fewer keys (client/recipes/contention.ts). So only the rejection of a single
 * key shows that the limit is reached. A client does not mark such a request, so its keys must tell.
 */
import { readLockKey } from '../../../common/api/lock-keys.js';
import { toName } from '../../../common/api/ranges.js';
import type { PutRequest } from '../../../common/api/store-types.js';
import { putsOf } from '../../../common/api/transactions.js';
import type { Request } from '../../../common/operations/registry.js';

export function isWideTransaction({ op, body }: Request): boolean {
  if (op !== 'kv.txn' || body.failure.length > 0) return false;
  const hasOnlySteps = body.success.every((operation) => 'txn' in operation);
  return hasOnlySteps && putsOf({ txn: body }).filter(takesKey).length > 1;
}

/** Whether the put numbers an item of a priority queue, or claims a task or a partition. */
function takesKey({ key, lease }: PutRequest): boolean {
  const name = toName(key);
  if (lease === 0n) return /\/\d{5}\/\d{16}$/.test(name);
  return name.includes('/claim/') || readLockKey(name, lease)?.is_certain === true;
}
