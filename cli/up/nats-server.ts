/** The NATS servers that `quorate up` starts on the loopback interface: a single server, or a cluster of three. */
import type { ChildProcess } from 'node:child_process';
import { appendFile, readFile, rm } from 'node:fs/promises';
import { connect, type Server } from 'node:net';
import { join } from 'node:path';
import { limits } from '../../common/limits.js';
import { ConfigError } from '../../server/config/config.js';
import { quoted } from '../../server/config/spellings.js';
import { commonSettings, natsString } from '../../server/nats-server/config.js';
import { endLeftover, launchNatsServer } from '../../server/nats-server/launch.js';
import { findNatsServer } from '../../server/nats-server/program.js';
import { writeTransient } from '../../server/own-nats/files.js';
import { pause } from '../../server/system/clock.js';
import { findFreePorts, freePorts, portsFrom, problemOf, whyNot } from '../../server/listening/free-ports.js';
import { endChild } from '../../server/process/process-control.js';
import { makeDirectories } from '../../store/engine/file-disk.js';
import type { Guard } from './guard.js';

/** Where NATS servers usually listen, and clients look for them first. */
export const NATS_PORT = 4222;
const start_max_ms = 10_000;

export interface NatsServer {
  readonly name: string;
  /** Where clients connect. */
  readonly url: string;
  /** Where the server itself listens. It differs from `url` if the server has a guard. */
  readonly directUrl: string;
  /** The command that restarts it by hand. */
  readonly command: string;
  readonly log: string;
  readonly process: ChildProcess;
  /** Restarts the server with the same configuration. Does not wait until it listens. */
  readonly launch: () => ChildProcess;
}

/**
 * Starts `count` servers on consecutive ports, with their files in `directory`. The first port is `port`. Without it,
 * the search for free ports begins at `NATS_PORT`. Without a `guard`, every client may do everything. Throws
 * ConfigError if a server cannot start.
 */
export async function startNatsServers(
  directory: string,
  count: number,
  port: number | undefined,
  request_bytes_max: number | null = limits.request_bytes_max,
  program = findNatsServer().path,
  guard: Guard | null = null,
): Promise<readonly NatsServer[]> {
  await makeDirectories(directory);
  for (let index = 0; index < count; index++) {
    const files = filesOf(directory, index);
    await endLeftover(files.pid, files.config);
    // Fails here if these files belong to another user, because the server could not report that.
    await rm(files.pid, { force: true });
    await appendFile(files.log, '', { mode: 0o640 });
  }
  const setup = { program, directory, request_bytes_max, guard };
  if (port !== undefined) {
    const ports = portsFrom(port, count);
    for (const each of ports) await refuseUsedPort(each);
    return launchServers(setup, ports);
  }
  for (;;) {
    // Searches upwards from the default port, so that the next start gets the same ports.
    let first = NATS_PORT - 1;
    const ports = await findFreePorts(count, () => {
      first += 1;
      return first;
    });
    try {
      return await launchServers(setup, ports);
    } catch (error) {
      // Another process took the port first, such as a `quorate up` that began at the same moment.
      if ((await whyNot(ports)) === undefined) throw error;
    }
  }
}

interface Setup {
  readonly program: string;
  readonly directory: string;
  readonly request_bytes_max: number | null;
  readonly guard: Guard | null;
}

interface Ports {
  readonly clients: number;
  readonly direct: number;
  /** Undefined for a single server. */
  readonly routes: number | undefined;
}

async function launchServers(setup: Setup, clientPorts: readonly number[]): Promise<readonly NatsServer[]> {
  const count = clientPorts.length;
  const free = await freePorts(2 * count, clientPorts);
  const all = clientPorts.map((clients, index) => ({
    clients,
    direct: setup.guard === null ? clients : (free[index] as number),
    routes: count === 1 ? undefined : free[count + index],
  }));
  const servers = all.map((ports, index) => launchServer(setup, filesOf(setup.directory, index), ports, all));
  const guarded: Server[] = [];
  try {
    for (const [index, { clients, direct }] of all.entries()) {
      await untilListening(servers[index] as NatsServer, direct);
      if (setup.guard !== null) guarded.push(await setup.guard.open({ host, port: clients }, { host, port: direct }));
    }
  } catch (error) {
    for (const port of guarded) port.close();
    await Promise.all(servers.map((server) => endChild(server.process, start_max_ms)));
    throw error;
  }
  return servers;
}

function launchServer(setup: Setup, files: ServerFiles, ports: Ports, all: readonly Ports[]): NatsServer {
  writeTransient(files.config, configuration(setup, files, ports, all));
  const launch = () => launchNatsServer(setup.program, files.config);
  return {
    name: files.name,
    url: `nats://${host}:${ports.clients}`,
    directUrl: `nats://${host}:${ports.direct}`,
    command: `${quoted(setup.program)} -c ${quoted(files.config)}`,
    log: files.log,
    process: launch(),
    launch,
  };
}

async function refuseUsedPort(port: number): Promise<void> {
  const problem = await problemOf(port);
  if (problem === undefined) return;
  const why = problem.code === 'EADDRINUSE' ? 'is in use' : `is not available (${problem.message})`;
  throw new ConfigError(
    `--nats-port: port ${port} of ${host} ${why}: choose another, or use --servers nats://${host}:${port} ` +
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
    throw new ConfigError(`${server.name} did not start (${outcome || 'timed out'}): ${logText.slice(-1000)}`);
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

/* ---- the servers' files and configuration ---- */

const host = '127.0.0.1';

/** The name in the server's greeting, which distinguishes it from another server on the same port. */
const serverName = (name: string): string => `${name}-${process.pid}`;

interface ServerFiles {
  readonly name: string;
  readonly config: string;
  readonly log: string;
  readonly pid: string;
}
const filesOf = (directory: string, index: number): ServerFiles => {
  const name = `nats-${index + 1}`;
  const file = (ending: string) => join(directory, `${name}.${ending}`);
  return { name, config: file('conf'), log: file('log'), pid: file('pid') };
};

function configuration(setup: Setup, files: ServerFiles, ports: Ports, all: readonly Ports[]): string {
  const { guard } = setup;
  const lines = [
    '# Written by quorate up at each start.',
    `server_name: "${serverName(files.name)}"`,
    `listen: "${host}:${ports.direct}"`,
    `log_file: ${natsString(files.log)}`,
    `pid_file: ${natsString(files.pid)}`,
    ...commonSettings(setup.request_bytes_max),
    ...(guard === null ? [] : [`client_advertise: "${host}:${ports.clients}"`, guard.users]),
    ...(ports.routes === undefined ? [] : clusterBlock(ports, all, guard?.login)),
  ];
  return `${lines.join('\n')}\n`;
}

/** [safety] A route receives all messages, so it needs the login too. */
function clusterBlock(own: Ports, all: readonly Ports[], login: Guard['login'] | undefined): readonly string[] {
  const credentials = login === undefined ? '' : `${login.user}:${login.password}@`;
  const routes = all
    .filter((each) => each !== own)
    .map((each) => `"nats-route://${credentials}${host}:${each.routes}"`);
  return [
    'cluster {',
    '  name: "quorate-up"',
    `  listen: "${host}:${own.routes}"`,
    ...(login === undefined ? [] : [`  authorization { user: "${login.user}", password: "${login.password}" }`]),
    `  routes: [${routes.join(', ')}]`,
    '}',
  ];
}
