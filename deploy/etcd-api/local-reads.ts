/**
 * A node's etcd API passes reads and leadership transfers directly to that node, without NATS. All other requests go to
 * the cluster.
 */
import type { RunningNode } from '../../actors/node.js';
import type { ClusterClient } from '../../client/etcd-api/cluster-client.js';
import { isOutcome } from '../../client/connection/retry-policy.js';
import { errors, type QuorateError } from '../../machines/common/api/errors.js';
import type { Clock } from '../../machines/common/base/clock.js';
import { routeOf } from '../../machines/common/api/operations/registry.js';
import { ANONYMOUS } from '../../machines/common/api/principal.js';
import type { Answer, PendingRequest } from '../../transport/ports/client-api.js';

export type LocalNode = Pick<RunningNode, 'request'>;

/** The node may be waiting for a leader that is gone; after this time the request goes to the cluster. */
const TIMEOUT_MS = 1_000;

export function withLocalReads(cluster: ClusterClient, node: () => LocalNode | null, clock: Clock): ClusterClient {
  let gathered: PendingRequest[] = [];
  /** The requests of one turn of the event loop go to the node in one message. */
  const gather = (pending: PendingRequest, own: LocalNode): void => {
    gathered.push(pending);
    if (gathered.length > 1) return;
    clock.soon(() => {
      const batch = gathered;
      gathered = [];
      own.request(batch);
    });
  };
  return {
    ...cluster,
    request: async (request, how) => {
      const own = node();
      const route = routeOf(request);
      // As in etcd, a member that does not lead refuses, and does not forward the request.
      const alone = route === 'transfer';
      if (own === null || (route !== 'readIndex' && route !== 'local' && !alone)) return cluster.request(request, how);
      const began_ms = clock.now_ms();
      const timeout_ms = alone ? how.timeout_ms : Math.min(how.timeout_ms, TIMEOUT_MS);
      // As in etcd, a client reads its own writes at the same member, even with a serializable read.
      const requestLocally = (after_index: number): Promise<Answer> =>
        new Promise((answer) =>
          gather({ request, principal: ANONYMOUS, id: null, timeout_ms, term: null, after_index, answer }, own),
        );
      let answer = await requestLocally(cluster.seenIndex());
      // The node is behind a response that this server has sent, and may have neither a leader nor NATS. It then
      // answers from the state that it has; the caller knows what its own client has seen.
      if (route === 'local' && !answer.ok && answer.error.message === errors.Timeout.message)
        answer = await requestLocally(0);
      if (answer.ok) {
        cluster.noteSeen(answer.header, route === 'readIndex');
        return answer;
      }
      if (alone || !othersMayServe(answer.error)) throw answer.error;
      const left_ms = how.timeout_ms - (clock.now_ms() - began_ms);
      return cluster.request(request, { ...how, timeout_ms: Math.max(1, left_ms) });
    },
  };
}

const othersMayServe = (error: QuorateError): boolean =>
  !isOutcome(error) || error.message === errors.NotSupportedForLearner.message;
