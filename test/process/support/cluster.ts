/**
 * A cluster as users have it: a NATS server and `quorate serve` processes with files on a disk, to be killed at will.
 */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Client } from '../../../client/index.js';
import { within } from '../../../server/system/clock.js';
import { startNatsServers } from '../../../cli/up/nats-server.js';
import { directoryOnDisk, removeDirectory } from '../../support/directories.js';
import { type Ending, type Logged, patternOf, TestNode, wordsOf } from '../../support/node.js';
import { Changes, type UntilOptions, until } from '../../support/until.js';
import { freePorts } from './ports.js';
import type { NatsServer } from '../../../cli/up/nats-server.js';
import { program } from '../../../cli/up/node-process.js';
import { endChild, hasEnded } from '../../../server/process/process-control.js';
import { endWithThisProcess } from './processes.js';

const drain_max_ms = 15_000;

type Flags = Readonly<Record<string, string>>;

export interface ProcessClusterOptions {
  readonly nodes?: number;
  readonly clusterName?: string;
  /** An election timeout so long that a busy machine deposes no leader. It raises the shortest lease to 15 s. */
  readonly steadyLeader?: boolean;
  /** Flags for each node beside those that make it a member, by name without dashes. */
  readonly flags?: Flags | ((name: string) => Flags);
  /** A program in place of `quorate`, for all nodes or by name: it takes the same arguments. */
  readonly program?: string | ((name: string) => string | undefined);
  /** Flags for Node.js, in place of those that `quorate up` gives. */
  readonly runtimeFlags?: readonly string[];
  /** Its NATS server takes the largest request as one message. Otherwise `max_payload` is NATS's default. */
  readonly wholeRequests?: boolean;
  /** Join these servers instead of starting one. None: `flags` give each node its own, and the first members. */
  readonly servers?: readonly string[];
}

export interface ProcessCluster {
  readonly clusterName: string;
  readonly names: readonly string[];
  readonly servers: readonly string[];
  readonly directory: string;
  dataDirectory(name: string): string;
  /** Starts a node that does not run, and resolves when it serves. Rejects, with its output, when it ends instead. */
  start(name: string): Promise<void>;
  /**
   * Starts a node without waiting for anything; `ended` tells how it went. `as` is what it is called here where it is a
   * second process of one name, with flags of its own.
   */
  launch(name: string, as?: string, flags?: Readonly<Record<string, string>>): void;
  /** Every node that was ever started, whether or not it still runs. */
  launched(): readonly string[];
  /** Sends a signal, and resolves when the process has ended, if the signal is one that ends it. */
  kill(name: string, signal?: NodeJS.Signals): Promise<void>;
  ended(name: string): Promise<Ending>;
  /** Sends a message through the process's channel, for a program that listens to it. */
  send(name: string, message: string): void;
  /** Of the process that was started last. */
  pid(name: string): number;
  /** Of the process that was started last. */
  commandLine(name: string): readonly string[];
  /** Of the NATS server that was started for this cluster. */
  readonly natsPid: number;
  /** Resolves once a node has logged this, before or after a restart. */
  logged(name: string, wanted: Logged, options?: UntilOptions): Promise<void>;
  /** Resolves once this holds; checked whenever a node prints a line. */
  untilOutput(condition: () => boolean, options?: UntilOptions): Promise<void>;
  /** What a node has printed so far, over all restarts. */
  output(name: string): string;
  /** The NATS server alone: ends it, or pauses it and lets it go on. */
  stopNats(signal?: NodeJS.Signals): Promise<void>;
  startNats(): Promise<void>;
  /** Ends everything and removes the files. */
  stop(): Promise<void>;
}

