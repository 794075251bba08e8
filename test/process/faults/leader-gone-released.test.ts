/** Released members and clients beside current ones: no leader is deposed, and a dead one is still replaced. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { leaderOf } from '../support/cluster.js';
import { withCluster } from '../support/with-cluster.js';
import { CALL_MAX_MS, CONNECTION_CLOSED, killLeaderUnderLoad, NO_TIMEOUT } from './failover.js';
import { putInBursts, termOf, TIMED_OUT } from './failover.js';
import { buildReleased, releasedIsMissing as skip } from './released-build.js';

/** Three members of which n1 is released, led by `leader`, with a client of each version. */
async function mixedCluster(t: TestContext, leader: string, flags: Readonly<Record<string, string>>) {
  const released = await buildReleased();
  const cluster = await withCluster({ program: (name) => (name === 'n1' ? released.program : undefined), flags }, t);
  const current = await cluster.connect({ timeoutMs: CALL_MAX_MS });
  const { servers, clusterName } = cluster;
  const older = await released.connect({ servers, clusterName, timeoutMs: CALL_MAX_MS });
  cluster.beforeStop(() => older.close());
  await current.maintenance.moveLeader(leader);
  const term = await termOf(current);
  await Promise.all([putInBursts(current), putInBursts(older)]);
  assert.deepEqual([await leaderOf(current, cluster.names), await termOf(current)], [leader, term]);
  for (const name of cluster.names) assert.doesNotMatch(cluster.output(name), CONNECTION_CLOSED);
  return { cluster, current, older };
}

test(
  'a released leader is not deposed; killed, it is replaced at once under a released client',
  { skip },
  async (t) => {
    const { cluster, older } = await mixedCluster(t, 'n1', NO_TIMEOUT);
    assert.match((await killLeaderUnderLoad(cluster, older)).log, CONNECTION_CLOSED);
  },
);

test('a released follower deposes nobody; a quorum that needs it waits for the timeout', { skip }, async (t) => {
  const { cluster, current } = await mixedCluster(t, 'n2', { 'election-timeout': '3s' });
  assert.match((await killLeaderUnderLoad(cluster, current)).log, TIMED_OUT);
});
