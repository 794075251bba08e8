/** A test cluster with users. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from '../../../test-kit/testing/index.js';
import { mutexOf, valueOf } from './support.js';

async function run(): Promise<unknown> {
  const cluster = await testCluster({ seed: 5 });
  const root = await cluster.client({ username: 'root', userPassword: 'r' });
  await root.auth.userAdd('root', 'r');
  await root.auth.userGrantRole('root', 'root');
  await root.auth.userAdd('app', 'a');
  await root.auth.roleAdd('app');
  await root.auth.roleGrantPermission('app', 'lock', 'readwrite', { prefix: true });
  await root.auth.userGrantRole('app', 'app');
  await root.auth.enable();

  await assert.rejects(cluster.client({ name: 'app', username: 'app', userPassword: 'x' }), /authentication failed/);
  const killed = cluster.kill('leader');
  const app = await cluster.client({ name: 'app', username: 'app', userPassword: 'a' });
  await assert.rejects(app.kv.put('other', ''), /permission denied/);
  cluster.heal();
  await cluster.advance('25h');
  await app.kv.put('lock', 'after its token has expired');
  assert.equal(await valueOf(root, 'lock'), 'after its token has expired');
  await (await mutexOf(app)).lock();
  const facts = [killed, cluster.leader, cluster.now, (await root.auth.authenticate('app', 'a')).token];
  await cluster.close();
  return facts;
}

test('clients log in, also during an election and after a day, and a seed repeats the run', async () => {
  assert.deepEqual(await run(), await run());
});
