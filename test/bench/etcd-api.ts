/** Three Quorate nodes that serve the etcd API, under load from etcd's own Go client. */
import { freePorts } from '../process/support/ports.js';
import { operations } from './cases.js';
import { buildGoLoad } from './etcd.js';
import { startQuorate } from './quorate.js';
import type { System } from './system.js';

/** Undefined where etcd's Go client cannot be built. */
export async function findEtcdApi(nodeProgram = process.execPath): Promise<System | undefined> {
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
      return {
        ...(await startQuorate({ nodes, clusterName: 'bench-etcd-api', flags, nodeProgram }, natsServers)),
        target: { servers: clientUrls, cluster_name: '' },
      };
    },
  };
}
