/** Passes the calls and watch streams of a node's etcd API to its actors, and counts them like those over NATS. */
import { kindOf } from '../transport/ports/client-api.js';
import type { OwnNode } from '../transport/ports/own-node.js';
import { clientApiHandlers, type InboundHandlers } from './inbound.js';
import type { NodePorts } from './ports.js';

export function ownNodeOf({ clientApi, clock }: NodePorts, inbound: InboundHandlers): OwnNode {
  const handlers = clientApiHandlers(inbound);
  return {
    status: () => inbound.clientApi?.status() ?? null,
    request: (pending) => {
      const began_ms = clock.now_ms();
      const answer: typeof pending.answer = (given) => {
        clientApi.counter.answered(kindOf(pending.request), clock.now_ms() - began_ms, given.ok);
        pending.answer(given);
      };
      handlers.received([{ ...pending, answer }]);
    },
    watch: (...opening) => {
      clientApi.counter.streamOpened();
      return handlers.watching(...opening);
    },
    vouchFor: (user) => inbound.vouchFor(user),
    onStepDown: (listener) => {
      inbound.steppedDown = listener;
    },
  };
}
