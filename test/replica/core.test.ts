/** A replica's safety rules and lifecycle, in simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromText } from '../../common/base/bytes.js';
import type { ClusterId } from '../../common/raft-types.js';
import { edge, prefixes, watch } from './memory-replica.js';

const LOCAL = { serializable: true };
const STALE = { stale_reads_ms: 20_000 };

test('a first copy that an outage interrupts still completes at a single revision', async (t) => {
  const { put, start, faults, cluster } = await edge(t);
  await Promise.all(Array.from({ length: 200 }, (_, n) => put(`/a/${n}`)));
  await put('/b/k', 'old');
  faults.delay_ms = 100;
  const { becomes, get, store, replica } = await start('copying');
  assert.equal(await get('/b/k'), 'passed on');
  await cluster.advance(150);
  faults.isDown = true;
  const copied = await put('/b/k', 'new');
  await becomes('cutOff');
  await assert.rejects(get('/a/0', LOCAL), /has no copy/);
  faults.isDown = false;
  await becomes('following');
  assert.deepEqual(
    [await get('/b/k', { revision: copied }), await get('/b/k', { revision: copied - 1 })],
    ['new', 'old'],
  );
  assert.deepEqual([store.eventsFrom, replica.status().keys], [copied, 201]);
});

test('a linearizable read never reuses a probe that was sent before the read began', async (t) => {
  const { put, start, faults, cluster } = await edge(t);
  const { get } = await start();
  faults.delay_ms = 100;
  const first = get('/a/k');
  await cluster.advance(50);
  await put('/a/k', 'new');
  assert.deepEqual(await Promise.all([first, get('/a/k')]), ['', 'new']);
});

test('concurrent reads share one round trip, even when other keys have changed', async (t) => {
  const { put, start, faults, cluster } = await edge(t);
  faults.delay_ms = 100;
  const { get } = await start();
  await cluster.advance(2_000);
  for (let round = 0; round < 12; round++) {
    await put('/other');
    const [began_ms, before] = [cluster.now_ms, faults.requests];
    await Promise.all(Array.from({ length: 20 }, () => get('/a/k')));
    assert.ok(cluster.now_ms - began_ms < 130, `round ${round}: ${cluster.now_ms - began_ms} simulated ms`);
    assert.ok(faults.requests - before <= 2);
  }
});

test('a read does not wait for the probes of earlier reads', async (t) => {
  const { start, faults, cluster } = await edge(t);
  faults.delay_ms = 100;
  const { get } = await start();
  const reads: Promise<number>[] = [];
  while (reads.length < 20) {
    const began_ms = cluster.now_ms;
    reads.push(get('/a/k').then(() => cluster.now_ms - began_ms));
    await cluster.advance(10);
  }
  for (const simulated_ms of await Promise.all(reads)) assert.ok(simulated_ms < 130, String(simulated_ms));
});

test('a replica is not cut off when a page of its copy takes 15 s', async (t) => {
  const { put, start, faults, log } = await edge(t);
  await put('/a/k', 'v'.repeat(2_000));
  faults.page_ms = 15_000;
  await start();
  assert.doesNotMatch(log.join(), /cut off/);
});

test('a replica on a slow link keeps following and logs no changes of state', async (t) => {
  const { put, start, faults, cluster, log } = await edge(t);
  const { get } = await start();
  faults.delay_ms = 2_500;
  await cluster.advance(15_000);
  log.length = 0;
  await cluster.advance(20_000);
  await put('/a/k');
  assert.deepEqual([await get('/a/k'), log], ['v', []]);
});

test('a new watch starts after the forwarded writes, and misses no event during an outage', async (t) => {
  const { put, start, faults, until, run } = await edge(t);
  const { replica, becomes, get, site } = await start();
  faults.delay_ms = 100;
  await run(site.put('/a/k'));
  const { seen, watcher } = watch(replica);
  await until(() => seen.length > 0);
  faults.isDown = true;
  await becomes('cutOff');
  for (const key of ['/other', '/a/k', '/b/k', '/a/k', '/other']) await put(key);
  faults.isDown = false;
  await becomes('following');
  await get('/a/k');
  watcher.requestProgress(7);
  await until(() => seen.length === 4);
  assert.deepEqual(seen, ['created 2', 'put 4', 'put 6', 'progress 7']);
});

test('a replica that must make a new copy cancels its watchers as compacted', async (t) => {
  const { put, start, faults, until, run, client } = await edge(t);
  await put('/a/k');
  const { replica, get } = await start();
  const { seen } = watch(replica);
  faults.isDown = true;
  await put('/other');
  await run(client.kv.delete('/a/k').then(() => client.kv.compact(4)));
  await until(() => !replica.isConnected);
  faults.isDown = false;
  await until(() => seen.length === 2);
  assert.deepEqual([seen, await get('/a/k')], [['created 2', 'compacted 5'], '']);
});

test('a replica compacts its copy when the cluster compacts', async (t) => {
  const { put, start, until, run, client } = await edge(t);
  const { store, get } = await start();
  for (const value of ['1', '2', '3']) await put('/a/k', value);
  await get('/a/k');
  await run(client.kv.compact(3));
  await until(() => store.kv.status.compact_revision === 3);
  assert.deepEqual([await get('/a/k', { revision: 2 }), await get('/a/k', { revision: 3 })], ['passed on', '2']);
});

test('a cut-off replica keeps a key whose lease has expired until it reconnects', async (t) => {
  const { start, faults, run, client, cluster } = await edge(t);
  await run(client.kv.put('/a/k', 'v', { ttlMs: 3_000 }));
  const { get, becomes } = await start();
  faults.isDown = true;
  await cluster.advance(6_000);
  assert.equal(await get('/a/k', LOCAL), 'v');
  faults.isDown = false;
  await becomes('following');
  assert.equal(await get('/a/k'), '');
});

for (const [what, otherBits, revision, reason] of [
  ['another cluster', 1n, 2, /but the copy is of cluster/],
  ['a revision that went back', 0n, 3, /went back from 3 to 2/],
] as const) {
  test(`${what} halts a replica, even after a restart`, async (t) => {
    const { start, put, run, client, directory, log, cluster } = await edge(t);
    const { header } = await run(client.kv.put('/other', ''));
    const store = await directory.open({ prefixes });
    const copy = await store.beginCopy((header.clusterId ^ otherBits) as ClusterId, revision);
    await copy.add([
      { key: fromText('/a/k'), value: fromText('kept'), create_revision: 2, mod_revision: 2, version: 1, lease: 0n },
    ]);
    await copy.finish().then(() => store.close());
    for (const value of ['first', 'second']) {
      const { get, stop, replica } = await start('halted');
      await put('/a/k', value).then(() => put('/a/k', value));
      await cluster.advance(2_000);
      assert.equal(await get('/a/k', LOCAL), 'kept');
      await assert.rejects(get('/a/k'), /no leader/);
      assert.match(replica.status().reason, reason);
      await stop();
    }
    assert.match(log.join(), /rm DIR/);
  });
}

test('--stale-reads expires on time across a restart and a clock that is set back', async (t) => {
  const { start, put, faults, cluster } = await edge(t);
  await put('/a/k');
  const first = await start('following', STALE);
  faults.isDown = true;
  assert.equal(await first.get('/a/k'), 'v');
  faults.clock_ms = -3_600_000;
  await cluster.advance(10_000);
  await first.stop();
  const second = await start('cutOff', STALE);
  assert.equal(await second.get('/a/k'), 'v');
  await cluster.advance(8_000);
  await assert.rejects(second.get('/a/k'), /--stale-reads/);
  await second.stop();
  faults.clock_ms *= 2;
  const third = await start('cutOff', STALE);
  assert.equal(third.replica.age_ms, null);
  await assert.rejects(third.get('/a/k'), /--stale-reads/);
});

test('the age of the copy keeps growing while probes succeed but events are lost', async (t) => {
  const { start, put, faults } = await edge(t);
  const { replica, get } = await start('following', STALE);
  faults.dropsEvents = true;
  await put('/a/k');
  assert.equal(await get('/a/k'), 'passed on');
  assert.ok((replica.age_ms ?? 0) >= 3_000);
});

test('a replica needs only read permission, and is cut off while it lacks that', async (t) => {
  const {
    start,
    put,
    run,
    client: { auth },
    cluster,
    log,
  } = await edge(t);
  for (const name of ['root', 'edge']) {
    await run(
      auth
        .userAdd(name, 'pw')
        .then(() => auth.roleAdd(name))
        .then(() => auth.userGrantRole(name, name)),
    );
  }
  const grant = (key: string) => run(auth.roleGrantPermission('edge', key, 'read', { prefix: true }));
  await grant('/a/').then(() => grant('/b/'));
  await run(auth.enable());
  const { replica, becomes, get } = await start('following', { login: { username: 'edge', password: () => 'pw' } });
  for (const value of ['1', '2', '3']) assert.equal(await put('/a/k', value).then(() => get('/a/k')), value);
  await run(auth.roleRevokePermission('edge', '/b/', { prefix: true }));
  await put('/b/k');
  await becomes('cutOff');
  log.length = 0;
  await cluster.advance(12_000);
  assert.match(replica.status().reason, /permission denied/);
  assert.deepEqual([await get('/b/k', LOCAL), log], ['', []]);
  await grant('/b/');
  await becomes('following');
  assert.equal(await get('/b/k'), 'v');
});

test('a replica with a full disk serves its old copy, and follows again when there is space', async (t) => {
  const { start, put, directory, until } = await edge(t);
  await put('/a/k', 'old');
  const { replica, becomes, get } = await start();
  const { seen } = watch(replica);
  directory.engines.beforeWrite = () => Promise.reject(new Error('no space left on device'));
  await put('/a/k', 'new');
  await becomes('cutOff');
  assert.match(replica.status().reason, /no space/);
  assert.equal(await get('/a/k', LOCAL), 'old');
  directory.engines.beforeWrite = null;
  await until(() => seen.length === 2);
  assert.deepEqual([seen, await get('/a/k')], [['created 2', 'put 3'], 'new']);
});
