/** What the router needs of the running replica, and which requests its copy can answer. */
import { isHeaderProbe } from '../../../common/api/default-requests.js';
import { normalize, spanOf } from '../../../common/api/ranges.js';
import type { KeyRange } from '../../../common/api/watch-types.js';
import { prefixEnd } from '../../../common/base/bytes.js';
import type { Request } from '../../../common/operations/registry.js';
import type { Replica } from '../core/replica.js';

export type LocalCopy = Pick<
  Replica,
  'status' | 'subscribe' | 'isConnected' | 'header' | 'read' | 'awaitCopy' | 'noteAnswer' | 'canWatch' | 'watch'
>;

export type Holds = (range: KeyRange) => boolean;

/** Without prefixes, the copy holds all keys. */
export function rangeCheck(prefixes: readonly Uint8Array[]): Holds {
  if (prefixes.length === 0) return () => true;
  const held = normalize(prefixes.map((key) => ({ key, range_end: prefixEnd(key) }))).map(spanOf);
  return (range) => {
    const { from, to } = spanOf(range);
    return held.some((span) => span.from <= from && from < span.to && to <= span.to);
  };
}

export function readsOnlyHeldKeys({ op, body }: Request<'kv.range' | 'kv.txn'>, holds: Holds): boolean {
  // Clients learn the cluster's log index from a linearizable probe.
  if (op === 'kv.range') return isHeaderProbe(body) ? body.serializable : holds(body);
  const operations = [...body.success, ...body.failure];
  return body.compare.every(holds) && operations.every((operation) => 'range' in operation && holds(operation.range));
}
