/** What a node tells its transports about its own state. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientHandlers } from '../../../actors/node/client-handlers.js';
import { foundedAt, type Lineage } from '../../../common/lineage.js';
import { clusterOf } from '../../store/kv-steps.js';
import { enableAuthWithRoot } from '../../support/root-user.js';
import { start } from '../requests/limits/limited-cluster.js';
import { storeAt, testInput, testPorts } from '../test-ports.js';

test('[safety] a cluster offers its revision only to the clients of one that it has replaced', () => {
  const offered = (more: Partial<Lineage>) => {
    const ports = testPorts({ kv: storeAt(9), identity: { lineage: { ...foundedAt(1), ...more } } });
    const handlers = clientHandlers({ get: () => undefined }, ports, testInput(ports).services);
    return ['5', '6'].map((cluster) => handlers.successorAt?.(cluster));
  };
  assert.deepEqual(offered({}), [0, 0]);
  assert.deepEqual(offered({ predecessors: [clusterOf(5n), clusterOf(7n)] }), [9, 0]);
  assert.deepEqual(offered({ restored: true }), [9, 9]);
});

test('[safety] a node says that auth is enabled only while it is, and not once it merely has users', async (t) => {
  const { cluster, client, open, run } = await start(t, {});
  const isEnabled = () => cluster.member('n1').node?.own.isAuthEnabled?.();
  assert.equal(isEnabled(), false);
  await run(enableAuthWithRoot(client.auth, 'secret'));
  assert.equal(isEnabled(), true);
  await run((await open('root')).auth.disable());
  assert.equal(isEnabled(), false);
});
