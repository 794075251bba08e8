/**
 * Connects nats.js's parser and its output buffer straight to the socket of a login. Its own transport passes each read
 * through an asynchronous generator, and gives each message two new ArrayBuffers and each write a promise.
 * `resubscribe` is here too, because it also uses nats.js's private protocol object.
 */
import type { Socket } from 'node:net';
import type { NatsConnection, Subscription, SubscriptionOptions } from 'nats';
import { plainBytes } from '../../../common/base/bytes.js';

type Subscribed = Subscription & Pick<SubscriptionOptions, 'queue'> & Required<Pick<SubscriptionOptions, 'callback'>>;

/** `msgBuf` has the start of a message that goes on in later reads, and `ma` has that message's arguments. */
interface Parser {
  readonly ma: { readonly size: number };
  readonly msgBuf?: { readonly length: number; grow(bytes: number): void };
  parse(bytes: Uint8Array): void;
}

/** What we use of a connection's private `protocol`. */
interface Protocol {
  readonly parser: Parser;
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
    const { parser } = protocol;
    try {
      // The parser takes several views of each message, and those of a Buffer cost more.
      parser.parse(plainBytes(bytes));
      // The parser would double its buffer again and again, and copy a large message each time.
      parser.msgBuf?.grow(parser.ma.size - parser.msgBuf.length);
    } catch (error) {
      socket.destroy(error as Error);
    }
  });
  // Encodes with Buffer.from, because small Buffers share a pool and need no new ArrayBuffer.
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
 * Makes the server announce each subscription to the other servers again.
 *
 * A queue group is announced whenever its size changes, so a second member joins it for a moment, and nothing is lost.
 * That matters for the leader: a request without a reply subject is never retried. A plain subscription is ended and
 * made again. It keeps its id, and with that the messages on their way to this process. But a message that reaches the
 * server in between is lost. The server announces nothing while another process there has the same plain subscription.
 */
export function resubscribe(nats: NatsConnection): void {
  const protocol = protocolOf(nats);
  // [safety] The subscriptions of a former leader must not come back.
  const [first, ...others] = protocol.subscriptions.all().filter((each) => !each.isDraining());
  if (first === undefined || nats.isDraining()) return;
  const unsub = (each: Subscribed): string => `UNSUB ${each.getID()}\r\n`;
  const sub = (each: Subscribed): string => `SUB ${each.getSubject()} ${each.queue ?? ''} ${each.getID()}\r\n`;
  // Ending the first subscription (for echoes) frees a slot: the connection may be at its subscription limit.
  protocol.sendCommand(unsub(first));
  for (const each of others) {
    const { queue } = each;
    if (queue === undefined) {
      protocol.sendCommand(unsub(each) + sub(each));
      continue;
    }
    const second = nats.subscribe(each.getSubject(), { queue, callback: each.callback.bind(each) });
    second.drain().catch(() => undefined);
  }
  protocol.sendCommand(sub(first));
}
