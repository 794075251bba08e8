/** Helpers for servers: the listen address of a URL, starting to listen, and closing an HTTP server. */
import { once } from 'node:events';
import type { IncomingMessage, Server as HttpServer } from 'node:http';
import { createServer } from 'node:net';
import type { Server } from 'node:net';
import { ConfigError } from './options/config.js';

const EVERY_ADDRESS = '0.0.0.0';

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

export function listenAddressOf(url: string): ListenAddress {
  const { protocol, hostname, port } = new URL(url);
  // An IPv6 address stands in brackets in a URL, and nowhere else.
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  return { host, port: Number(port || (protocol === 'https:' ? 443 : 80)) };
}

/** Throws a ConfigError that names `what` and why it cannot be listened on. */
export async function listenAt(server: Server, { host, port }: ListenAddress, what: string): Promise<void> {
  const bind = (address: string) => once(server.listen({ host: address, port, exclusive: true }), 'listening');
  try {
    // As in etcd, 0.0.0.0 stands for IPv6 too, where the machine has that and the port is free there.
    await (host === EVERY_ADDRESS ? bind('::').catch(() => bind(host)) : bind(host));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const why = code === 'EADDRINUSE' ? 'its port is in use' : message;
    throw new ConfigError(`${what} cannot be listened on: ${why}: give another one`);
  }
}

/** 0.0.0.0 comes last, so that an IPv6 address with the same port can be listened on beside it. */
export function inListeningOrder<T>(items: readonly T[], urlOf: (item: T) => string): readonly T[] {
  const rank = (item: T): number => Number(listenAddressOf(urlOf(item)).host === EVERY_ADDRESS);
  return [...items].sort((a, b) => rank(a) - rank(b));
}

/** Checks that all addresses can be bound together; throws a ConfigError with the flag of one that cannot. */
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
