/**
 * Has nats.js 2 leave the dialling of our connections to dialler.ts. Its options cannot say "TLS as the server is set
 * up", and it checks an IP address against `localhost`. It paces its dials by the wall clock, waits for its timeout
 * when a server closes the socket during the login, and leaves the socket of a dial that timed out open. It never
 * settles a flush that is pending when the connection closes.
 */
import { randomUUID } from 'node:crypto';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ConnectionOptions } from 'nats';
import { Connect, ProtocolHandler } from 'nats/lib/nats-base-client/protocol.js';
import { NodeTransport } from 'nats/lib/src/node_transport.js';
import { LoginEnded } from '../errors.js';
import { Handover } from './handover.js';
import { awaitLogin, type Greeted, infoIn } from './handshake.js';

/** What a dialler needs of nats.js's side of a connection. */
export interface Protocol {
  /** Calls `openSocket`, logs in and renews the subscriptions. */
  dial(): Promise<void>;
  /** Logs in on a second socket while `dial` waits. If that login succeeds first, `dial` goes on with its socket. */
  overtake(spare: Greeted, won: () => void): Promise<void>;
  /** Logs in on a second socket, and moves the open connection there. Rejects if either is lost first. */
  handOver(spare: Greeted, overlap_ms: number, moved: () => void): Promise<void>;
  socket(): Socket;
  close(): void;
  isClosed(): boolean;
  onClose(listener: () => void): void;
}

export interface Dials {
  connect(protocol: Protocol): Promise<void>;
  reconnect(protocol: Protocol): Promise<void>;
  /** `signal` destroys the socket. */
  openSocket(signal: AbortSignal): Promise<Greeted>;
}

/**
 * The option that marks our connections. The program's others share the classes, and are left as they are. So are those
 * of another copy of this package, which has its own name for it. nats.js would drop an option that a symbol names.
 */
const DIALS = `quorateDials-${randomUUID()}`;
let isInstalled = false;

/** The options with which nats.js uses `dials`. */
export function dialledBy(dials: Dials, options: ConnectionOptions): ConnectionOptions {
  if (!isInstalled) install();
  return Object.assign({ [DIALS]: dials }, options);
}

const dialsIn = (options: ConnectionOptions): Dials | undefined => (options as Record<string, Dials>)[DIALS];

interface Handler {
  dodialLoop: (this: ProtocolHandler) => Promise<void>;
  disconnected: (this: ProtocolHandler, error?: Error) => Promise<void>;
}

interface Transport {
  connect: (this: NodeTransport, ...given: Parameters<NodeTransport['connect']>) => Promise<void>;
}

function install(): void {
  isInstalled = true;
  const transport: Transport = NodeTransport.prototype;
  const handler: Handler = ProtocolHandler.prototype;
  const { connect } = transport;
  const { dodialLoop, disconnected } = handler;
  transport.connect = function (server, options) {
    const dials = dialsIn(options);
    return dials === undefined ? connect.call(this, server, options) : openTransport(this, dials, options);
  };
  handler.dodialLoop = function () {
    const dials = dialsIn(this.options);
    return dials === undefined ? dodialLoop.call(this) : dialLoop(this, dials);
  };
  handler.disconnected = async function (error) {
    // `connectError` is set until a login has succeeded.
    if (dialsIn(this.options) === undefined || this.connectError === undefined) await disconnected.call(this, error);
    else this.connectError(new LoginEnded(undefined, { cause: error }));
  };
}

/** A connection with `info` counts as connected. */
function forgetInfo(handler: { info?: unknown }): void {
  handler.info = undefined;
}

