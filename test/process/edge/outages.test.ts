/** A replica of a member of the last release loses its link and is killed. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { CompactedWatchError, type Watcher } from '../../../client/index.js';
import { loadReleased, releasedIsMissing } from '../faults/released-build.js';
import { fill, startHubAndLeaf } from './hub-and-leaf.js';

const released = releasedIsMissing ? undefined : await loadReleased();
const sites = await startHubAndLeaf({ nodes: 1, program: () => released?.program });
const { link } = sites;
after(sites.stop);
const center = await sites.connect();
const replica = await sites.replica('shop', '--prefix=shop/', '--prefix=common/');
const local = { serializable: true };
const MB = 1_000_000;

const put = async (key: string, value: string) => (await center.kv.put(key, value)).header.revision;

async function watchAtEdge(key: string): Promise<Watcher> {
  const watcher = (await sites.connect({ replica: 'shop' })).watch(key);
  await watcher.created;
  return watcher;
}

async function revisionsUpTo(watcher: Watcher, last: number): Promise<number[]> {
  const seen: number[] = [];
  for await (const { events } of watcher) {
    seen.push(...events.map(({ kv }) => kv.modRevision));
    if (seen.includes(last)) break;
  }
  return seen;
}

test('a replica goes through outages of its link', async (t) => {
  t.afterEach(() => link.mend());

  await t.test('killed in its first copy, it serves no part of that copy', async () => {
    await fill(center, 'shop/stock', 3_000, 2_000);
    await put('shop/price', '1');
    replica.launch();
    await link.stallAfter(5 * MB);
    await replica.kill();
    link.cut();
    replica.launch();
    await replica.until('it listens', async () => (await fetch(`${replica.url}/readyz`)).status === 503);
    await assert.rejects(replica.count('shop/stock'), /no leader/);
    link.mend();
    await replica.logged(/^ready: /m);
    assert.equal(await replica.count('shop/stock'), 3_000);
  });

  await t.test('over a slow link, a read is never older than an answer before it', async (t) => {
    link.delay_ms = 50;
    t.after(() => (link.delay_ms = 0));
    for (let turn = 0; turn < 4; turn++) {
      await replica.put('common/turn', `edge ${turn}`);
      assert.equal(await replica.get('common/turn', local), `edge ${turn}`);
      await put('common/turn', `center ${turn}`);
      assert.equal(await replica.get('common/turn'), `center ${turn}`);
    }
  });

  await t.test('on a silent link it serves its copy, ends no lease, and queues no write', async () => {
    const { id } = await center.lease.grant(600_000);
    await center.kv.put('shop/leased', 'held', { lease: id });
    await replica.follows('shop/leased', 'held');
    link.stall();
    await center.lease.revoke(id);
    await replica.until('it refuses', async () => /no leader/.test(`${await replica.get('other').catch(String)}`));
    await assert.rejects(replica.get('shop/leased'), /no leader/);
    await assert.rejects(replica.put('shop/refused', ''), /no leader/);
    assert.equal(await replica.get('shop/leased', local), 'held');
    link.mend();
    await replica.until('the key is gone', async () => (await replica.get('shop/leased')) === undefined);
    assert.equal(await replica.get('shop/refused'), undefined);
  });

  await t.test(
    'restarted offline, it obeys --stale-reads; then only changes arrive, and a watch has no gap',
    async () => {
      const watcher = await watchAtEdge('shop/price');
      link.cut();
      const missed = [await put('shop/price', '2'), await put('shop/price', '3')];
      await fill(center, 'other', 400, 5_000);
      await replica.kill();
      await replica.start('--stale-reads=1h');
      assert.equal(await replica.get('shop/price'), '1');
      await replica.kill();
      await replica.start('--stale-reads=1ms');
      await assert.rejects(replica.get('shop/price'), /no leader/);
      assert.equal(await replica.get('shop/price', local), '1');
      const before = link.bytesToEdge;
      link.mend();
      const last = await put('shop/price', '4');
      assert.deepEqual(await revisionsUpTo(watcher, last), [...missed, last]);
      assert.ok(link.bytesToEdge - before < MB, `${link.bytesToEdge - before} bytes`);
    },
  );

  await t.test('killed while a large revision arrives, it shows nothing of that revision', async () => {
    const folder = 'shop/long';
    await fill(center, folder, 2_000, 1, 2_000);
    await put('shop/price', '5');
    await replica.follows('shop/price', '5');
    await Promise.all([link.stallAfter(3 * MB), center.kv.delete(folder, { prefix: true })]);
    assert.equal(await replica.count(folder), 2_000);
    await replica.kill();
    link.cut();
    await replica.start();
    assert.equal(await replica.count(folder), 2_000);
    link.mend();
    await replica.until('the revision is there', async () => (await replica.count(folder)) < 2_000);
    assert.equal(await replica.count(folder), 0);
  });

  await t.test('after a compaction the old copy serves until a new one is whole, and a watcher is told', async () => {
    link.cut();
    await center.kv.delete('common/turn');
    await put('shop/price', '6');
    await center.kv.compact(await put('other', ''));
    const held = async () => [await replica.get('shop/price', local), await replica.count('common')];
    link.mend();
    await link.stallAfter(5 * MB);
    assert.deepEqual(await held(), ['5', 1]);
    await replica.kill();
    link.cut();
    await replica.start();
    assert.deepEqual(await held(), ['5', 1]);
    const watcher = await watchAtEdge('shop/price');
    link.mend();
    await replica.follows('shop/price', '6');
    assert.deepEqual([...(await held()), await replica.count('shop/stock')], ['6', 0, 3_000]);
    await assert.rejects(revisionsUpTo(watcher, await put('shop/price', '7')), CompactedWatchError);
  });
});
