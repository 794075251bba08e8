/**
 * Shortens the way between a socket and nats.js 2, which passes each read through a transpiled async generator, and
 * gives each write a promise and two buffers of its own. With few callers that is a good part of a node's work.
 */
import type { Socket } from 'node:net';
import type { NatsConnection } from 'nats';

/** The private parts of nats.js that are used. A reconnect replaces the transport and the parser. */
interface Protocol {
  readonly transport: Transport;
  readonly parser: { parse(bytes: Uint8Array): void };
  readonly outbound: { buffers: Uint8Array[]; byteLength: number; pack(): void };
  sendCommand: (command: string | Uint8Array, ...payloads: Uint8Array[]) => void;
  prepare: () => unknown;
}

interface Transport {
  readonly socket: Socket | undefined;
  readonly isClosed: boolean;
  /** What was read and is not parsed yet. */
  readonly yields: Uint8Array[];
  readonly signal: { resolve(): void };
  setupHandlers: () => void;
  send: (bytes: Uint8Array) => void;
}

export function useDirectIo(connection: NatsConnection): void {
  const { protocol } = connection as unknown as { readonly protocol: Protocol };
  const { outbound, prepare, sendCommand } = protocol;
  protocol.sendCommand = (command, ...payloads) =>
    sendCommand.call(protocol, typeof command === 'string' ? Buffer.from(command) : command, ...payloads);
  outbound.pack = () => {
    if (outbound.buffers.length > 1) outbound.buffers = [Buffer.concat(outbound.buffers, outbound.byteLength)];
  };
  protocol.prepare = () => {
    const pong = prepare.call(protocol);
    const { transport } = protocol;
    const { setupHandlers } = transport;
    transport.setupHandlers = () => {
      setupHandlers.call(transport);
      shorten(protocol, transport);
    };
    return pong;
  };
  shorten(protocol, protocol.transport);
}

function shorten(protocol: Protocol, transport: Transport): void {
  const { socket } = transport;
  if (socket === undefined) return;
  // A failed write closes the socket, which nats.js notices.
  transport.send = (bytes) => void (transport.isClosed || socket.write(bytes));
  socket.removeAllListeners('data').on('data', (bytes: Buffer) => {
    // [safety] Nothing overtakes the server's greeting, which nats.js has read ahead.
    if (transport.yields.length > 0) {
      transport.yields.push(bytes);
      return transport.signal.resolve();
    }
    try {
      protocol.parser.parse(bytes);
    } catch (error) {
      socket.destroy(error as Error);
    }
  });
}
