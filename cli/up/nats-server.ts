/**
 * The NATS servers that `quorate up` starts for itself: one, or three that are a cluster, on the loopback interface.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { limits } from '../../common/limits.js';
import { pause, realRandom } from '../../server/process/clock.js';
import { findNatsServer } from '../../server/process/nats-program.js';
import { ConfigError } from '../../server/options/config.js';
import { quoted } from '../../server/options/spellings.js';
import { configuration, filesOf, host, serverName } from './nats-config.js';
import { commandLineOf, endChild, endProcess, isAlive } from '../../server/process/process-control.js';

/** Where NATS servers usually listen, and clients look for them first. */
export const NATS_PORT = 4222;
const start_max_ms = 10_000;
const leftover_max_ms = 1_000;
/** For the few messages of one cluster, several threads wake each other up more than they help. */
export const serverEnvironment = { GOMAXPROCS: '1', ...process.env };

export interface NatsServer {
  readonly name: string;
  readonly url: string;
  /** The command that restarts it by hand. */
  readonly command: string;
  readonly log: string;
  readonly process: ChildProcess;
  /** Starts it again as it was; nothing waits until it listens. */
  readonly launch: () => ChildProcess;
}

/**
 * Starts `count` servers on ports from `port` on, their files in `directory`, for requests of so many bytes; without a
 * port, on the usual one or the next that is free. Throws ConfigError where it cannot be.
 */
export async function startNatsServers(
  directory: string,
  count: number,
  port: number | undefined,
  request_bytes_max: number | null = limits.request_bytes_max,
  program = findNatsServer().path,
): Promise<readonly NatsServer[]> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  for (let index = 0; index < count; index++) {
    const files = filesOf(directory, index);
    await endLeftover(files.pid, files.config);
  }
  if (port !== undefined) {
    const ports = portsFrom(port, count);
    for (const each of ports) await refuseUsedPort(each);
    return launchServers(program, directory, ports, request_bytes_max);
  }
  for (;;) {
    // From the usual port on, so that it is the same one at the next start.
    let first = NATS_PORT;
    const ports = await findFreePorts(count, () => first++);
    try {
      return await launchServers(program, directory, ports, request_bytes_max);
    } catch (error) {
      // Another process took the port first, such as a `quorate up` that began at the same moment.
      if ((await whyNot(ports)) === undefined) throw error;
    }
  }
}

const portsFrom = (first: number, count: number): readonly number[] =>
  Array.from({ length: count }, (_, index) => first + index);

/** Tries `count` consecutive ports from each `nextFirst()` on, until all are free at this moment. */
async function findFreePorts(count: number, nextFirst: () => number, promised: readonly number[] = []) {
  for (;;) {
    const ports = portsFrom(nextFirst(), count);
    if (ports.some((port) => promised.includes(port))) continue;
    const problem = await whyNot(ports);
    if (problem === undefined) return ports;
    if (problem.code !== 'EADDRINUSE') throw problem;
  }
}

/** Why these ports cannot all be bound now; undefined if they can. */
async function whyNot(ports: readonly number[]): Promise<NodeJS.ErrnoException | undefined> {
  const problems = (await Promise.all(ports.map(problemOf))).filter((problem) => problem !== undefined);
  return problems.find(({ code }) => code !== 'EADDRINUSE') ?? problems[0];
}

async function launchServers(
  program: string,
  directory: string,
  ports: readonly number[],
  request_bytes_max: number | null,
): Promise<readonly NatsServer[]> {
  const count = ports.length;
  const routePorts = count === 1 ? [] : await freePorts(count, ports);
  const servers: NatsServer[] = [];
  for (const [index, each] of ports.entries()) {
    const files = filesOf(directory, index);
    await writeFile(files.config, configuration(files, each, routePorts, index, request_bytes_max));
    // In its own process group, so that Ctrl-C in the terminal reaches the nodes first.
    const launch = () =>
      spawn(program, ['-c', files.config], { stdio: 'ignore', detached: true, env: serverEnvironment });
    servers.push({
      name: files.name,
      url: `nats://${host}:${each}`,
      command: `${quoted(program)} -c ${quoted(files.config)}`,
      log: files.log,
      process: launch(),
      launch,
    });
  }
  try {
    for (const [index, server] of servers.entries()) await untilListening(server, ports[index] as number);
  } catch (error) {
    await Promise.all(servers.map((server) => endChild(server.process, start_max_ms)));
    throw error;
  }
  return servers;
}

/**
 * Below what systems take for outgoing connections, so a server that is away for a while finds its port free again.
 * Also below Kubernetes' NodePorts, which look free although their connections are sent elsewhere.
 */
const SERVER_PORTS = { from: 20_000, to: 30_000 } as const;

/** Finds consecutive ports that are free at this moment and not `promised`. */
export const freePorts = (count: number, promised: readonly number[] = []): Promise<readonly number[]> =>
  findFreePorts(count, () => realRandom.below(SERVER_PORTS.from, SERVER_PORTS.to - count), promised);

/** Why a port cannot be bound now; undefined if it can. */
async function problemOf(port: number): Promise<NodeJS.ErrnoException | undefined> {
  const listener = createServer();
  const problem = await new Promise<NodeJS.ErrnoException | undefined>((resolve) => {
    listener.once('error', resolve).listen(port, host, () => resolve(undefined));
  });
  await new Promise((resolve) => listener.close(resolve));
  return problem;
}

/** A server may outlive a parent that was killed. [safety] It is ended only if it runs with this configuration file. */
export async function endLeftover(pidFile: string, config: string): Promise<void> {
  const pid = Number(await readFile(pidFile, 'utf8').catch(() => ''));
  if (!(pid > 0) || !isAlive(pid) || !commandLineOf(pid).includes(config)) return;
  await endProcess(pid, leftover_max_ms);
}

async function refuseUsedPort(port: number): Promise<void> {
  const problem = await problemOf(port);
  if (problem === undefined) return;
  const why = problem.code === 'EADDRINUSE' ? 'is in use' : `cannot be listened on (${problem.message})`;
  throw new ConfigError(
    `--nats-port: port ${port} of ${host} ${why}: give another one, or --servers nats://${host}:${port} ` +
      'if a NATS server runs there',
  );
}

async function untilListening(server: NatsServer, port: number): Promise<void> {
  const child = server.process;
  const failed = new Promise<string>((resolve) => {
    child.once('error', (error) => resolve(error.message));
    child.once('exit', (code) => resolve(`exit code ${code}`));
  });
  const deadline_ms = performance.now() + start_max_ms;
  for (;;) {
    const outcome = await Promise.race([failed, greets(port, server.name)]);
    if (outcome === true) return;
    if (outcome === false && performance.now() < deadline_ms) {
      await pause(20);
      continue;
    }
    const logText = await readFile(server.log, 'utf8').catch(() => '');
    throw new ConfigError(`${server.name} did not start (${outcome || 'it says nothing'}): ${logText.slice(-1000)}`);
  }
}

/** Checks for a NATS server's greeting and, if `name` is given, that the server has that name. */
export function greets(port: number, name?: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host });
    const end = (answer: boolean) => {
      socket.destroy();
      resolve(answer);
    };
    socket.once('data', (bytes) => {
      const words = bytes.toString('latin1');
      end(words.startsWith('INFO ') && (name === undefined || words.includes(`"server_name":"${serverName(name)}"`)));
    });
    socket.once('error', () => end(false));
    socket.setTimeout(1_000, () => end(false));
  });
}
