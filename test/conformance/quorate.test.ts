/** The cases against a cluster of three processes. */
import { startTestCluster } from '../process/support/cluster.js';
import { shortLivedFlags } from '../process/support/with-cluster.js';
import { allGroups } from './cases/all.js';
import { clusterDriver } from './cluster-driver.js';
import { runConformance } from './suite.js';

const start = async () => clusterDriver(await startTestCluster({ runtimeFlags: shortLivedFlags, nodes: 3 }));

runConformance('conformance of quorate, three nodes', start, allGroups);
