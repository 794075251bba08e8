/** Three Quorate nodes that serve the etcd API, under load from etcd's own Go client. */
import { startTestCluster } from '../process/support/cluster.js';
import { freePorts } from '../process/support/ports.js';
import { operations } from './cases.js';
import { buildGoLoad } from './etcd.js';
import { startQuorate } from './quorate.js';
import type { System } from './system.js';

/** Undefined where etcd's Go client cannot be built. `program` is another build's `quorate`. */
export async function findEtcdApi(program?: string): Promise<System | undefined> {
  const goLoad = await buildGoLoad();
  if (goLoad === undefined) return undefined;
  return {
    name: "Quorate by etcd's client",
    notes: [
      "Quorate by etcd's client: the etcd APIs of all three nodes as endpoints of etcd's own Go client, as etcd has it",
    ],
    operations,
    hasMembers: false,
    load: [goLoad],
    connections: (callers) => [1, 10, 100, 1000].filter((count) => count <= callers),
    start: async (nodes = 3, natsServers = 1) => {
      const ports = await freePorts(nodes);
      const clientUrls = ports.map((port) => `http://127.0.0.1:${port}`);
      const flags = (name: string) => ({ 'listen-client-urls': clientUrls[Number(name.slice(1)) - 1] ?? '' });
      const options = { nodes, clusterName: 'bench-etcd-api', flags, ...(program !== undefined && { program }) };
      const cluster = await startQuorate(options, natsServers);
      return { ...cluster, natsTarget: cluster.target, target: { servers: clientUrls, cluster_name: '' } };
    },
  };
}

/** Three nodes that each run their own NATS server, or share one. */
export async function startWithEtcdApi(hasOwnServers: boolean) {
  const names = ['n1', 'n2', 'n3'];
  const ports = await freePorts(2 * names.length);
  const clientUrl = (name: string): string => `http://127.0.0.1:${ports[names.indexOf(name)]}`;
  const peerUrl = (name: string): string => `https://127.0.0.1:${ports[names.length + names.indexOf(name)]}`;
  const initial = names.map((name) => `${name}=${peerUrl(name)}`).join(',');
  const flags = (name: string) => ({
    'listen-client-urls': clientUrl(name),
    ...(hasOwnServers && { 'listen-peer-urls': peerUrl(name), 'initial-cluster': initial }),
  });
  const cluster = await startTestCluster({ clusterName: 'bench', flags, ...(hasOwnServers && { servers: [] }) });
  return { cluster, clientUrls: names.map(clientUrl) };
}
