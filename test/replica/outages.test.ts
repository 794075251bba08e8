/** A replica and its router during outages, long copies and rejected requests, in simulated time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { defaultRange } from '../../common/api/default-requests.js';
import { fromText } from '../../common/base/bytes.js';
import type { ClusterId } from '../../common/raft-types.js';
import { edge, prefixes, watch } from './memory-replica.js';

const LOCAL = { serializable: true };
const STALE = { stale_reads_ms: 3_600_000 };
const SLOW_MS = 600;
/** A timeline that the cluster does not have. */
const ABANDONED = 1;

type Edge = Awaited<ReturnType<typeof edge>>;

const fill = ({ run, client }: Edge, keys: number) =>
  run(Promise.all(Array.from({ length: keys }, (_, n) => client.kv.put(`/a/${1000 + n}`, 'old'))));

/** A replica with an old copy, which has just begun a new one over a slow link. */
async function copyingAgain(t: TestContext) {
  const site = await edge(t);
  const { put, faults, run, client } = site;
  await fill(site, 3_000);
  const started = await site.start('following', STALE);
  faults.isDown = true;
  await started.becomes('cutOff');
  await put('/a/1000', 'new');
  await run(client.kv.compact(await put('/other').then(() => put('/other'))));
  Object.assign(faults, { isDown: false, delay_ms: SLOW_MS });
  await started.becomes('copying');
  return { ...site, ...started };
}

test('if the link fails during a new copy, the old copy serves reads, including those in flight', async (t) => {
  const { site, run, faults } = await copyingAgain(t);
  assert.equal(await run(site.get('/a/1000')), 'new');
  const underWay = site.get('/a/1001');
  faults.isDown = true;
  assert.deepEqual(await run(Promise.all([underWay, site.get('/a/1000', LOCAL)])), ['old', 'old']);
});

test('writes are forwarded during a new copy, and the new copy includes them', async (t) => {
  const { site, run, replica, becomes, get } = await copyingAgain(t);
  await run(Promise.all([site.put('/a/1000', 'written'), site.put('/other')]));
  assert.deepEqual([await run(site.get('/a/1000', LOCAL)), replica.status().state], ['written', 'copying']);
  await becomes('following');
  assert.equal(await get('/a/1000'), 'written');
  assert.notEqual(replica.age_ms, null);
});

test('[safety] a copy that has missed a write serves only serializable reads, even after a restart', async (t) => {
  const { site, run, faults, becomes, start, stop, get } = await copyingAgain(t);
  await run(site.put('/a/1000', 'written'));
  faults.isDown = true;
  await becomes('cutOff');
  assert.equal(await get('/a/1000', LOCAL), 'old');
  await assert.rejects(get('/a/1000'), /no leader/);
  await stop();
  await assert.rejects((await start('cutOff', STALE)).get('/a/1000'), /no leader/);
});

test('a watcher that starts while the copy is behind is created at the revision that was last read', async (t) => {
  const { start, put, run, until, faults } = await edge(t);
  const { site, router } = await start();
  faults.dropsEvents = true;
  const read = await put('/a/k');
  assert.equal(await run(site.get('/a/k')), 'v');
  const { seen } = watch(router);
  await until(() => seen.length === 1);
  faults.dropsEvents = false;
  const next = await put('/a/k');
  await until(() => seen.length === 2);
  assert.deepEqual(seen, [`created ${read}`, `put ${next}`]);
});

test('a write is acknowledged only once it is in the copy, where it survives a restart', async (t) => {
  const { start, faults, run } = await edge(t);
  const first = await start('following', STALE);
  faults.delay_ms = 100;
  await run(first.site.put('/a/k', 'one'));
  faults.dropsEvents = true;
  await assert.rejects(run(first.site.put('/a/k', 'two')), { maybe_applied: true });
  faults.isDown = true;
  await first.stop();
  const { site } = await start('cutOff', STALE);
  assert.equal(await run(site.get('/a/k')), 'one');
});

test('a read that finds the copy behind is left to the cluster before its deadline', async (t) => {
  const { start, put, run, faults } = await edge(t);
  await put('/a/k');
  const { site, replica } = await start();
  faults.dropsEvents = true;
  await run(site.put('/other'));
  const body = { ...defaultRange(fromText('/a/k')), ...LOCAL };
  const isLeftToCluster = (await run(replica.read({ op: 'kv.range', body }, { timeout_ms: 2_000 }))) === null;
  assert.ok(isLeftToCluster);
});

