/**
 * Has nats.js 2 open our connections' sockets with handshake.ts. Its options cannot say "TLS as the server is set up",
 * and it checks an IP address against `localhost`. It also leaves the socket of a dial that timed out open: when a
 * frozen server later ends that, nats.js dials beside its working connection, and feeds both to one parser.
 */
import type { ConnectionOptions } from 'nats';
import { NodeTransport } from 'nats/lib/src/node_transport.js';
import type { Reached, Server, ServerPool } from './server-pool.js';

/** The dials of one connection: the first, and those of its reconnects. The pool chooses the server, not nats.js. */
export class Dialler {
  /** The likely reason if the dial then times out without a greeting. */
  certificateError: unknown;
  /** The one that greeted last. nats.js's `getServer()` names the one that it would have dialled. */
  server: Server | undefined;
  #tls: ConnectionOptions['tls'];

  constructor(readonly pool: ServerPool) {}

  /** The options with which nats.js uses this dialler. */
  use(options: ConnectionOptions): ConnectionOptions {
    if (!isInstalled) install();
    this.#tls = options.tls;
    return Object.assign({ [DIALLER]: this, resolve: false }, options);
  }

  async dial(signal: AbortSignal): Promise<Reached> {
    const guessFailed = (error: unknown): void => {
      this.certificateError = error;
    };
    const reached = await this.pool.dial({ tls: this.#tls, signal, guessFailed });
    this.certificateError = undefined;
    this.server = reached.server;
    return reached;
  }

  async leaveIfSilent(signal: AbortSignal): Promise<void> {
    if (this.server !== undefined) await this.pool.leaveIfSilent(this.server, { tls: this.#tls, signal });
  }
}

/** The option that marks our connections. The program's others share the class, and are left as they are. */
const DIALLER = 'quorateDialler';
let isInstalled = false;

function install(): void {
  isInstalled = true;
  const prototype: { connect: typeof connectWith } = NodeTransport.prototype;
  const { connect } = prototype;
  prototype.connect = function (server, options) {
    return (DIALLER in options ? connectWith : connect).call(this, server, options);
  };
}

type Proposed = Parameters<NodeTransport['connect']>[0];

async function connectWith(this: NodeTransport, _proposed: Proposed, options: ConnectionOptions): Promise<void> {
  const dialler = (options as Record<string, Dialler>)[DIALLER] as Dialler;
  const abandoned = new AbortController();
  const close = this.close.bind(this);
  this.options = options;
  this.close = (error) => {
    if (!this.connected) abandoned.abort();
    // The server has greeted, but the login has failed.
    else if (error !== undefined && dialler.server !== undefined) dialler.pool.tryLast(dialler.server);
    return close(error);
  };
  const { socket, greeting } = await dialler.dial(abandoned.signal);
  this.socket = socket;
  this.yields.push(greeting);
  this.connected = true;
  this.setupHandlers();
  this.signal.resolve();
  socket.resume();
}
