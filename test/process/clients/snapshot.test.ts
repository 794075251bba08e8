/** Snapshots of a real cluster, through the client and a gateway, also after a member has died. */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { startTestEtcdApi } from '../support/etcd-api.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ nodes: 2 });
const { kv, maintenance } = await cluster.connect({ timeoutMs: 30_000 });
for (let i = 0; i < 4; i++) await kv.put(`large/${i}`, randomBytes(800_000));

test('savers at once get the same file from every member, with the latest write', async () => {
  const { header } = await kv.put('latest', 'write');
  const hashes = await Promise.all(
    [...cluster.names, 'n1', undefined].map(async (member) => {
      const snapshot = await maintenance.snapshot({ member });
      assert.deepEqual([snapshot.revision, snapshot.keys], [header.revision, 5]);
      const bytes = await buffer(snapshot);
      assert.equal(createHash('sha256').update(bytes.subarray(0, -32)).digest('hex'), snapshot.sha256);
      return snapshot.sha256;
    }),
  );
  assert.equal(new Set(hashes).size, 1);
});

test("a gateway streams the file in etcd's messages, with the hash in the last", async (t) => {
  const api = await startTestEtcdApi(cluster);
  t.after(() => api.close());
  const expected = await buffer(await maintenance.snapshot());
  const text = await (await fetch(`${api.url}/v3/maintenance/snapshot`, { method: 'POST' })).text();
  let at = 0;
  for (const line of text.trim().split('\n')) {
    const {
      blob = '',
      remaining_bytes = '0',
      version,
    } = (JSON.parse(line) as { result: Record<string, string> }).result;
    const length = Math.min(32_768, expected.length - 32 - at) || 32;
    assert.ok(Buffer.from(blob, 'base64').equals(expected.subarray(at, (at += length))));
    assert.deepEqual([Number(remaining_bytes), version], [Math.max(0, expected.length - 32 - at), '3.6.0']);
  }
  assert.equal(at, expected.length);
});

test('a member that is killed leaves no file behind, and its download fails', async () => {
  const snapshot = await maintenance.snapshot({ member: 'n2' });
  await cluster.kill('n2', 'SIGKILL');
  assert.deepEqual(
    readdirSync(cluster.dataDirectory('n2')).filter((name) => name.endsWith('.part')),
    [],
  );
  await cluster.start('n2');
  await assert.rejects(buffer(snapshot), { code: 'NotFound', message: /predates a restart/ });
});

test('without a quorum, only a serializable snapshot is given', async (t) => {
  const api = await startTestEtcdApi(cluster);
  t.after(() => api.close());
  await cluster.kill('n2', 'SIGKILL');
  await assert.rejects(maintenance.snapshot(), /no leader/);
  const refusal = await fetch(`${api.url}/v3/maintenance/snapshot`, { method: 'POST' });
  const text = await refusal.text();
  assert.match(text, /--serializable","code":9/);
  assert.equal((JSON.parse(text) as { error: { code: number } }).error.code, 9);
  const snapshot = await maintenance.snapshot({ serializable: true });
  assert.deepEqual([snapshot.member, snapshot.keys, (await buffer(snapshot)).length], ['n1', 5, snapshot.sizeBytes]);
});
