/**
 * Makes nats.js 2 log in on a socket that we have opened, because its own dialling falls short. Its options cannot say
 * "TLS as the server is set up", it checks an IP address against `localhost`, and it leaves the socket of a dial that
 * timed out open.
 */
import { randomUUID } from 'node:crypto';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect, type ConnectionOptions, type NatsConnection } from 'nats';
import { NodeTransport } from 'nats/lib/src/node_transport.js';
import type { Server } from '../../../machines/nats/connection.machine.js';
import { LoginEnded } from '../errors.js';
import { refusalIn } from './handshake.js';
import type { Reached } from './server-pool.js';
import { useSocketDirectly } from './socket-io.js';

/** An ordinary connection of nats.js. It has one socket to one server, and never reconnects. */
export interface Login {
  readonly nats: NatsConnection;
  readonly socket: Socket;
  readonly server: Server;
}

/**
 * The option that marks our connections. The program's other connections share the class, and are left unchanged. So
 * are the connections of another copy of this package, which uses another name. It is a string, because nats.js would
 * drop an option whose key is a symbol.
 */
const OPEN = `quorateOpen-${randomUUID()}`;
type Open = (transport: NodeTransport) => void;
let isInstalled = false;

function install(): void {
  isInstalled = true;
  const prototype: { connect: (this: NodeTransport, ...given: Parameters<NodeTransport['connect']>) => Promise<void> } =
    NodeTransport.prototype;
  const original = prototype.connect;
  prototype.connect = function (server, options) {
    const open = (options as Record<string, Open | undefined>)[OPEN];
    if (open === undefined) return original.call(this, server, options);
    this.options = options;
    return Promise.resolve(open(this));
  };
}

/** Rejects with a LoginEnded if the server closes the socket. After a failure, the socket is closed. */
export async function logIn({ socket, greeting, server }: Reached, options: ConnectionOptions): Promise<Login> {
  if (!isInstalled) install();
  let received = greeting.toString();
  const receive = (bytes: Buffer): void => {
    received += bytes.toString();
  };
  let failure: unknown;
  const open: Open = (transport) => {
    // After a failure, nats.js would go on to the servers that the greeting announces.
    if (failure !== undefined || socket.destroyed) throw new LoginEnded(refusalIn(received));
    const close = transport.close.bind(transport);
    transport.close = (error) => {
      failure ??= socket.destroyed ? new LoginEnded(refusalIn(received), { cause: error }) : error;
      return close(error);
    };
    useSocket(transport, socket.on('data', receive), greeting);
  };
  try {
    const nats = await connect({ ...options, servers: server.address, resolve: false, reconnect: false, [OPEN]: open });
    useSocketDirectly(nats, socket);
    void nats.closed().then(() => rejectFlushes(nats));
    return { nats, socket, server };
  } catch (error) {
    socket.destroy();
    throw failure ?? error;
  }
}

function useSocket(transport: NodeTransport, socket: Socket, greeting: Buffer): void {
  // nats.js removes all listeners from a socket that it closes. The error of a write that has just failed comes a tick
  // later, and without a listener it would crash the process.
  const removeAllListeners = socket.removeAllListeners.bind(socket);
  socket.removeAllListeners = (...event: [string?]) => removeAllListeners(...event).on('error', () => undefined);
  // nats.js writes CONNECT and PING separately. If a full server has closed by then, the second write would fail, and
  // Node.js would discard the server's reason unread.
  socket.cork();
  void nextTurn().then(() => socket.uncork());
  transport.socket = socket;
  transport.yields.push(greeting);
  transport.connected = true;
  transport.setupHandlers();
  transport.signal.resolve();
  socket.resume();
}

/** nats.js never settles a flush that is pending when its connection closes. */
function rejectFlushes(nats: NatsConnection): void {
  (nats as unknown as { readonly protocol: { resetOutbound(): void } }).protocol.resetOutbound();
}
