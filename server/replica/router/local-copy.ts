/** What the router needs of the running replica, and which keys of its copy a request reads or changes. */
import { isHeaderProbe } from '../../../common/api/default-requests.js';
import { forEachOperation } from '../../../common/api/transactions.js';
import type { KeyRange } from '../../../common/api/watch-types.js';
import { EMPTY, NUL } from '../../../common/base/bytes.js';
import type { Request } from '../../../common/operations/registry.js';
import { countedAs } from '../../../machines/limits/costs.js';
import type { Replica } from '../core/replica.js';

/** The public part of a replica. */
export type LocalCopy = Pick<Replica, keyof Replica>;

export function readsOnlyHeldKeys({ op, body }: Request<'kv.range' | 'kv.txn'>, { holds }: LocalCopy): boolean {
  // Clients learn the cluster's log index from a linearizable probe.
  if (op === 'kv.range') return isHeaderProbe(body) ? body.serializable : holds(body);
  const operations = [...body.success, ...body.failure];
  return body.compare.every(holds) && operations.every((operation) => 'range' in operation && holds(operation.range));
}

const single = (key: Uint8Array): KeyRange => ({ key, range_end: EMPTY });

/** The keys that a request may change. A lock counts as a put at the start of its queue. */
export function changedBy(request: Request, copy: LocalCopy): readonly KeyRange[] {
  const { op, body } = request;
  if (op === 'lease.revoke') return copy.holdsKeyOf(body.id) ? [{ key: NUL, range_end: NUL }] : [];
  if (op === 'lock.unlock') return [single(body.key)];
  if (op === 'election.resign') return [single(body.leader.key)];
  const operation = countedAs(request);
  if (operation === null || op === 'lease.grant') return [];
  const changed: KeyRange[] = [];
  forEachOperation({ compare: [], success: [operation], failure: [] }, (each) => {
    if ('put' in each) changed.push(single(each.put.key));
    else if ('delete' in each) changed.push(each.delete);
  });
  return changed;
}