test('a first copy includes the writes that were forwarded while it was made', async (t) => {
  const site = await edge(t);
  await fill(site, 600);
  site.faults.delay_ms = 100;
  const started = await site.start('copying');
  let acknowledged = '';
  while (!started.store.hasCopy) {
    await site.run(started.site.put('/a/1000', `${acknowledged}x`));
    acknowledged += 'x';
  }
  site.faults.isDown = true;
  await started.becomes('cutOff');
  assert.equal(await site.run(started.site.get('/a/1000', LOCAL)), acknowledged);
});

test('an event outside the prefixes is delivered only once the copy has reached its revision', async (t) => {
  const { start, put, faults, until, run, cluster } = await edge(t);
  await put('/a/k');
  const { router, site, store, becomes } = await start('following', STALE);
  const { seen } = watch(router, 0, '/other');
  await until(() => seen.length === 1);
  faults.delay_ms = 100;
  const revision = await put('/other');
  await cluster.advance(120);
  faults.isDown = true;
  await becomes('cutOff');
  assert.ok(seen.length === 1 || store.revision >= revision);
  assert.equal(await run(site.get('/a/k')), 'v');
  faults.isDown = false;
  const last = await put('/other');
  await until(() => seen.length === 3);
  assert.deepEqual([seen.slice(1), store.revision], [[`put ${revision}`, `put ${last}`], last]);
});

test('a replica that starts offline with changed prefixes serves those that it already has', async (t) => {
  const { start, put, faults, run } = await edge(t);
  for (const key of ['/a/k', '/b/k', '/c/k']) await put(key);
  await (await start()).stop();
  faults.isDown = true;
  const { site, replica, becomes } = await start('cutOff', { ...STALE, prefixes: ['/a/', '/c/'].map(fromText) });
  await run(replica.ready());
  assert.equal(await run(site.get('/a/k')), 'v');
  for (const key of ['/b/k', '/c/k']) await assert.rejects(run(site.get(key, LOCAL)), /no leader/);
  faults.isDown = false;
  await becomes('following');
  assert.deepEqual([await run(site.get('/c/k', LOCAL)), replica.status().keys], ['v', 2]);
});

test('a copy that a compaction overtakes keeps its pages, and ends consistent at one revision', async (t) => {
  const site = await edge(t);
  const { put, run, client, cluster, faults, log } = site;
  await fill(site, 5_000);
  faults.delay_ms = SLOW_MS;
  const { store, replica, get } = await site.start('copying');
  const progress: number[] = [];
  for (let round = 0; !store.hasCopy; round++) {
    assert.ok(round < 100, 'the copy ends');
    const kept = await put(`/a/${1000 + round}`, 'new');
    await run(client.kv.delete(`/a/${1020 + round}`).then(() => client.kv.put(`/a/${5900 + round}`, 'new')));
    await cluster.advance(1_000);
    await run(client.kv.compact(kept));
    progress.push(replica.status().new_copy?.keys ?? Infinity);
  }
  const { kvs } = await run(client.kv.get('/a/', { prefix: true, revision: 0 }));
  await run(replica.ready());
  faults.delay_ms = 0;
  await get('/a/k');
  assert.equal(await get('/a/', { ...LOCAL, prefix: true }), kvs.map(({ value }) => Buffer.from(value)).join());
  assert.ok(progress.length > 3 && progress.every((keys, at) => keys >= (progress[at - 1] ?? 0)), progress.join());
  assert.deepEqual(
    log.filter((line) => /restarting the copy|halted/.test(line)),
    [],
  );
});

test('a copy restarts, and logs that, if changes that it needs are compacted during an outage', async (t) => {
  const { put, run, client, faults, becomes, replica, until, log, get } = await copyingAgain(t);
  await until(() => (replica.status().new_copy?.keys ?? 0) > 0);
  faults.isDown = true;
  await becomes('cutOff');
  await run(client.kv.delete('/a/1000'));
  await run(client.kv.compact(await put('/other').then(() => put('/other'))));
  Object.assign(faults, { isDown: false, delay_ms: 0 });
  await becomes('following');
  assert.equal(await get('/a/1000'), '');
  assert.match(log.join(), /restarting the copy/);
});

test('a replica halts if the history went back, even if its last change only deleted a lock', async (t) => {
  const { start, put, run, client, directory } = await edge(t);
  const { header } = await run(client.kv.put('/a/k', 'v'));
  for (let writes = 0; writes < 3; writes++) await put('/other');
  const first = {
    key: fromText('/a/k'),
    value: fromText('v'),
    create_revision: 2,
    mod_revision: 2,
    version: 1,
    lease: 0n,
  };
  const lock = { ...first, key: fromText('/a/lock'), create_revision: 4, mod_revision: 4 };
  const store = await directory.open({ prefixes });
  const copy = await store.beginCopy(header.clusterId as ClusterId, 4);
  await copy.add([{ ...first, value: fromText('lost'), mod_revision: 3, version: 2 }, lock]);
  await copy.finish();
  const released = { ...lock, value: fromText(''), create_revision: 0, mod_revision: 5, version: 0 };
  await store.apply([{ revision: 5, events: [{ type: 'delete', kv: released, cause: 'user' }] }], 5, ABANDONED);
  const { replica } = await start('halted', { store });
  assert.match(replica.status().reason, /history went back/);
});

