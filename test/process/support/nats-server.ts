/** A NATS server of a test's own: on a free port of the loopback interface, gone when the test is. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { findNatsServer } from '../../../server/nats-server/program.js';
import { temporaryDirectory } from '../../support/directories.js';
import { Program } from '../../support/programs.js';
import { until } from '../../support/until.js';
import { freePorts } from './ports.js';

export interface NatsServerOptions {
  readonly max_payload?: number;
  /** More lines of its configuration. */
  readonly config?: string;
}

export interface TestNatsServer {
  readonly url: string;
  readonly port: number;
  readonly pid: number;
  /** SIGKILL; resolves when the process is gone. */
  stop(): Promise<void>;
  /** Starts it on the same port, after stop() or in place of what runs. */
  restart(options?: NatsServerOptions): Promise<void>;
  /** Has it read a changed configuration while it runs; resolves when that is in force. */
  reload(options: NatsServerOptions): Promise<void>;
}

/** Resolves when it accepts connections. */
export async function startNatsServer(options: NatsServerOptions = {}): Promise<TestNatsServer> {
  const [port = 0] = await freePorts(1);
  const directory = temporaryDirectory();
  let server = await start(directory, port, options);
  return {
    url: `nats://127.0.0.1:${port}`,
    port,
    get pid() {
      return server.child.pid ?? 0;
    },
    stop: async () => void (await server.stop('SIGKILL')),
    restart: async (changed = options) => {
      await server.stop('SIGKILL');
      server = await start(directory, port, changed);
    },
    reload: async (changed) => {
      await configure(directory, port, changed);
      const from = server.output.length;
      server.child.kill('SIGHUP');
      await server.until('NATS has reloaded', () => server.output.includes('Reloaded server configuration', from));
    },
  };
}

/** A server that stops after the test. */
export async function withNatsServer(t: TestContext, options?: NatsServerOptions): Promise<TestNatsServer> {
  const server = await startNatsServer(options);
  t.after(() => server.stop());
  return server;
}

async function start(directory: string, port: number, options: NatsServerOptions): Promise<Program> {
  const file = await configure(directory, port, options);
  const server = new Program(findNatsServer().path, ['-c', file]);
  // A trial connection would count against `max_connections` for a moment.
  await server.printed(/Server is ready/);
  return server;
}

async function configure(directory: string, port: number, options: NatsServerOptions): Promise<string> {
  const file = join(directory, 'nats.conf');
  const lines = [
    `listen: "127.0.0.1:${port}"`,
    `max_payload: ${options.max_payload ?? 1024 * 1024}`,
    options.config ?? '',
  ];
  await writeFile(file, lines.join('\n'));
  return file;
}

export interface TestNatsCluster {
  readonly urls: readonly string[];
  readonly servers: readonly TestNatsServer[];
  /** For each connection whose name begins so, the index of its server. No server may be frozen. */
  placesOf(name: string): Promise<readonly number[]>;
  /** How many connections whose name ends so the servers have accepted, open or closed. No server may be frozen. */
  loginsOf(name: string): Promise<number>;
  whileFrozen(server: number, work: () => Promise<void>): Promise<void>;
  /** The server keeps its clients, and loses its routes to a wrong password. After `work`, it is restarted. */
  whileCutOff(server: number, work: () => Promise<void>): Promise<void>;
  /** Has the server read what `config` returns now. */
  reload(server: number): Promise<void>;
  /** Resolves when each server has a route to all others. */
  meshed(): Promise<void>;
  stop(): Promise<void>;
}

export interface NatsClusterOptions {
  /** More lines of a server's configuration. */
  readonly config?: (index: number) => string;
  /** More lines of each server's `cluster` block. */
  readonly clusterConfig?: string;
  /** The servers do not name each other to their clients. */
  readonly isUnadvertised?: boolean;
  /** Puts a proxy before a server's port for routes, and returns the proxy's port. */
  readonly routeProxy?: (port: number) => Promise<number>;
}

/** Servers with NATS's default ping interval. Resolves when each has a route to all others. */
export async function startNatsCluster(count: number, options: NatsClusterOptions = {}): Promise<TestNatsCluster> {
  const ports = await freePorts(2 * count);
  const indexes = Array.from({ length: count }, (_, index) => index);
  const address = (index: number): string => `127.0.0.1:${ports[index]}`;
  const routeAddresses: string[] = [];
  for (const port of ports.slice(0, count))
    routeAddresses.push(`127.0.0.1:${(await options.routeProxy?.(port)) ?? port}`);
  const allBut = (...left: number[]): number[] => indexes.filter((index) => !left.includes(index));
  const settings = (index: number, { password = 'first', others = allBut(index) } = {}): NatsServerOptions => {
    const lines = [
      `http: "${address(count + index)}"`,
      `cluster { name: test, listen: "${address(index)}", no_advertise: ${options.isUnadvertised === true}`,
      `  advertise: "${routeAddresses[index]}"`,
      options.clusterConfig ?? '',
      `  authorization { user: route, password: ${password} }`,
      `  routes: [${others.map((other) => `"nats-route://route:${password}@${routeAddresses[other]}"`).join()}] }`,
      options.config?.(index) ?? '',
    ];
    return { config: lines.join('\n') };
  };
  const servers: TestNatsServer[] = [];
  for (const index of indexes) servers.push(await startNatsServer(settings(index)));
  const fromEach = <T>(page: string): Promise<T[]> =>
    Promise.all(servers.map(async (_, i) => (await fetch(`http://${address(count + i)}/${page}`)).json() as T));
  const routeCounts = async (): Promise<number[]> =>
    (await fromEach<{ routes?: { remote_id: string }[] }>('routez')).map(
      ({ routes = [] }) => new Set(routes.map(({ remote_id }) => remote_id)).size,
    );
  const meshed = async (): Promise<void> => {
    await until('NATS has all routes', async () => (await routeCounts()).every((routes) => routes === count - 1));
  };
  /** When both ends have dialled at once, NATS 2.9 can keep the incoming route despite a new password. */
  const hangUpOn = async (index: number): Promise<void> => {
    for (const other of allBut(index)) {
      await servers[other]?.reload(settings(other, { others: allBut(other, index) }));
      await servers[other]?.reload(settings(other));
    }
  };
  await meshed();
  return {
    urls: servers.map(({ url }) => url),
    servers,
    placesOf: async (wanted) =>
      (await fromEach<{ connections: { name?: string }[] }>('connz')).flatMap(({ connections }, index) =>
        connections.filter(({ name }) => name?.startsWith(wanted)).map(() => index),
      ),
    loginsOf: async (wanted) =>
      (await fromEach<{ connections: { name?: string }[] }>('connz?state=all'))
        .flatMap(({ connections }) => connections)
        .filter(({ name }) => name?.endsWith(wanted)).length,
    whileFrozen: async (index, work) => {
      const { pid } = servers[index] as TestNatsServer;
      process.kill(pid, 'SIGSTOP');
      await work().finally(() => process.kill(pid, 'SIGCONT'));
    },
    whileCutOff: async (index, work) => {
      const server = servers[index] as TestNatsServer;
      await server.reload(settings(index, { password: 'second' }));
      while ((await routeCounts())[index] !== 0) await hangUpOn(index);
      // NATS 2.9 can lose the subscriptions of a route that it opens during a reload, and never recovers them.
      await work().finally(() => server.restart(settings(index)));
      await meshed();
    },
    reload: (index) => (servers[index] as TestNatsServer).reload(settings(index)),
    meshed,
    stop: async () => void (await Promise.all(servers.map((server) => server.stop()))),
  };
}
