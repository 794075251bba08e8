/**
 * Connects nats.js's parser and its output buffer straight to the socket of a login. Its own transport passes each read
 * through an asynchronous generator, and gives each message two new ArrayBuffers and each write a promise.
 */
import type { Socket } from 'node:net';
import type { NatsConnection, Subscription } from 'nats';
import { plainBytes } from '../../../common/base/bytes.js';

type Subscribed = Subscription & { readonly queue?: string };

/** What we use of a connection's private `protocol`. */
interface Protocol {
  readonly parser: { parse(bytes: Uint8Array): void };
  readonly outbound: { readonly buffers: Uint8Array[]; reset(): void };
  readonly subscriptions: { all(): readonly Subscribed[] };
  sendCommand(command: string | Uint8Array, ...payloads: Uint8Array[]): void;
  flushPending(): void;
}

const protocolOf = (nats: NatsConnection): Protocol => (nats as unknown as { readonly protocol: Protocol }).protocol;

/** Call this once nats.js has logged in. It still learns from the socket that the connection has ended. */
export function useSocketDirectly(nats: NatsConnection, socket: Socket): void {
  const protocol = protocolOf(nats);
  socket.removeAllListeners('data').on('data', (bytes: Buffer) => {
    try {
      // The parser takes several views of each message, and those of a Buffer cost more.
      protocol.parser.parse(plainBytes(bytes));
    } catch (error) {
      socket.destroy(error as Error);
    }
  });
  // Small Buffers share a pool.
  const sendCommand = protocol.sendCommand.bind(protocol);
  protocol.sendCommand = (command, ...payloads) =>
    sendCommand(typeof command === 'string' ? Buffer.from(command) : command, ...payloads);
  protocol.flushPending = () => {
    const bytes = Buffer.concat(protocol.outbound.buffers);
    protocol.outbound.reset();
    if (bytes.length > 0) socket.write(bytes);
  };
}

/**
 * Ends each subscription and makes it again, so that the server announces it to the other servers. It keeps its id, and
 * with that the messages on their way to this process. A message that reaches the server in between is lost.
 */
export function resubscribe(nats: NatsConnection): void {
  const protocol = protocolOf(nats);
  for (const subscription of protocol.subscriptions.all()) {
    // [safety] The subscriptions of a former leader must not come back.
    if (subscription.isDraining()) continue;
    const id = subscription.getID();
    protocol.sendCommand(`UNSUB ${id}\r\nSUB ${subscription.getSubject()} ${subscription.queue ?? ''} ${id}\r\n`);
  }
}
