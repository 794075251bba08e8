/** Passes the calls and watch streams of a node's etcd API to its actors, and counts them like those over NATS. */
import { kindOf } from '../transport/ports/client-api.js';
import type { OwnNode } from '../transport/ports/own-node.js';
import { clientHandlers } from './client-handlers.js';
import type { System } from './dispatch.js';
import type { NodePorts } from './ports.js';
import type { NodeServices } from './services.js';
import { statusNow } from './shared-status.js';

export function ownNodeOf(system: System, ports: NodePorts, services: NodeServices): Omit<OwnNode, 'onStepDown'> {
  const { clientApi, clock } = ports;
  const handlers = clientHandlers(system, ports, services);
  return {
    status: () => statusNow(system)?.routing() ?? null,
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
    vouchFor: services.tokens.vouchFor,
  };
}
