/** Files of the etcd release on PATH, restored as Quorate clusters, and moved back. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { describe, test } from 'node:test';
import { beginEtcdctl } from '../running-etcdctl.js';
import { contentsOf, continueHistory, keysAt, leasesOf, writeHistory } from './history.js';
import { compact, put, remove, revisionOf } from './json-api.js';
import { newPath, restoreQuorate, saveWithEtcdctl, withEtcd, withRestoredQuorate } from './servers.js';
import { etcdctl, etcdMinor, missingTools } from './tools.js';

const keepRevisions = '--bump-revision=0';

/** Covers the stored bytes of every revision. */
async function hashOf(url: string): Promise<number> {
  const [member] = JSON.parse(await etcdctl(url, 'endpoint', 'hashkv', '-w', 'json')) as [{ HashKV: { hash: number } }];
  return member.HashKV.hash;
}

describe(`from etcd 3.${etcdMinor} to Quorate`, { skip: missingTools(), timeout: 600_000 }, () => {
  test('the whole history moves there and back, and a running watcher follows it', async (t) => {
    const etcd = await withEtcd(t);
    const { url } = etcd;
    await writeHistory(url);
    const watcher = beginEtcdctl(url, 'watch', 'counter', '--rev=1');
    t.after(() => watcher.interrupt());
    const watched = async (...values: readonly string[]): Promise<void> => {
      const lines = values.flatMap((value) => ['PUT', 'counter', value]);
      assert.deepEqual(await watcher.first(lines.length), lines);
    };
    await watched('1', '2', '3', '4');
    const [before, file] = [await contentsOf(url), await saveWithEtcdctl(url)];
    const unmoved = await withEtcd(t, { restore: [file] });
    await etcd.stop('SIGKILL');

    const { cluster } = await withRestoredQuorate(t, [file, keepRevisions], url);
    assert.deepEqual(await contentsOf(url), before);
    await Promise.all([url, unmoved.url].map(continueHistory));
    await watched('1', '2', '3', '4', '5');

    const back = await saveWithEtcdctl(url);
    await cluster.kill('n1', 'SIGTERM');
    await withEtcd(t, { restore: [back], url });
    for (const each of [url, unmoved.url]) await put(each, 'counter', '6');
    assert.deepEqual(await contentsOf(url), await contentsOf(unmoved.url));
    assert.equal(await hashOf(url), await hashOf(unmoved.url));
    await watched('1', '2', '3', '4', '5', '6');
  });

  test('a compacted member/snap/db is refused after kill -9, and taken after a clean stop', async (t) => {
    const etcd = await withEtcd(t);
    const middle = await writeHistory(etcd.url);
    await compact(etcd.url, middle);
    await etcd.stop();
    // With this interval, the put is certain to be in the write-ahead log alone.
    await etcd.start('--backend-batch-interval=1h');
    await put(etcd.url, 'acknowledged', 'before the kill');
    await etcd.stop('SIGKILL');
    const [args, data] = [[etcd.database, '--skip-hash-check', keepRevisions], newPath('refused')];
    await assert.rejects(restoreQuorate(data, args), { code: 2, stderr: /wal holds 1 write that/ });
    assert.equal(existsSync(data), false);

    await etcd.start();
    await etcd.stop();
    const { url } = await withRestoredQuorate(t, args);
    await etcd.start();
    await Promise.all([url, etcd.url].map(continueHistory));
    assert.deepEqual(await contentsOf(url, middle), await contentsOf(etcd.url, middle));
  });

  test('by default revisions jump and leases get new ids; etcd takes that state back', async (t) => {
    const etcd = await withEtcd(t);
    await writeHistory(etcd.url);
    // Older releases drop this deletion, so that only the compaction marks have the revision.
    const last = await remove(etcd.url, 'large');
    await compact(etcd.url, last);
    const { url } = await withRestoredQuorate(t, [await saveWithEtcdctl(etcd.url)]);
    const bumped = await remove(url, 'missing');
    assert.ok(bumped > last + 1_000_000_000);
    const restored = await contentsOf(url, bumped);
    assert.equal(restored.revision, bumped);
    assert.deepEqual(await withoutLeaseIds(url), await withoutLeaseIds(etcd.url));
    for (const id of Object.keys(await leasesOf(etcd.url))) assert.equal(restored.leases[id], undefined);

    const back = await withEtcd(t, { restore: [await saveWithEtcdctl(url)] });
    assert.deepEqual(await contentsOf(back.url, bumped), restored);
  });

  if (etcdMinor < 5) return;
  test('the snapshot of an etcd whose revisions etcdutl has bumped', async (t) => {
    const first = await withEtcd(t);
    await writeHistory(first.url);
    const bumped = (await revisionOf(first.url)) + 1_000;
    const restore = [await saveWithEtcdctl(first.url), '--bump-revision=1000', '--mark-compacted'];
    const etcd = await withEtcd(t, { restore });
    const { url } = await withRestoredQuorate(t, [await saveWithEtcdctl(etcd.url), keepRevisions]);
    await Promise.all([url, etcd.url].map(continueHistory));
    assert.deepEqual(await contentsOf(url, bumped), await contentsOf(etcd.url, bumped));
  });
});

async function withoutLeaseIds(url: string) {
  const leases = await leasesOf(url);
  const keys = (await keysAt(url)).map((pair) => ({ ...pair, lease: pair.lease && leases[pair.lease] }));
  return { keys, leases: new Set(Object.values(leases)) };
}
