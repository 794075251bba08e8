/** The cases through the JSON routes of one node's etcd API; quorate.test.ts runs them against three. */
import { freeUrl } from '../process/support/ports.js';
import { startTestCluster } from '../process/support/cluster.js';
import { shortLivedFlags } from '../process/support/with-cluster.js';
import { allGroups } from './cases/all.js';
import type { Driver } from './driver.js';
import { gatewayDriver } from './etcd-driver.js';
import { runConformance } from './suite.js';

async function start(): Promise<Driver> {
  const url = await freeUrl();
  const flags = { 'listen-client-urls': url };
  const cluster = await startTestCluster({ runtimeFlags: shortLivedFlags, nodes: 1, flags });
  return { ...gatewayDriver(url, '3.6', () => cluster.stop()), name: 'quorate, etcd API' };
}

runConformance('conformance of quorate, etcd API', start, allGroups);
