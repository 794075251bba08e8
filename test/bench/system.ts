/** A system under the benchmark: three nodes on this machine, every write synced, and a load program of its own. */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import type { Operation } from './cases.js';
import type { Results, Task, Target } from './tasks.js';

export type SystemName = 'Quorate' | "Quorate by etcd's client" | 'etcd' | 'JetStream KV' | 'floor';

export interface Cluster {
  readonly target: Target;
  /** For Quorate's own client, where `target` is the etcd API. */
  readonly natsTarget?: Target;
  readonly members: readonly string[];
  /** The member's most recently started process. */
  pid(member: string): number;
  /** Every process of the cluster. */
  readonly pids: readonly number[];
  leader(): Promise<string>;
  /** Resolves when every member has applied all that is committed. */
  caughtUp(): Promise<void>;
  /** Sends a signal that ends the process, and resolves when it has ended. */
  kill(member: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<void>;
  /** Starts a member that does not run; resolves as soon as it serves. */
  start(member: string): Promise<void>;
  /** Ends everything and removes the files. */
  stop(): Promise<void>;
}

export interface System {
  readonly name: SystemName;
  /** What a reader must know about it. */
  readonly notes: readonly string[];
  readonly operations: readonly Operation[];
  /** Whether the system can name its leader and restart a member. */
  readonly hasMembers: boolean;
  /** The load program: what is run, before the argument with the task. */
  readonly load: readonly string[];
  /** How many connections the load of so many callers may take: the fastest is found out. */
  connections(callers: number): readonly number[];
  /** Three nodes unless given; JetStream always has three. Only Quorate takes `natsServers`: one unless given. */
  start(nodes?: number, natsServers?: number): Promise<Cluster>;
}

/** The result of a part that measures one number. */
export interface Figure {
  readonly system: SystemName;
  readonly value: number;
}

const run = promisify(execFile);

export async function perform<T extends Task>(
  system: System,
  cluster: Pick<Cluster, 'target'>,
  task: T,
): Promise<Results[T['mode']]> {
  const [program = '', ...args] = system.load;
  const limits = { timeout: Math.ceil(secondsAllowed(task)) * 1_000, maxBuffer: Infinity };
  const { stdout } = await run(program, [...args, JSON.stringify({ target: cluster.target, task })], limits);
  return JSON.parse(stdout) as Results[T['mode']];
}

/** A load program that hangs must not hold up the rest of the run. */
function secondsAllowed(task: Task): number {
  if (task.mode === 'fill') return 15 + task.keys / 2_000;
  if (task.mode === 'leases') return 30 + task.ttl_seconds + task.seconds + task.leases / 500;
  return 40 + ('seconds' in task ? task.seconds : 0) + ('warm_seconds' in task ? task.warm_seconds : 0);
}

/** Memory that a process has in use, pages of mapped files included. */
export function resident_MiB(pid: number): number {
  const status = `/proc/${pid}/status`;
  if (existsSync(status)) return Number(/^VmRSS:\s*(\d+)/m.exec(readFileSync(status, 'utf8'))?.[1] ?? 0) / 1024;
  const output = spawnSync('ps', ['-o', 'rss=', '-p', String(pid)], { encoding: 'utf8' });
  return Number(output.stdout) / 1024;
}
