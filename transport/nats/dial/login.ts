/**
 * Makes nats.js 2 log in on a socket that we have opened, because its own dialling falls short. Its options cannot say
 * "TLS as the server is set up", it cannot abort a login, and it leaves the socket of a dial that timed out open.
 *
 * Its `connect` takes no socket, so this file joins the three private parts of a connection itself: the *transport*
 * moves bytes, the *protocol* reads and writes NATS's commands, and the *connection* has the public methods.
 */
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ConnectionOptions, NatsConnection } from 'nats';
import { NatsConnectionImpl, ProtocolHandler, setTransportFactory } from 'nats/lib/nats-base-client/internal_mod.js';
import { nodeResolveHost, NodeTransport } from 'nats/lib/src/node_transport.js';
import type { Server } from '../../../machines/nats/connection.machine.js';
import { LoginEnded } from '../errors.js';
import { refusalIn } from './greeting.js';
import type { Reached } from './server-pool.js';
import { useSocketDirectly } from './socket-io.js';

/** An ordinary connection of nats.js. It has one socket to one server, and never reconnects. */
export interface Login {
  readonly nats: NatsConnection;
  readonly socket: Socket;
  readonly server: Server;
}

/** The types of nats.js declare this constructor as private. */
const Connection = NatsConnectionImpl as unknown as new (
  options: ConnectionOptions,
) => NatsConnectionImpl & NatsConnection;

/** Rejects with a LoginEnded if the server closes the socket. After a failure, the socket is closed. */
export async function logIn({ socket, greeting, server }: Reached, options: ConnectionOptions): Promise<Login> {
  if (socket.destroyed) throw new LoginEnded(refusalIn(greeting.toString()));
  const transport = new GreetedTransport(socket, greeting);
  try {
    const nats = new Connection({ ...options, servers: server.address, reconnect: false });
    nats.protocol = new ProtocolHandler(nats.options, nats);
    await dialOver(transport, nats.protocol);
    useSocketDirectly(nats, socket);
    void passOnStatuses(nats);
    // nats.js never settles a flush that is pending when its connection closes. This rejects it.
    void nats.closed().then(() => nats.protocol.resetOutbound());
    return { nats, socket, server };
  } catch (error) {
    socket.destroy();
    throw transport.failure ?? error;
  }
}

/** The protocol gets its transport from the process's one factory, which is ours only while this function runs. */
function dialOver(transport: NodeTransport, protocol: ProtocolHandler): Promise<void> {
  protocol.server = protocol.servers.getCurrentServer();
  setTransportFactory({ factory: () => transport });
  const loggedIn = protocol.dial(protocol.server);
  setTransportFactory({ factory: () => new NodeTransport(), dnsResolveFn: nodeResolveHost });
  return loggedIn;
}

/** Feeds the iterators of `nats.status()`. */
async function passOnStatuses(nats: NatsConnectionImpl): Promise<void> {
  for await (const status of nats.protocol.status()) {
    for (const listener of nats.listeners) listener.push(status);
  }
}

/** A transport whose socket is open already, and has received the server's greeting. */
class GreetedTransport extends NodeTransport {
  /** Why it was first closed. */
  failure: unknown;
  readonly #socket: Socket;
  /** All that the server has sent during the login. It may end with the reason of a refusal. */
  #received: string;

  constructor(socket: Socket, greeting: Buffer) {
    super();
    this.#socket = socket;
    this.#received = greeting.toString();
    this.yields.push(greeting);
  }

  override connect(_server: unknown, options: ConnectionOptions): Promise<void> {
    const socket = this.#socket;
    socket.on('data', (bytes: Buffer) => (this.#received += bytes.toString()));
    // nats.js removes all listeners from a socket that it closes. The error of a write that has just failed comes a
    // tick later, and without a listener it would crash the process.
    const removeAllListeners = socket.removeAllListeners.bind(socket);
    socket.removeAllListeners = (...event: [string?]) => removeAllListeners(...event).on('error', () => undefined);
    // nats.js writes CONNECT and PING separately. If a full server has closed by then, the second write would fail, and
    // Node.js would discard the server's reason unread.
    socket.cork();
    void nextTurn().then(() => socket.uncork());
    this.options = options;
    this.socket = socket;
    this.connected = true;
    this.setupHandlers();
    this.signal.resolve();
    socket.resume();
    return Promise.resolve();
  }

  override close(error?: Error): Promise<void> {
    this.failure ??= this.#socket.destroyed ? new LoginEnded(refusalIn(this.#received), { cause: error }) : error;
    return super.close(error);
  }
}
