/** Tests as a user writes them, of small programs that know nothing of the test cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, createServiceRegistry, op, openConfig } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { startCampaigner } from '../../../examples/campaigner.js';
import { mutexOf, valueOf } from './support.js';

async function startWorker(client: Client, name: string) {
  const lock = await mutexOf(client);
  await lock.lock();
  const write = async () => (await client.kv.txn().if(lock.isOwner()).then(op.put('result', name)).commit()).succeeded;
  return { lock, write };
}

test('a leader that is cut off gives way, with real timers and without close', async (t) => {
  const cluster = await testCluster();
  const [a, b] = [await cluster.client(), await cluster.client()];
  const [first, second] = [startCampaigner(a, 'a', t.signal), startCampaigner(b, 'b', t.signal)];
  await cluster.until(() => first.leads);
  cluster.cutOff(a);
  await cluster.advance('15s');
  assert(second.leads && !first.leads);
});

test('a worker that lost its lock knows it before its successor begins, and cannot write', async () => {
  await using cluster = await testCluster();
  const [a, b] = [await cluster.client(), await cluster.client()];
  const first = await startWorker(a, 'first');
  cluster.cutOff(a);
  const second = await cluster.until(startWorker(b, 'second'));
  assert.equal(first.lock.held, false);
  cluster.heal();
  assert.deepEqual([await second.write(), await first.write()], [true, false]);
  assert.equal(await valueOf(a, 'result'), 'second');
});

test('a config reader that starts without a leader waits for one', async () => {
  await using cluster = await testCluster();
  const client = await cluster.client();
  await client.kv.put('config', '5');
  cluster.kill('leader');
  cluster.kill('follower');
  const opening = openConfig(client, 'config', Number);
  await assert.rejects(cluster.until(opening, { within: '20s' }), /did not settle/);
  cluster.heal();
  assert.equal((await opening).current, 5);
});

test('a lease ends during a pause, and the service registers again afterwards', async () => {
  await using cluster = await testCluster();
  const [service, observer] = [await cluster.client(), await cluster.client()];
  await createServiceRegistry(service, 'web').register({ id: 'a', address: 'a:80' }, { ttlMs: 5_000 });
  const registered = async () => (await observer.kv.get('web/', { prefix: true })).count;
  cluster.pause(service);
  await cluster.advance('4.9s');
  assert.equal(await registered(), 1);
  await cluster.advance('200ms');
  assert.equal(await registered(), 0);
  cluster.resume(service);
  await cluster.until(registered, { within: '1s' });
});
