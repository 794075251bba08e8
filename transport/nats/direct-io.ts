/**
 * Shortens the way between a socket and nats.js 2, which passes each read through a transpiled async generator, and
 * gives each write a promise and two buffers of its own. With few callers that is a good part of a node's work.
 */
import type { Socket } from 'node:net';
import type { NatsConnection } from 'nats';

/** Buffers of this average size are written as they are: joining them would cost more than a gathering write. */
const GATHERED_BYTES_MIN = 2048;

/** The private parts of nats.js that are used. A reconnect replaces the transport and the parser. */
interface Protocol {
  readonly transport: Transport;
  readonly parser: { parse(bytes: Uint8Array): void };
  readonly outbound: { readonly buffers: Uint8Array[]; readonly byteLength: number; reset(): void };
  readonly infoReceived: boolean;
  readonly connected: boolean;
  flushPending: () => void;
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
}

export function useDirectIo(connection: NatsConnection): void {
  const { protocol } = connection as unknown as { readonly protocol: Protocol };
  const { prepare, sendCommand } = protocol;
  protocol.sendCommand = (command, ...payloads) =>
    sendCommand.call(protocol, typeof command === 'string' ? Buffer.from(command) : command, ...payloads);
  protocol.flushPending = () => flush(protocol);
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

/** A failed write closes the socket, which nats.js notices. */
function flush({ infoReceived, connected, outbound, transport }: Protocol): void {
  if (!infoReceived || !connected || outbound.byteLength === 0) return;
  const { byteLength } = outbound;
  const buffers = outbound.buffers.splice(0);
  outbound.reset();
  const { socket } = transport;
  if (socket === undefined || transport.isClosed) return;
  if (byteLength < GATHERED_BYTES_MIN * buffers.length) return void socket.write(Buffer.concat(buffers, byteLength));
  socket.cork();
  for (const buffer of buffers) socket.write(buffer);
  socket.uncork();
}

function shorten(protocol: Protocol, transport: Transport): void {
  const { socket } = transport;
  if (socket === undefined) return;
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
