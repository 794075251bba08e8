/** Helpers for servers: the listen address of a URL, starting to listen, and closing an HTTP server. */
import type { IncomingMessage, Server as HttpServer } from 'node:http';
import { createServer } from 'node:net';
import type { Server } from 'node:net';
import { ConfigError } from './options/config.js';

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
export function listenAt(server: Server, where: ListenAddress, what: string) {
  return new Promise<void>((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      const why = error.code === 'EADDRINUSE' ? 'its port is in use' : error.message;
      reject(new ConfigError(`${what} cannot be listened on: ${why}: give another one`));
    });
    server.listen({ ...where, exclusive: true }, resolve);
  });
}

/** Checks that all addresses can be bound together; throws a ConfigError with the flag of one that cannot. */
export async function checkListenable(urls: readonly (readonly [flag: string, url: string])[]): Promise<void> {
  const servers: Server[] = [];
  try {
    for (const [flag, url] of urls) {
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
