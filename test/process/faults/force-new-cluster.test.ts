/** The steps of docs/disaster-recovery.md on real processes. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { exitCodes } from '../../../server/errors/exit-codes.js';
import { hex16 } from '../../../common/base/bytes.js';
import { withCluster } from '../support/with-cluster.js';

test('a survivor becomes a new cluster, which an old member joins only with an empty directory', async (t) => {
  const flags: Record<string, Record<string, string>> = {};
  const cluster = await withCluster({ nodes: 2, flags: (name) => flags[name] ?? {} }, t);
  const refused = async (name: string, code: number, text: RegExp): Promise<void> => {
    cluster.launch(name);
    assert.equal((await cluster.ended(name)).code, code, cluster.output(name));
    assert.match(cluster.output(name), text);
  };
  const before = await cluster.connect({ timeoutMs: 20_000 });
  const { id } = await before.lease.grant(600_000);
  const { header: old } = await before.kv.put('key', 'value', { lease: id });
  await cluster.kill('n1');

  flags['n1'] = { 'force-new-cluster': hex16(old.clusterId) };
  await refused('n1', exitCodes.badConfiguration, /n2 of the old cluster is running/);
  await cluster.kill('n2');
  await cluster.start('n1');
  await refused('n2', exitCodes.removed, new RegExp(`cluster ${hex16(old.clusterId)} was replaced by`));

  rmSync(cluster.dataDirectory('n2'), { recursive: true });
  flags['n2'] = { join: 'true' };
  await cluster.start('n2');
  await cluster.kill('n1');
  await cluster.start('n1');

  const { kv, maintenance } = await cluster.connect({ timeoutMs: 20_000 });
  const { header, kvs } = await kv.get('key');
  assert.notEqual(header.clusterId, old.clusterId);
  assert.ok(header.revision > old.revision + 1e9);
  assert.deepEqual(
    kvs.map(({ modRevision, lease }) => [modRevision, lease !== id && lease > 0n]),
    [[old.revision, true]],
  );
  assert.equal((await maintenance.hashKv('n2')).hash, (await maintenance.hashKv('n1')).hash);
});
