/** Three members of etcd, and the load on them: by etcd's own Go client where it can be built, else by HTTP. */
import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { pause, within } from '../../server/process/clock.js';
import { freePorts } from '../process/support/ports.js';
import { endChild, hasEnded } from '../../server/process/process-control.js';
import { buildGoProgram, hasGoClient } from '../interop/go-program.js';
import { endWithThisProcess } from '../process/support/processes.js';
import { makeRealDirectory } from '../process/support/real-directory.js';
import { operations } from './cases.js';
import type { Cluster, System } from './system.js';

const run = promisify(execFile);
const timeout_ms = 60_000;
const POLL_MS = 5;

interface Member {
  readonly name: string;
  readonly client: string;
  readonly peer: string;
}

/** Undefined where `etcd` is not on PATH. */
export async function findEtcd(): Promise<System | undefined> {
  const output = await run('etcd', ['--version']).catch(() => undefined);
  if (output === undefined) return undefined;
  const version = output.stdout.split('\n')[0] ?? '';
  const goLoad = await buildGoLoad();
  const how = goLoad
    ? 'its own Go client in one process, all three members as endpoints'
    : 'HTTP to its JSON gateway, which costs it more than gRPC does: Go, or the sources of its client, are not here';
  return {
    name: 'etcd',
    notes: [`etcd: ${version}, three members, as configured by default; ${how}`],
    operations,
    hasMembers: true,
    load: goLoad ? [goLoad] : [process.execPath, join(import.meta.dirname, 'gateway-load', 'main.js')],
    connections: (callers) => [1, 10, 100, 1000].filter((count) => count <= callers),
    start: (nodes = 3) => startEtcd({ nodes }),
  };
}

/** Undefined where Go or etcd's sources are missing. */
export async function buildGoLoad(): Promise<string | undefined> {
  if (!hasGoClient()) return undefined;
  const built = await buildGoProgram('test/bench/etcd-load', 'etcd-load').catch((error: unknown) => error as Error);
  if (typeof built === 'string') return built;
  process.stderr.write(`bench: etcd's Go client cannot be built: ${built.message}\n`);
  return undefined;
}

interface StartOptions {
  readonly nodes?: number;
  readonly flags?: readonly string[];
  readonly start_max_ms?: number;
  /** Fills a member's directory before any member starts. It gets the flags that `snapshot restore` takes. */
  readonly prepare?: (memberFlags: readonly string[]) => Promise<void>;
}

export async function startEtcd({ nodes = 3, flags = [], start_max_ms, prepare }: StartOptions = {}): Promise<Cluster> {
  const directory = makeRealDirectory('quorate-bench-etcd-');
  const ports = await freePorts(2 * nodes);
  const members = Array.from({ length: nodes }, (_, index) => ({
    name: `n${index + 1}`,
    client: `http://127.0.0.1:${ports[index]}`,
    peer: `http://127.0.0.1:${ports[index + nodes]}`,
  }));
  const children = new Map<string, ChildProcess>();
  const memberNamed = (name: string) => members.find((member) => member.name === name) as Member;
  const launch = (member: Member) =>
    children.set(member.name, spawnMember(member, [...memberFlags(directory, members, member), ...flags]));
  const childOf = (name: string) => children.get(name) as ChildProcess;
  const stop = async (): Promise<void> => {
    await Promise.all([...children.values()].map((child) => endChild(child, timeout_ms)));
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    if (prepare) await Promise.all(members.map((member) => prepare(memberFlags(directory, members, member))));
    for (const member of members) launch(member);
    await Promise.all(members.map((member) => untilServing(member, start_max_ms)));
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    target: { servers: members.map((member) => member.client), cluster_name: '' },
    members: members.map((member) => member.name),
    pid: (name) => childOf(name).pid ?? 0,
    get pids() {
      return [...children.values()].map((child) => child.pid ?? 0);
    },
    leader: () => leaderOf(members),
    caughtUp: async () => void (await Promise.all(members.map(untilCaughtUp))),
    kill: async (name, signal) => {
      const child = childOf(name);
      const ended = new Promise((resolve) => child.once('exit', resolve));
      if (hasEnded(child)) return;
      child.kill(signal);
      await ended;
    },
    start: async (name) => {
      launch(memberNamed(name));
      await untilServing(memberNamed(name), start_max_ms);
    },
    stop,
  };
}

function memberFlags(directory: string, members: readonly Member[], { name, peer }: Member): readonly string[] {
  const initial = members.map((member) => `${member.name}=${member.peer}`).join(',');
  return [
    ...['--name', name, '--data-dir', join(directory, name), '--initial-cluster', initial],
    ...['--initial-advertise-peer-urls', peer],
  ];
}

function spawnMember({ client, peer }: Member, flags: readonly string[]): ChildProcess {
  const args = [
    ...flags,
    ...['--listen-client-urls', client, '--advertise-client-urls', client],
    ...['--listen-peer-urls', peer],
    ...['--heartbeat-interval', '100', '--election-timeout', '1000', '--log-level', 'error'],
  ];
  return endWithThisProcess(spawn('etcd', args, { stdio: 'ignore' }));
}

/** Whichever comes first: it says that it is healthy, or it answers a read from its own state. */
async function untilServing({ client }: Member, max_ms = timeout_ms): Promise<void> {
  const deadline_ms = performance.now() + max_ms;
  const body = { key: Buffer.from('bench/00000000').toString('base64'), serializable: true };
  while (performance.now() < deadline_ms) {
    const pending = [fetch(`${client}/health`), post(`${client}/v3/kv/range`, body)];
    const answer = await Promise.any(pending.map(mustBeOk)).catch(() => undefined);
    if (answer !== undefined) return;
    await pause(POLL_MS);
  }
  throw new Error(`etcd at ${client} does not serve after ${max_ms} ms`);
}

/** A member answers a linearizable read only when it has applied all that was committed before. */
async function untilCaughtUp({ client }: Member): Promise<void> {
  const deadline_ms = performance.now() + timeout_ms;
  // A read that is lost on its way to the leader would be refused only after 7 s.
  const read = () => within(250, mustBeOk(post(`${client}/v3/kv/range`, { key: 'AA==' }))).catch(() => undefined);
  while ((await read()) === undefined) {
    if (performance.now() > deadline_ms) throw new Error(`etcd at ${client} has not caught up after ${timeout_ms} ms`);
    await pause(POLL_MS);
  }
}

async function leaderOf(members: readonly Member[]): Promise<string> {
  for (;;) {
    for (const member of members) {
      const answer = await post(`${member.client}/v3/maintenance/status`, {});
      const status = (await answer.json()) as { leader?: string; header: { member_id: string } };
      if (status.leader === status.header.member_id) return member.name;
    }
    await pause(100);
  }
}

const post = (url: string, body: object): Promise<Response> =>
  fetch(url, { method: 'POST', body: JSON.stringify(body) });

async function mustBeOk(pending: Promise<Response>): Promise<Response> {
  const answer = await pending;
  if (!answer.ok) throw new Error(await answer.text());
  return answer;
}
