/**
 * Has nats.js 2 open our connections' sockets with handshake.ts. Its options cannot say "TLS as the server is set up",
 * and it checks an IP address against `localhost`. It also leaves the socket of a dial that timed out open: when a
 * frozen server later ends that, nats.js dials beside its working connection, and feeds both to one parser.
 */
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'nats';
import { NodeTransport } from 'nats/lib/src/node_transport.js';
import { type Greeted, handshake } from './handshake.js';

/** A server as nats.js dials it: `hostname` is an address if it has resolved `tlsName`. */
interface Server {
  readonly hostname: string;
  readonly port: number;
  readonly tlsName: string;
  /** It was discovered through another server. */
  readonly gossiped?: boolean;
}

/** The dials of one connection: the first, and those of its reconnects. */
export class Dialler {
  /** The likely reason if the dial then times out without a greeting. */
  certificateError: unknown;
  /** The name by which a server was last reached. */
  #name = '';

  /** The options with which nats.js uses this dialler. */
  use(options: ConnectionOptions): ConnectionOptions {
    if (!isInstalled) install();
    return Object.assign({ [DIALLER]: this }, options);
  }

  async dial(server: Server, { tls }: ConnectionOptions, signal: AbortSignal): Promise<Greeted> {
    const { hostname: host, port } = server;
    // Servers name each other by address, and usually share a certificate for the name by which they were found.
    const isNameless = server.gossiped === true && isIP(host) !== 0 && this.#name !== '';
    const identities = isNameless ? ([this.#name, host] as const) : ([server.tlsName || host] as const);
    const target = { host, port, identities, tls: tls ?? undefined };
    const greeted = await handshake(target, signal, (error) => (this.certificateError = error));
    this.certificateError = undefined;
    if (isIP(identities[0]) === 0) this.#name = identities[0];
    return greeted;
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

async function connectWith(this: NodeTransport, server: Server, options: ConnectionOptions): Promise<void> {
  const dialler = (options as Record<string, Dialler>)[DIALLER] as Dialler;
  const abandoned = new AbortController();
  const close = this.close.bind(this);
  this.options = options;
  this.close = (error) => {
    if (!this.connected) abandoned.abort();
    return close(error);
  };
  const { socket, greeting } = await dialler.dial(server, options, abandoned.signal);
  this.socket = socket;
  this.yields.push(greeting);
  this.connected = true;
  this.setupHandlers();
  this.signal.resolve();
  socket.resume();
}
