/** A replica and its router during outages, long copies and rejected requests, in simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromText } from '../../common/base/bytes.js';
import type { ClusterId } from '../../common/raft-types.js';
import { edge, prefixes } from './memory-replica.js';

const LOCAL = { serializable: true };
const SLOW_MS = 600;
/** A timeline that the cluster does not have. */
const ABANDONED = 1;

type Edge = Awaited<ReturnType<typeof edge>>;

const fill = ({ run, client }: Edge, keys: number) =>
  run(Promise.all(Array.from({ length: keys }, (_, n) => client.kv.put(`/a/${1000 + n}`, 'old'))));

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