/** Resolves when every node serves. */
export async function startTestCluster(options: ProcessClusterOptions = {}): Promise<ProcessCluster> {
  const cluster = await layOut(options);
  try {
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

/** The first of these members to say that it leads. Waits out an election, and passes over those that do not answer. */
export async function leaderOf(client: Client, names: readonly string[]): Promise<string> {
  const find = async () => {
    for (const name of names) {
      const status = await client.maintenance.status(name, { timeoutMs: 1_000 }).catch(() => undefined);
      if (status?.role === 'leader') return name;
    }
    return undefined;
  };
  return until(`one of ${names.join(', ')} leads`, find, { every_ms: 50 });
}

/** Like `startTestCluster`, with no node started. */
async function layOut(options: ProcessClusterOptions = {}): Promise<ProcessCluster> {
  const directory = directoryOnDisk();
  const names = Array.from({ length: options.nodes ?? 3 }, (_, index) => `n${index + 1}`);
  const clusterName = options.clusterName ?? 'test';
  const nats = options.servers === undefined ? await ownNats(join(directory, 'nats'), options) : undefined;
  const servers = options.servers ?? [nats?.url ?? ''];
  const keyFile = join(directory, 'peer.key');
  writeFileSync(keyFile, 'a key that only this test cluster has');
  const processes = new Map<string, TestNode>();
  const changes = new Changes();

  const launch = (name: string, as = name, own: Readonly<Record<string, string>> = {}): TestNode => {
    const flags = {
      name,
      'cluster-name': clusterName,
      ...(servers.length > 0 && { servers: servers.join(','), 'initial-members': names.join(',') }),
      'data-dir': join(directory, name),
      'peer-key-file': keyFile,
      ...(options.steadyLeader === true && { 'election-timeout': '10s' }),
      ...(typeof options.flags === 'function' ? options.flags(name) : options.flags),
      ...own,
    };
    const node = spawnNode(options, flags, join(directory, `${as}.output`), () => changes.announce());
    processes.set(as, node);
    return node;
  };
  const processOf = (name: string): TestNode => {
    const node = processes.get(name);
    if (node === undefined) throw new Error(`${name} was never started`);
    return node;
  };
  const output = (name: string) => {
    const file = join(directory, `${name}.output`);
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  };

  return {
    clusterName,
    names,
    servers,
    directory,
    dataDirectory: (name) => join(directory, name),
    launch: (name, as, flags) => void launch(name, as, flags),
    launched: () => [...processes.keys()],
    start: async (name) => {
      const node = launch(name);
      if (await node.getsReady()) return;
      const how = node.hasEnded ? `ended: ${JSON.stringify(await node.ending)}` : 'says nothing of being ready';
      throw new Error(`${name} ${how}. Its output:\n${output(name).slice(-4_000)}`);
    },
    kill: async (name, signal) => processOf(name).kill(signal),
    ended: (name) => processOf(name).ending,
    send: (name, message) => void processOf(name).child.send(message),
    logged: async (name, wanted, options) => {
      const details = () => output(name).slice(-4_000);
      const pattern = patternOf(wanted);
      await changes.until(`${name} logs ${wanted}`, () => pattern.test(output(name)), { details, ...options });
    },
    untilOutput: async (condition, options) => {
      await changes.until(`this holds: ${String(condition)}`, condition, options);
    },
    pid: (name) => processOf(name).child.pid ?? 0,
    commandLine: (name) => processOf(name).child.spawnargs,
    get natsPid() {
      return nats?.pid ?? 0;
    },
    output,
    stopNats: async (signal = 'SIGKILL') => nats?.stop(signal),
    startNats: async () => nats?.start(),
    stop: async () => {
      const running = [...processes.values()].filter((node) => !node.hasEnded);
      // The data is thrown away, so only a node that has its own NATS server to end is given time.
      for (const { child } of running) child.kill(servers.length > 0 ? 'SIGKILL' : 'SIGCONT');
      await Promise.all(running.map(({ child }) => endChild(child, drain_max_ms)));
      await within(drain_max_ms, Promise.all(running.map(({ ended }) => ended)));
      await nats?.stop('SIGKILL');
      removeDirectory(directory);
    },
  };
}

function spawnNode(
  options: ProcessClusterOptions,
  flags: Readonly<Record<string, string>>,
  outputFile: string,
  onLine: () => void,
): TestNode {
  const name = flags['name'] ?? '';
  const own = typeof options.program === 'function' ? options.program(name) : options.program;
  const words = [...(options.runtimeFlags ?? []), own ?? program, 'serve', ...wordsOf(flags)];
  const node = new TestNode(name, [process.execPath, ...words], { hasChannel: true });
  for (const input of [node.child.stdout, node.child.stderr]) {
    createInterface({ input }).on('line', (line) => {
      appendFileSync(outputFile, `${line}\n`);
      onLine();
      // The node serves on after this line, so nothing else would stop a soak or a benchmark.
      if (line.includes('assertion-failed')) throw new Error(`${name} logged ${line}`);
    });
  }
  return node;
}

/** One NATS server on a free port, which keeps its address over restarts. */
async function ownNats(directory: string, { wholeRequests }: ProcessClusterOptions) {
  const [port = 0] = await freePorts(1);
  const begin = async (): Promise<NatsServer> => {
    const [server] = await startNatsServers(directory, 1, port, wholeRequests === true ? undefined : null);
    if (server === undefined) throw new Error('one NATS server was asked for, none came');
    endWithThisProcess(server.process);
    return server;
  };
  let current = await begin();
  return {
    url: current.url,
    get pid() {
      return current.process.pid ?? 0;
    },
    stop: async (signal: NodeJS.Signals) => {
      if (signal === 'SIGTERM') return endChild(current.process, drain_max_ms);
      const ended = new Promise<void>((resolve) => current.process.once('exit', () => resolve()));
      if (hasEnded(current.process)) return;
      current.process.kill(signal);
      if (signal !== 'SIGSTOP' && signal !== 'SIGCONT') await ended;
    },
    start: async () => {
      current = await begin();
    },
  };
}
