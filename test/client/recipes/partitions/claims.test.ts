/** Which keys below a partition keep a worker from claiming it, and what its guard compares. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { testCluster } from 'quorate/testing';
import { op } from '../../../../client/index.js';
import { Fleet } from './fleet.js';

async function start(t: TestContext) {
  const cluster = await testCluster({ members: 1, seed: 1 });
  t.after(() => cluster.close());
  const admin = await cluster.client();
  const { id: lease } = await admin.lease.grant(60_000);
  return { cluster, fleet: new Fleet(cluster), admin, lease, lock: `jobs/partition/0/${lease.toString(16)}` };
}

test('data that is as new as the release of a partition does not keep it free', async (t) => {
  const { cluster, fleet, admin, lease, lock } = await start(t);
  await admin.kv.put(lock, '', { lease });
  const worker = await fleet.join(1);
  assert.deepEqual(fleet.sharesOf(worker), [0]);
  await admin.kv.txn().then(op.delete(lock), op.put('jobs/partition/0/cursor', '')).commit();
  await cluster.settle();
  assert.deepEqual([fleet.sharesOf(worker), worker.errors], [[1], []]);
});

test('[safety] a claim fails if another has come in the very next revision', async (t) => {
  const { cluster, fleet, admin, lease, lock } = await start(t);
  await admin.kv.put(lock, '', { lease });
  const worker = await fleet.join(1);
  const { kv } = worker.client;
  const txn = kv.txn.bind(kv);
  // The writes of one client keep their order.
  t.mock.method(kv, 'txn').mock.mockImplementationOnce(() => (void kv.put(lock, '', { lease }), txn()));
  await admin.kv.delete(lock);
  await cluster.settle();
  assert.deepEqual([fleet.runs.length, (await admin.text.list('jobs/partition/')).count], [0, 1]);
  await admin.kv.delete(lock);
  await cluster.settle();
  assert.deepEqual(fleet.sharesOf(worker), [1]);
});

test('[safety] isOwner() holds outside the namespace of its worker', async (t) => {
  const { fleet, admin } = await start(t);
  await fleet.join(1, { client: admin.namespace('app/') });
  const guard = fleet.runs[0]?.isOwner() ?? assert.fail();
  const holds = async () => (await admin.kv.txn().if(guard).commit()).succeeded;
  assert.equal(await holds(), true);
  await admin.kv.delete('app/jobs/partition/', { prefix: true });
  assert.equal(await holds(), false);
});
