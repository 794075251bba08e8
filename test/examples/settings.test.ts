/** Tests examples/06-configuration.ts without a server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from '../../test-kit/testing/index.js';
import { followSettings, settingsKey } from '../../examples/settings.js';

test('the last good settings outlast a bad value and a cluster without a leader', async () => {
  await using cluster = await testCluster();
  const admin = await cluster.client();
  await admin.kv.put(settingsKey, '{"workers":2}');
  const settings = await followSettings(await cluster.client());

  await admin.kv.put(settingsKey, '{"workers":-1}');
  await cluster.settle();
  assert.equal(settings.current.workers, 2);

  cluster.kill('leader');
  cluster.kill('follower');
  await assert.rejects(settings.save({ workers: 3 }), { code: 'Unavailable' });
  await cluster.advance('1m');
  assert.equal(settings.current.workers, 2);

  cluster.heal();
  await cluster.until(() => cluster.leader);
  await admin.kv.put(settingsKey, '{"workers":4}');
  await cluster.until(() => settings.current.workers === 4);
});
