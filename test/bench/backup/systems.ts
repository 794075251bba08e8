/** How the members of each system are restored and saved: with that system's own command-line programs. */
import { connect } from '../../../client/index.js';
import { base64, call } from '../../interop/backup/json-api.js';
import { etcdctl, etcdutl, quorate, ctl } from '../../interop/backup/tools.js';
import { startTestCluster } from '../../process/support/cluster.js';
import { startEtcdCluster } from '../etcd.js';
import type { Target } from '../tasks.js';

export interface Restored {
  readonly target: Target;
  /** Of the members. */
  readonly pids: readonly number[];
  /** When the last restore command ended, by `performance.now()`. */
  readonly restored_ms: number;
  /** A linearizable read. */
  read(key: string): Promise<{ readonly found: boolean; readonly revision: number; readonly term: number }>;
  /** From a follower. */
  save(file: string): Promise<unknown>;
  stopMember(name: string): Promise<void>;
  /** Resolves when it serves. */
  startMember(name: string): Promise<void>;
  stop(): Promise<void>;
}

/** 10,000,000 keys exceed the default quota of both. */
const QUOTA_BYTES = 16 * 1024 ** 3;
const START_MAX_MS = 20 * 60_000;

export async function restoreQuorate(file: string, nodes = 3): Promise<Restored> {
  const [names, clusterName] = [Array.from({ length: nodes }, (_, index) => `n${index + 1}`), 'bench'];
  const flags = { 'initial-members': names.join(','), 'quota-backend-bytes': String(QUOTA_BYTES) };
  const cluster = await startTestCluster({ nodes: 0, clusterName, flags });
  const shared = [file, `--initial-members=${names.join(',')}`, `--cluster-name=${clusterName}`, '--bump-revision=0'];
  const start = async (name: string): Promise<void> => {
    const earlier = cluster.output(name).length;
    cluster.launch(name);
    const isReady = () => /^ready: /m.test(cluster.output(name).slice(earlier));
    const ready = cluster.untilOutput(isReady, { max_ms: START_MAX_MS });
    const ending = await Promise.race([ready, cluster.ended(name)]);
    if (ending !== undefined) throw new Error(`${name} ended:\n${cluster.output(name).slice(-4_000)}`);
  };
  try {
    await Promise.all(
      names.map((name) => quorate('restore', ...shared, `--name=${name}`, `--data-dir=${cluster.dataDirectory(name)}`)),
    );
    const restored_ms = performance.now();
    await Promise.all(names.map(start));
    const client = await connect({ servers: cluster.servers, clusterName, timeoutMs: 60_000 });
    return {
      target: { servers: cluster.servers, cluster_name: clusterName },
      pids: names.map((name) => cluster.pid(name)),
      restored_ms,
      read: async (key) => {
        const { header, count } = await client.kv.get(key);
        return { found: count > 0, revision: header.revision, term: header.raftTerm };
      },
      save: (path) => ctl(cluster, 'snapshot', 'save', path),
      stopMember: (name) => cluster.kill(name, 'SIGTERM'),
      startMember: start,
      stop: () => client.close().finally(() => cluster.stop()),
    };
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

export async function restoreEtcd(file: string, nodes = 3): Promise<Restored> {
  let restored_ms = 0;
  const cluster = await startEtcdCluster({
    nodes,
    flags: [`--quota-backend-bytes=${QUOTA_BYTES}`],
    start_max_ms: START_MAX_MS,
    prepare: async (memberFlags) => {
      await etcdutl('snapshot', 'restore', file, ...memberFlags);
      restored_ms = performance.now();
    },
  });
  const { target, members, pids } = cluster;
  const leader = members.indexOf(await cluster.leader());
  const urlAt = (index: number): string => target.servers[index % members.length] ?? '';
  return {
    target,
    pids,
    restored_ms,
    read: async (key) => {
      type Range = { count?: string; header: { raft_term: string } };
      const { header, count } = await call<Range>(urlAt(leader), 'kv/range', { key: base64(key) });
      return { found: count === '1', revision: Number(header.revision), term: Number(header.raft_term) };
    },
    save: (path) => etcdctl(urlAt(leader + 1), 'snapshot', 'save', path),
    stopMember: (name) => cluster.kill(name, 'SIGTERM'),
    startMember: (name) => cluster.start(name),
    stop: () => cluster.stop(),
  };
}
