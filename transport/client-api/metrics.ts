/** The client API's metrics: the latency and the outcome of each kind of request. */
import { count, doubling } from '../../common/base/histogram.js';
import { declarationOf } from '../../common/operations/registry.js';
import type { ClientApiCounter, Served, ServedKind } from '../ports/client-api.js';

/** The bound of the first bucket, in seconds. Each further bucket doubles it. */
const FIRST_S = 0.0005;
const BUCKETS = 15;

/** The counters of one endpoint since it was opened. They count messages, not the requests in them. */
export interface EndpointTally {
  messages: number;
  errors: number;
  last_error: string;
  /** From a message's arrival until its last answer left. */
  took_ms: number;
}

export const newTally = (): EndpointTally => ({ messages: 0, errors: 0, last_error: '', took_ms: 0 });

/** The `type` label of the request metrics: etcd's name if etcd times that request, else the operation's name. */
export const metricTypeOf = (kind: ServedKind): string =>
  kind === 'kv.txn.readonly' ? 'ReadonlyTxn' : (declarationOf(kind).metric ?? kind);

export function createClientApiCounter(): ClientApiCounter {
  const served = new Map<ServedKind, Served>();
  const meters = { served, streams_opened: 0 };
  const servedOf = (kind: ServedKind): Served =>
    served.getOrInsertComputed(kind, () => ({ ok: doubling(FIRST_S, BUCKETS), failed: doubling(FIRST_S, BUCKETS) }));
  return {
    meters,
    answered: (kind, took_ms, ok) => count(ok ? servedOf(kind).ok : servedOf(kind).failed, took_ms / 1_000),
    streamOpened: () => {
      meters.streams_opened++;
    },
  };
}
