/** One member of etcd or of Quorate, empty or restored from a file, that lasts as long as a test. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { pause } from '../../../server/process/clock.js';
import { hasEnded } from '../../../server/process/process-control.js';
import { freePorts } from '../../process/support/ports.js';
import { makeRealDirectory } from '../../process/support/real-directory.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { call } from './json-api.js';
import { etcdctl, etcdutl, quorate, toolEnvironment } from './tools.js';

const directory = makeRealDirectory('quorate-etcd-files-');
const children = new Set<ChildProcess>();
let paths = 0;

process.once('exit', () => {
  for (const child of children) child.kill('SIGKILL');
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
});

/** A path that does not exist yet, and is removed when the process ends. */
export const newPath = (name: string): string => join(directory, `${++paths}-${name}`);

export const freeUrls = async (count: number): Promise<string[]> =>
  (await freePorts(count)).map((port) => `http://127.0.0.1:${port}`);

export async function saveWithEtcdctl(url: string, ...flags: readonly string[]): Promise<string> {
  const file = newPath('snapshot.db');
  await etcdctl(url, 'snapshot', 'save', file, ...flags);
  return file;
}

interface EtcdOptions {
  /** The arguments of `snapshot restore`: a file, and further flags. */
  readonly restore?: readonly string[];
  readonly url?: string;
}

export async function withEtcd(t: TestContext, options: EtcdOptions = {}) {
  const [free = '', peer = ''] = await freeUrls(2);
  const [url, data] = [options.url ?? free, newPath('etcd')];
  const member = ['--name=e1', `--data-dir=${data}`, `--initial-cluster=e1=${peer}`];
  member.push(`--initial-advertise-peer-urls=${peer}`);
  if (options.restore !== undefined) await etcdutl('snapshot', 'restore', ...options.restore, ...member);

  let child: ChildProcess | undefined;
  const start = (...flags: readonly string[]): Promise<void> => {
    const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, `--listen-peer-urls=${peer}`];
    const args = [...member, ...urls, '--heartbeat-interval=20', '--election-timeout=100', ...flags];
    child = spawn('etcd', args, { env: toolEnvironment, stdio: ['ignore', 'ignore', 'pipe'] });
    children.add(child);
    return untilServing(child, url);
  };
  const stop = async (signal: NodeJS.Signals = 'SIGTERM'): Promise<void> => {
    if (child === undefined || hasEnded(child)) return;
    child.kill(signal);
    await once(child, 'exit');
  };
  t.after(() => stop('SIGKILL'));
  await start();
  return { url, database: join(data, 'member', 'snap', 'db'), start, stop };
}

async function untilServing(child: ChildProcess, url: string): Promise<void> {
  let log = '';
  child.stderr?.on('data', (chunk: Buffer) => (log = (log + chunk.toString()).slice(-4_000)));
  while (!hasEnded(child)) {
    const isGuarded = (error: unknown): boolean => String(error).includes('user name is empty');
    if (await call(url, 'kv/range', { key: 'AA==' }).catch(isGuarded)) return;
    await pause(50);
  }
  throw new Error(`etcd ended before it served:\n${log}`);
}

export const restoreQuorate = (data: string, args: readonly string[]): Promise<string> =>
  quorate('restore', ...args, '--name=n1', '--initial-members=n1', `--data-dir=${data}`);

/** `restore` has the arguments of `quorate restore`: a file, and further flags. */
export async function withRestoredQuorate(t: TestContext, restore: readonly string[], at?: string) {
  const data = newPath('quorate');
  await restoreQuorate(data, restore);
  const [url = ''] = at === undefined ? await freeUrls(1) : [at];
  const flags = { 'data-dir': data, 'listen-client-urls': url };
  const cluster = await withCluster({ nodes: 1, clusterName: 'quorate', flags }, t);
  return { url, cluster };
}
