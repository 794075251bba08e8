/** Files that a Quorate cluster saves, read by the tools and the server of the etcd release on PATH. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test, type TestContext } from 'node:test';
import { withCluster } from '../../process/support/with-cluster.js';
import { freeUrls } from '../../process/support/ports.js';
import { contentsOf, continueHistory, keysAt, writeHistory } from './history.js';
import { call, compact, remove, revisionOf, stream } from './json-api.js';
import { newPath, saveWithEtcdctl, withEtcd } from './servers.js';
import { etcdctl, etcdMinor, etcdutl, missingTools, ctl } from './tools.js';

test(`from Quorate to etcd 3.${etcdMinor}`, { skip: missingTools(), timeout: 300_000 }, async (t) => {
  const urls = await freeUrls(2);
  const flags = (name: string) => ({ 'listen-client-urls': urls[Number(name.slice(1)) - 1] ?? '' });
  const cluster = await withCluster({ steadyLeader: true, nodes: 2, flags }, t);
  const url = await followerOf(urls);

  await t.test('an empty store', async (t) => {
    const etcd = await withEtcd(t, { restore: [await saveWithEtcdctl(url)] });
    assert.deepEqual(await contentsOf(etcd.url), { revision: 1, keys: { 1: [] }, events: [], leases: {} });
  });

  const middle = await writeHistory(url);

  await t.test('Maintenance.Snapshot counts down, names its version and ends with the SHA-256', () => checkStream(url));

  await t.test('the whole history, saved by etcdctl from a follower', async (t) => {
    await checkInEtcd(t, await saveWithEtcdctl(url), url, 1);
  });

  await t.test('a compacted history, saved by quoratectl; both tools report the same status', async (t) => {
    await compact(url, middle);
    const file = newPath('snapshot.db');
    await ctl(cluster, 'snapshot', 'save', file);
    const status = ['snapshot', 'status', file, '-w', 'json'];
    const ours = JSON.parse(await ctl(cluster, ...status)) as Record<string, unknown>;
    const theirs = JSON.parse(await etcdutl(...status)) as Record<string, unknown>;
    assert.deepEqual([ours['revision'], ours['totalKey']], [await revisionOf(url), (await keysAt(url)).length]);
    for (const field of ['hash', 'revision', 'totalSize']) assert.equal(ours[field], theirs[field], field);
    // Before 3.6, etcd counts the entries of all buckets as keys.
    if (etcdMinor >= 6) assert.deepEqual(ours, theirs);
    await checkInEtcd(t, file, url, middle);
  });

  await t.test('a history compacted at its last revision, a deletion', async (t) => {
    const last = await remove(url, 'large');
    await compact(url, last);
    await checkInEtcd(t, await saveWithEtcdctl(url), url, last);
  });
});

async function followerOf(urls: readonly string[]): Promise<string> {
  for (const url of urls) {
    const { header, leader } = await call<{ leader?: string }>(url, 'maintenance/status');
    if (leader !== header.member_id) return url;
  }
  throw new Error('every member reports that it leads');
}

/** A wrong page often passes etcd's restore and its reads, and shows only once etcd has written to the file. */
async function checkInEtcd(t: TestContext, file: string, source: string, compacted: number): Promise<void> {
  const etcd = await withEtcd(t, { restore: [file] });
  assert.deepEqual(await contentsOf(etcd.url, compacted), await contentsOf(source, compacted));

  await Promise.all([source, etcd.url].map(continueHistory));
  const last = await revisionOf(source);
  assert.deepEqual(await keysAt(etcd.url, last), await keysAt(source));

  await compact(etcd.url, last);
  const written = await contentsOf(etcd.url, last);
  // `status` walks every page, before defragmentation writes them all anew.
  await etcdutl('snapshot', 'status', await saveWithEtcdctl(etcd.url));
  await etcdctl(etcd.url, 'defrag', '--command-timeout=60s');
  await etcd.stop();
  await etcd.start();
  assert.deepEqual(await contentsOf(etcd.url, last), written);
  assert.deepEqual(written.keys[last], await keysAt(source));
}

async function checkStream(url: string): Promise<void> {
  type Message = { blob: string; remaining_bytes?: string; version?: string };
  const messages: { blob: Buffer; remaining: number }[] = [];
  for await (const { blob, remaining_bytes = 0, version } of stream<Message>(url, 'maintenance/snapshot')) {
    assert.equal(version, '3.6.0');
    messages.push({ blob: Buffer.from(blob, 'base64'), remaining: Number(remaining_bytes) });
  }
  const last = messages.pop();
  assert.ok(messages.length > 1, 'the database takes several messages');
  const database = Buffer.concat(messages.map(({ blob }) => blob));
  let left = database.length;
  for (const { blob, remaining } of messages) assert.equal(remaining, (left -= blob.length));
  assert.deepEqual(last, { blob: createHash('sha256').update(database).digest(), remaining: 0 });
}
