/** Helpers for servers: the listen address of a URL, starting to listen, and closing an HTTP server. */
import { once } from 'node:events';
import { lstatSync, unlinkSync } from 'node:fs';
import type { IncomingMessage, Server as HttpServer } from 'node:http';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Server } from 'node:net';
import { ConfigError } from '../config/config.js';

const EVERY_ADDRESS = '0.0.0.0';

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

export function listenAddressOf(url: string): ListenAddress {
  const { protocol, hostname, port } = new URL(url);
  // An IPv6 address has brackets only in a URL.
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  return { host, port: Number(port || (protocol === 'https:' ? 443 : 80)) };
}

/** Throws a ConfigError that names `what` and why it cannot be listened on. */
export async function listenAt(server: Server, { host, port }: ListenAddress, what: string): Promise<void> {
  const bind = (address: string) => once(server.listen({ host: address, port, exclusive: true }), 'listening');
  try {
    // As in etcd, 0.0.0.0 also listens on IPv6, if the machine has IPv6 and the port is free there.
    await (host === EVERY_ADDRESS ? bind('::').catch(() => bind(host)) : bind(host));
    surviveFailedAccepts(server);
  } catch (error) {
    throw unavailable(what, error);
  }
}

/** An accept fails while no file descriptor is free. That costs one connection, and the server goes on listening. */
function surviveFailedAccepts(server: Server): void {
  server.on('error', () => undefined);
}

function unavailable(what: string, error: unknown): ConfigError {
  const { code, message } = error as NodeJS.ErrnoException;
  const why = code === 'EADDRINUSE' ? 'address already in use' : message;
  return new ConfigError(`${what} is unavailable: ${why}; choose another`);
}

/** As in etcd, all that follows `unix://` or `unixs://` is the path, also `localhost:2379`. */
export const socketPathOf = (url: string): string | undefined => /^unixs?:\/\/(.+)$/.exec(url)?.[1];

export const hasTls = (url: string): boolean => /^(https|unixs):/i.test(url);

/** Listens on a port or a Unix socket. Returns the URL, with the assigned port in place of 0. */
export async function listenAtUrl(server: Server, url: string, flag: string): Promise<string> {
  const what = `--${flag}: ${url}`;
  const path = socketPathOf(url);
  if (path !== undefined) return listenAtSocket(server, path, what).then(() => url);
  await listenAt(server, listenAddressOf(url), what);
  return url.replace(/:0$/, `:${(server.address() as AddressInfo).port}`);
}

/** Node.js would cut a longer path without a word. */
const SOCKET_PATH_BYTES_MAX = process.platform === 'linux' ? 107 : 103;

async function listenAtSocket(server: Server, given: string, what: string): Promise<void> {
  // Node.js takes a path of digits for a port.
  const path = /^[./]/.test(given) ? given : `./${given}`;
  try {
    if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX)
      throw new Error(`the path is longer than ${SOCKET_PATH_BYTES_MAX} bytes`);
    if (await isStaleSocket(path)) unlinkSync(path);
    await once(server.listen({ path, exclusive: true }), 'listening');
    surviveFailedAccepts(server);
  } catch (error) {
    throw unavailable(what, error);
  }
}

/** A process that is killed leaves the file of its socket behind. */
async function isStaleSocket(path: string): Promise<boolean> {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() !== true) return false;
  const socket = connect({ path });
  return once(socket, 'connect')
    .then(
      () => false,
      (error: NodeJS.ErrnoException) => error.code === 'ECONNREFUSED',
    )
    .finally(() => socket.destroy());
}

/** 0.0.0.0 comes last, so that an IPv6 address with the same port can be listened on beside it. */
export function inListeningOrder<T>(items: readonly T[], urlOf: (item: T) => string): readonly T[] {
  const rank = (item: T): number =>
    Number(socketPathOf(urlOf(item)) === undefined && listenAddressOf(urlOf(item)).host === EVERY_ADDRESS);
  return [...items].sort((a, b) => rank(a) - rank(b));
}

/** Checks that all addresses can be bound together; throws a ConfigError with the flag of an address that cannot. */
export async function checkListenable(urls: readonly (readonly [flag: string, url: string])[]): Promise<void> {
  const servers: Server[] = [];
  try {
    for (const [flag, url] of inListeningOrder(urls, ([, each]) => each)) {
      const server = createServer();
      await listenAt(server, listenAddressOf(url), `--${flag}: ${url}`);
      servers.push(server);
    }
  } finally {
    await Promise.all(servers.map((server) => new Promise((closed) => server.close(closed))));
  }
}

/** The requested host must be an address, this machine, or the configured host. */
export function isOwnHost({ headers }: IncomingMessage, host: string): boolean {
  const name = (headers.host ?? '').replace(/:\d+$/, '');
  return name === host || name === 'localhost' || /^[\d.]+$|^\[[\da-f:]+\]$/i.test(name);
}

/** Does not wait for open connections. */
export function closeServer(server: HttpServer): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}

const DIAL_MS = 600;

type PortState = 'open' | 'closed' | 'silent' | 'unresolved';

/** Dials a port, and hangs up at once. */
export function portState(address: ListenAddress, timeout_ms = DIAL_MS): Promise<PortState> {
  const socket = connect(address);
  return new Promise<PortState>((resolve) => {
    socket.once('connect', () => resolve('open')).setTimeout(timeout_ms, () => resolve('silent'));
    socket.once('error', ({ code, syscall }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') resolve('closed');
      else resolve(syscall === 'getaddrinfo' ? 'unresolved' : 'silent');
    });
  }).finally(() => socket.destroy());
}