test('a replica keeps following after elections that it missed, even across a restart', async (t) => {
  const { start, put, cluster, faults, until, log } = await edge(t);
  const elect = async (): Promise<number> => {
    cluster.member('n1').kill();
    cluster.member('n1').restart();
    return put('/a/k');
  };
  const first = await start();
  const { timeline } = first.store;
  faults.isDown = true;
  const missed = await elect();
  faults.isDown = false;
  await until(() => first.store.revision === missed);
  assert.ok(timeline > 0 && first.store.timeline > 0 && first.store.timeline !== timeline);
  await first.stop();
  const later = await elect();
  const { store } = await start();
  await until(() => store.revision === later);
  assert.deepEqual([store.eventsFrom, log.filter((line) => line.includes('halted'))], [2, []]);
});

test('a replica resumes after an outage, even if its last value has used up a rate limit', async (t) => {
  const { start, put, until, faults } = await edge(t, { '/a/': { 'read-bytes-per-second': 10_000 } });
  const { store, becomes } = await start();
  const large = await put('/a/large', 'x'.repeat(50_000));
  await until(() => store.revision === large);
  faults.isDown = true;
  await becomes('cutOff');
  faults.isDown = false;
  const next = await put('/a/k');
  await until(() => store.revision === next);
});

test('a replica resumes after an outage, even if the tenant of its newest key is over its rate limit', async (t) => {
  const { start, put, until, faults, run, client } = await edge(t, { '/a/*/': { 'read-bytes-per-second': 1_000 } });
  const { store, becomes } = await start();
  await put('/a/flood/large', 'x'.repeat(500_000));
  const newest = await put('/a/flood/small');
  await until(() => store.revision === newest);
  await run(client.kv.get('/a/flood/large'));
  faults.isDown = true;
  await becomes('cutOff');
  faults.isDown = false;
  const next = await put('/b/k');
  await until(() => store.revision === next);
});

test('a replica resumes after an outage, even if its newest value exceeds minutes of a rate limit', async (t) => {
  const { start, put, until, faults } = await edge(t, { '/a/*/': { 'read-bytes-per-second': 1_000 } });
  const { store, becomes, get } = await start();
  await get('/a/k');
  const large = await put('/a/tenant/large', 'x'.repeat(500_000));
  await until(() => store.revision === large);
  faults.isDown = true;
  await becomes('cutOff');
  faults.isDown = false;
  const next = await put('/b/k');
  await until(() => store.revision === next);
});

test('a replica is not cut off when its probe hits a rate limit', async (t) => {
  const { start, put, run, client, cluster, log } = await edge(t, { '/a/': { 'read-bytes-per-second': 10_000 } });
  const { site } = await start();
  await put('/a/large', 'x'.repeat(500_000));
  await run(client.kv.get('/a/large'));
  await cluster.advance(6_000);
  await put('/a/k');
  await run(site.put('/other'));
  assert.deepEqual([await run(site.get('/a/k')), log.filter((line) => line.includes('cut off'))], ['v', []]);
});

test('with auth, a replica adopts a changed password, and serves anonymous reads during a new copy', async (t) => {
  const { start, put, run, client, faults, log, cluster } = await edge(t);
  const { auth } = client;
  for (const name of ['root', 'edge']) {
    await run(auth.userAdd(name, 'pw').then(() => auth.userGrantRole(name, 'root')));
  }
  await run(auth.enable());
  let password = 'pw';
  const { site, becomes } = await start('following', { login: { username: 'edge', password: () => password } });
  password = 'changed';
  await run(auth.userChangePassword('edge', password));
  await cluster.advance(2_000);
  await put('/a/k');
  assert.deepEqual([await run(site.get('/a/k')), log.filter((line) => line.includes('cut off'))], ['v', []]);

  faults.isDown = true;
  await becomes('cutOff');
  await put('/a/k', 'new');
  await run(client.kv.compact(await put('/other').then(() => put('/other'))));
  Object.assign(faults, { isDown: false, delay_ms: SLOW_MS });
  await becomes('copying');
  const [held, other] = await run(Promise.allSettled([site.get('/a/k'), site.get('/other')]));
  assert.deepEqual([held, other.status], [{ status: 'fulfilled', value: 'new' }, 'rejected']);
});
