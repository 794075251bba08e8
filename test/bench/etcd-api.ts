/** Three Quorate nodes that serve the etcd API, under load from etcd's own Go client. */
import { freePorts } from '../../deploy/up/nats-server.js';
import { operations } from './cases.js';
import { buildGoLoad } from './etcd.js';
import { startQuorate } from './quorate.js';
import type { System } from './system.js';

const names = ['n1', 'n2', 'n3'];

/** Undefined where etcd's Go client cannot be built. */
export async function findEtcdApi(): Promise<System | undefined> {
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
    start: async (nodes = names.length) => {
      const ports = await freePorts(nodes);
      const clientUrls = ports.map((port) => `http://127.0.0.1:${port}`);
      const flags = (name: string) => ({ 'listen-client-urls': clientUrls[names.indexOf(name)] ?? '' });
      return {
        ...(await startQuorate({ nodes, clusterName: 'bench-etcd-api', flags })),
        target: { servers: clientUrls, cluster_name: '' },
      };
    },
  };
}