function dialLoop(handler: ProtocolHandler, dials: Dials): Promise<void> {
  handler.server = handler.servers.getCurrentServer();
  forgetInfo(handler);
  // Its pings would give up on a slow login.
  handler.heartbeats.cancel();
  const protocol: Protocol = {
    dial: () => dial(handler),
    overtake: (spare, won) => overtake(handler, spare, won),
    handOver: (spare, overlap_ms, moved) => handOver(handler, spare, overlap_ms, moved),
    socket: () => (handler.transport as NodeTransport).socket,
    close: () => void handler.close(),
    isClosed: () => handler.isClosed(),
    onClose: (listener) => void handler.closed.then(listener),
  };
  if (handler.connectedOnce) return dials.reconnect(protocol);
  // This rejects the pending flushes.
  protocol.onClose(() => handler.resetOutbound());
  return dials.connect(protocol);
}

async function dial(handler: ProtocolHandler): Promise<void> {
  const { lastError } = handler;
  try {
    await handler.dial(handler.server);
  } catch (error) {
    forgetInfo(handler);
    // nats.js only stores a server's error, unless the credentials are at fault.
    const refusal = handler.lastError === lastError ? undefined : handler.lastError?.message;
    throw error instanceof LoginEnded && refusal !== undefined ? new LoginEnded(refusal) : error;
  }
}

async function openTransport(transport: NodeTransport, dials: Dials, options: ConnectionOptions): Promise<void> {
  const abandoned = new AbortController();
  const close = transport.close.bind(transport);
  transport.options = options;
  transport.close = (error) => {
    if (!transport.connected) abandoned.abort();
    return close(error);
  };
  const greeted = await dials.openSocket(abandoned.signal);
  // nats.js writes CONNECT and PING separately. If a full server has closed by then, the second write would fail, and
  // Node.js would discard the server's reason unread.
  greeted.socket.cork();
  void nextTurn().then(() => greeted.socket.uncork());
  useSocket(transport, greeted);
}

/** The result's greeting includes the answer to the login. nats.js takes that greeting for an update. */
async function logIn(handler: ProtocolHandler, { socket, greeting }: Greeted): Promise<Greeted> {
  const { nonce, headers } = infoIn(greeting);
  const login = Object.assign(new Connect(handler.transport, handler.options, nonce), {
    headers,
    no_responders: headers,
  });
  socket.write(`CONNECT ${JSON.stringify(login)}\r\nPING\r\n`);
  return { socket, greeting: Buffer.concat([greeting, await awaitLogin(socket)]) };
}

async function overtake(handler: ProtocolHandler, spare: Greeted, won: () => void): Promise<void> {
  const transport = handler.transport as NodeTransport;
  const admitted = await logIn(handler, spare);
  if (handler.connected || transport.isClosed || spare.socket.destroyed) return;
  won();
  transport.socket.removeAllListeners('close').destroy();
  // nats.js takes the pong for the end of its own login.
  useSocket(transport, admitted);
}

async function handOver(
  handler: ProtocolHandler,
  spare: Greeted,
  overlap_ms: number,
  moved: () => void,
): Promise<void> {
  const transport = handler.transport as NodeTransport;
  const admitted = await logIn(handler, spare);
  // By then, nats.js has parsed all that it has read.
  await nextTurn();
  const isOpen = handler.connected && !handler.isClosed() && !transport.isClosed && !transport.socket.destroyed;
  if (!isOpen || spare.socket.destroyed) throw new Error('the connection was lost');
  const handover = new Handover(handler);
  useSocket(transport, admitted);
  const done = handover.run(overlap_ms);
  moved();
  await done;
}

function useSocket(transport: NodeTransport, { socket, greeting }: Greeted): void {
  ignoreLateErrors(socket);
  transport.socket = socket;
  transport.yields.push(greeting);
  transport.connected = true;
  transport.setupHandlers();
  transport.signal.resolve();
  socket.resume();
}

/**
 * nats.js removes all listeners from a socket that it closes. The error of a write that has just failed comes a tick
 * later, and without a listener it would end the process.
 */
function ignoreLateErrors(socket: Socket): void {
  const removeAllListeners = socket.removeAllListeners.bind(socket);
  socket.removeAllListeners = (...event) => removeAllListeners(...event).on('error', () => undefined);
}
