/** Counts the reads that the etcd API passes directly to its node, like requests that arrive over NATS. */
import type { RunningNode } from '../../actors/node.js';
import type { Buckets } from '../../machines/common/base/histogram.js';
import type { Clock } from '../../machines/common/base/clock.js';
import { createClientApiCounter, kindOf } from '../../transport/client-api/metrics.js';
import type { PendingRequest, ClientApiMeters } from '../../transport/ports/client-api.js';

type RequestTarget = Pick<RunningNode, 'request'>;

export interface CountedNode extends RequestTarget {
  readonly served: ClientApiMeters['served'];
}

export function countRequests(node: RequestTarget, clock: Clock): CountedNode {
  const counter = createClientApiCounter();
  const counted = (pending: PendingRequest): PendingRequest => {
    const began_ms = clock.now_ms();
    return {
      ...pending,
      answer: (given) => {
        counter.answered(kindOf(pending.request), clock.now_ms() - began_ms, given.ok);
        pending.answer(given);
      },
    };
  };
  return { served: counter.meters.served, request: (batch) => node.request(batch.map(counted)) };
}

export function together(one: ClientApiMeters['served'], other: ClientApiMeters['served']): ClientApiMeters['served'] {
  const sum = new Map(one);
  for (const [kind, served] of other) {
    const known = one.get(kind);
    const both = known && { ok: added(known.ok, served.ok), failed: added(known.failed, served.failed) };
    sum.set(kind, both ?? served);
  }
  return sum;
}

/** Both must have the same buckets. */
const added = (one: Buckets, other: Buckets): Buckets => ({
  ...one,
  counts: one.counts.map((count, at) => count + (other.counts[at] ?? 0)),
  sum: one.sum + other.sum,
});
