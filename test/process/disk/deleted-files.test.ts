/** Files vanish under a running node: it acknowledges no more writes, or it saves what it has. */
import assert from 'node:assert/strict';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { ProcessCluster } from '../support/cluster.js';
import { withCluster } from '../support/with-cluster.js';
import { until } from '../../support/until.js';

const trimmed = { flags: { 'snapshot-count': '20' } };

/** The node is paused meanwhile, because a file that it creates would keep the directory from being deleted. */
async function deleteUnder(cluster: ProcessCluster, name: string, path: string): Promise<void> {
  await cluster.kill(name, 'SIGSTOP');
  rmSync(join(cluster.dataDirectory(name), path), { recursive: true, maxRetries: 5 });
  await cluster.kill(name, 'SIGCONT');
}

test('a node whose data directory is deleted exits with code 4, and founds no new cluster', async (t) => {
  const cluster = await withCluster({ nodes: 1 }, t);
  await deleteUnder(cluster, 'n1', '.');
  assert.deepEqual(await cluster.ended('n1'), { code: 4, signal: null }, cluster.output('n1'));
  assert.equal(cluster.output('n1').match(/cluster created/g)?.length, 1);
});

test('a member whose store is deleted fetches it again', async (t) => {
  const cluster = await withCluster(trimmed, t);
  const client = await cluster.connect({ timeoutMs: 30_000 });
  await Promise.all(Array.from({ length: 50 }, (_, number) => client.kv.put(`key/${number}`, 'value')));
  await deleteUnder(cluster, 'n3', 'store');
  while (!/was deleted while it was in use/.test(cluster.output('n3'))) await client.kv.put('more', 'value');
  assert.equal((await client.kv.get('key/', { prefix: true, member: 'n3' })).count, 50);
});

test('the only member keeps its keys if the write-ahead log of its store is deleted', async (t) => {
  const cluster = await withCluster({ nodes: 1, ...trimmed }, t);
  const client = await cluster.connect({ timeoutMs: 30_000 });
  for (let number = 0; number < 50; number++) await client.kv.put(`key/${number}`, 'value');
  // A hash makes the member flush.
  await client.maintenance.hashKv('n1');
  const store = join(cluster.dataDirectory('n1'), 'store', '0');
  for (const name of readdirSync(store).filter((each) => each.endsWith('.log'))) rmSync(join(store, name));
  await cluster.logged('n1', /write-ahead log of RocksDB was deleted/);
  await until('a table file is written', () => readdirSync(store).some((name) => name.endsWith('.sst')));
  await cluster.kill('n1', 'SIGTERM');
  await cluster.start('n1');
  assert.equal((await client.kv.get('key/', { prefix: true })).count, 50);
});
