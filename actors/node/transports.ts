/** Connects a node's transports to its handlers, and waits for NATS if it is not up yet. */
import { Backoff, failureOf, mayPass } from '../../transport/ports/reconnect-policy.js';
import type { NodePorts } from '../shared/ports.js';
import { clientHandlers } from './client-handlers.js';
import type { JoinInput } from './join-input.js';
import { peerHandlers } from './peer-handlers.js';

export async function openTransports(input: JoinInput, signal: AbortSignal): Promise<void> {
  const { ports, settings, services, self, system, inbox } = input;
  const fromPeers = peerHandlers(system, ports, settings, services, (event) => inbox.receive?.(event));
  const fromClients = clientHandlers(system, ports, services);
  await retryUntilConnected(ports, signal, () => ports.peers.open(self, fromPeers));
  await retryUntilConnected(ports, signal, () => ports.clientApi.open(self, fromClients));
}

/** Retries while NATS is unreachable, as it may start after the nodes. A prompt rejection by NATS is final. */
async function retryUntilConnected(
  { clock, logger, random }: NodePorts,
  signal: AbortSignal,
  open: () => Promise<void>,
): Promise<void> {
  const backoff = new Backoff(random);
  for (let failures = 0; ; failures++) {
    try {
      await open();
      if (failures > 0) logger.info('connected to NATS');
      return;
    } catch (error) {
      if (signal.aborted || !mayPass(error)) throw error;
      if (failures === 0) logger.warn('waiting for a NATS server', { code: 'waiting-for-nats', reason: error.message });
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, backoff.next_ms(failureOf(error))));
    }
  }
}
