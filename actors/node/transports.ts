/** Connects a node's transports to its handlers, and waits for NATS if it is not up yet. */
import { clientHandlers } from './client-handlers.js';
import type { JoinInput } from './join-input.js';
import { peerHandlers } from './peer-handlers.js';

export async function openTransports(input: JoinInput, signal: AbortSignal): Promise<void> {
  const { ports, settings, services, self, system, inbox } = input;
  const fromPeers = peerHandlers(system, ports, settings, services, (event) => inbox.receive?.(event));
  const fromClients = clientHandlers(system, ports, services);
  let hasWaited = false;
  const waiting = ({ message: reason }: Error): void => {
    if (!hasWaited) ports.logger.warn('waiting for a NATS server', { code: 'waiting-for-nats', reason });
    hasWaited = true;
  };
  await ports.peers.open(self, fromPeers, waiting);
  signal.throwIfAborted();
  await ports.clientApi.open(self, fromClients, waiting);
  if (hasWaited) ports.logger.info('connected to NATS');
}
