/** One member of etcd or of Quorate, empty or restored from a file, that lasts as long as a test. */
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { freeUrls } from '../../process/support/ports.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { directoryOnDisk } from '../../support/directories.js';
import { Etcd } from '../../support/etcd.js';
import { etcdctl, etcdutl, quorate } from './tools.js';

/** A path that does not exist yet, and is removed when the process ends. */
export const newPath = (name: string): string => join(directoryOnDisk(), name);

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
  const etcd = new Etcd('e1', options.url ?? free, peer);
  if (options.restore !== undefined) await etcdutl('snapshot', 'restore', ...options.restore, ...etcd.memberFlags);
  const start = (...flags: string[]) => etcd.start(['--heartbeat-interval=20', '--election-timeout=100', ...flags]);
  const stop = (signal: NodeJS.Signals = 'SIGTERM') => etcd.stop(signal);
  t.after(() => etcd.stop());
  await start();
  return { url: etcd.url, database: join(etcd.dataDirectory, 'member', 'snap', 'db'), start, stop };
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
