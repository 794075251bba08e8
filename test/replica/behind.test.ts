/** A replica and its router while the copy is behind the cluster, in simulated time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { toCreate } from '../../client/convert/requests.js';
import { defaultRange } from '../../common/api/default-requests.js';
import { fromText } from '../../common/base/bytes.js';
import { revisionKey } from '../../store/state/revision-record.js';
import { edge, watch } from './memory-replica.js';

const LOCAL = { serializable: true };
const STALE = { stale_reads_ms: 3_600_000 };
const SLOW_MS = 600;

type Edge = Awaited<ReturnType<typeof edge>>;

const fill = ({ run, client }: Edge, keys: number) =>
  run(Promise.all(Array.from({ length: keys }, (_, n) => client.kv.put(`/a/${1000 + n}`, 'old'))));

/** A replica with an old copy, which has just begun a new one over a slow link. */
async function copyingAgain(t: TestContext, keys = 50) {
  const site = await edge(t);
  const { put, faults, run, client } = site;
  await fill(site, keys);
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
  const { site, run, replica, becomes, get } = await copyingAgain(t, 600);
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
  const { site, router, replica } = await start();
  faults.dropsEvents = true;
  const read = await put('/a/k');
  assert.equal(await run(site.get('/a/k')), 'v');
  const create = toCreate('/a/k', {});
  assert.ok(replica.canWatch(create) && !replica.canWatch({ ...create, initial_state: true }));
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
  await fill(site, 150);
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

test('a copy that lacks a record is discarded and made anew', async (t) => {
  const { start, put, directory, until } = await edge(t);
  const revision = await put('/a/k');
  const { get, store, becomes } = await start();
  const engine = directory.engines.opened.get(store.file.current.copy?.directory ?? '');
  await engine?.write([{ type: 'delete', key: revisionKey(revision, 0) }], true);
  await get('/a/k', LOCAL).catch(() => undefined);
  assert.equal(store.hasCopy, false);
  await until(() => store.hasCopy);
  await becomes('following');
  assert.equal(await get('/a/k', LOCAL), 'v');
});
