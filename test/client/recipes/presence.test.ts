/** The keys of a registry, a liveness probe and a progress report, when their puts fail or others write them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shutdownOf } from '../../../client/hidden.js';
import { createLivenessProbe, createServiceRegistry, followWork, startWork } from '../../../client/index.js';
import { errorOf } from '../../../common/api/errors.js';
import { follow } from '../client-of.js';
import { turn } from '../manual-clock.js';
import { modelCluster } from '../model-client.js';

const A = { id: 'a', address: 'first' };

function stage() {
  const cluster = modelCluster();
  const registry = createServiceRegistry(cluster.client, 's');
  const listed = async () => (await registry.list()).map(({ address }) => address).join();
  /** The next request meets this hook. */
  const next = (hook: () => Promise<void>) => void (cluster.before = () => ((cluster.before = undefined), hook()));
  return { ...cluster, cluster, registry, listed, next };
}

test('a key comes back with the value of the last update that was not surely refused', async () => {
  for (const isInDoubt of [true, false]) {
    const { client, clock, expire, lastLease, registry, listed, next } = stage();
    const registration = await registry.register(A);
    await Promise.all(['second', 'third'].map((address) => registration.update({ address })));
    next(() => Promise.reject(errorOf('Timeout', isInDoubt)));
    await assert.rejects(registration.update({ address: 'failed' }), /timed out/);
    for (const lose of [() => client.kv.delete('s/a'), () => expire(lastLease())]) {
      await lose();
      await clock.pass(500);
      assert.equal(await listed(), isInDoubt ? 'failed' : 'third');
      assert.equal((await client.kv.get('s/a')).kvs[0]?.lease, lastLease());
    }
  }
});

test('a key that is deleted again and again is put twice a second, and a failed put is repeated', async () => {
  const { client, clock, registry, listed, next } = stage();
  const registration = await registry.register(A);
  await client.kv.delete('s/a');
  await turn();
  await client.kv.delete('s/a');
  await clock.pass(499);
  assert.deepEqual([await listed(), registration.here], ['', false]);
  next(() => Promise.reject(errorOf('NoLeader')));
  await clock.pass(501);
  assert.deepEqual([await listed(), registration.here], ['first', true]);
});

test('a first put that fails leaves no key, and a signal removes the key of any later session', async () => {
  const { cluster, client, clock, expire, keys, lastLease, registry } = stage();
  cluster.after = () => {
    cluster.after = undefined;
    throw errorOf('Timeout', true);
  };
  await assert.rejects(registry.register(A), /timed out/);
  await clock.pass(1_000);
  assert.deepEqual(keys(), []);
  const stop = new AbortController();
  await registry.register(A, { signal: stop.signal });
  await expire(lastLease());
  await turn();
  assert.deepEqual([keys(), (await client.lease.timeToLive(lastLease())).ttlMs], [['s/a'], 10_000]);
  stop.abort();
  await clock.pass(1_000);
  assert.deepEqual(keys(), []);
});

test("endpoints are sorted by id, keep falsy metadata and their id, and may be etcd's", async () => {
  const { client, registry } = stage();
  const watching = registry.watch()[Symbol.asyncIterator]();
  const nested = await registry.register({ id: 'z/1', address: 'old' });
  await nested.update({ address: 'z', metadata: 0 });
  await assert.rejects(nested.update({ ...A }), /cannot change the id/);
  await watching.next();
  await client.kv.put('s/http://a', '{"Addr":"http://a"}');
  const endpoints = [
    { id: 'http://a', address: 'http://a' },
    { id: 'z/1', address: 'z', metadata: 0 },
  ];
  assert.deepEqual([(await watching.next()).value, await registry.list()], [endpoints, endpoints]);
  await watching.return?.();
});

test('a name that is deleted has left, and one that is put again has not appeared again', async () => {
  const { client } = modelCluster();
  const { id: lease } = await client.lease.grant(10_000);
  await client.kv.put('p/a', '', { lease });
  const changes = createLivenessProbe(client, 'p').watch()[Symbol.asyncIterator]();
  await changes.next();
  await client.kv.put('p/a', '', { lease });
  await client.kv.put('p/without-lease', '');
  await client.kv.delete('p/a');
  assert.deepEqual((await changes.next()).value, { name: 'a', what: 'left' });
  await changes.return?.();
});

test('a report may repeat its percentage, and one that is refused moves nothing', async () => {
  const { client } = modelCluster();
  const work = await startWork(client, 'w');
  for (const percent of [-1, 0.5, 101]) await assert.rejects(work.report(percent), /a whole number from 0 to 100/);
  await assert.rejects(work.report(50, 7 as never), /the note/);
  for (const percent of [10, 10, 99]) await work.report(percent);
  await work.abandon();
  assert.equal((await client.kv.get('w')).count, 0);
});

test('the end of work stays, although an earlier report is applied after it', async () => {
  for (const isAnswered of [true, false]) {
    const { cluster, client, next } = stage();
    const work = await startWork(client, 'w');
    const { promise, resolve } = Promise.withResolvers<void>();
    next(() => promise);
    follow(work.report(90));
    await turn();
    const revoke = client.lease.revoke.bind(client.lease);
    const revokeLate = async (id: bigint) => {
      cluster.after = () => {
        if (!isAnswered) throw errorOf('Timeout', true);
      };
      resolve();
      await turn();
      cluster.after = undefined;
      return revoke(id);
    };
    Object.assign(client.lease, { revoke: revokeLate });
    await work.report(100);
    assert.equal((await client.kv.get('w')).kvs[0]?.lease, 0n);
  }
});

test('a follower reports what is no progress, and takes the end of its client for no abandonment', async () => {
  const { client } = modelCluster();
  const invalid: string[] = [];
  const reports = followWork(client, 'w', undefined, { onInvalid: ({ reason }) => invalid.push(reason) });
  const first = reports.next();
  await turn();
  for (const value of ['{"percent":101}', '{"percent":-1}', '{"percent":"5"}', '{"percent":5,"note":1}'])
    await client.kv.put('w', value);
  await client.kv.delete('w');
  await client.kv.put('w', '{"percent":0,"note":null}');
  assert.deepEqual([(await first).value, invalid.length], [{ percent: 0, note: '' }, 4]);
  void shutdownOf(client).begin();
  await client.kv.delete('w');
  await assert.rejects(reports.next(), /the client is closed/);
});
