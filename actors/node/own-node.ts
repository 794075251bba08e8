/** Passes the calls and watch streams of a node's etcd API to its actors, and counts them like those over NATS. */
import { kindOf } from '../../transport/ports/client-api.js';
import type { OwnNode } from '../../transport/ports/own-node.js';
import { clientHandlers } from './client-handlers.js';
import type { System } from '../shared/messages/dispatch.js';
import type { NodePorts } from '../shared/ports.js';
import type { NodeServices } from '../shared/services/services.js';
import { statusNow } from '../shared/views/status.js';

export function ownNodeOf(system: System, ports: NodePorts, services: NodeServices): Omit<OwnNode, 'onStepDown'> {
  const { clientApi, clock } = ports;
  const handlers = clientHandlers(system, ports, services);
  return {
    status: () => statusNow(system)?.routing() ?? null,
    queue: () => clientApi.queue,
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
    identify: services.tokens.identify,
  };
}
