/** Members compare their states: one that differs, though all its checksums are right, fetches the state anew. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CheckedEngineFactory } from '../../../store/engine/checked-engine.js';
import { prefixRange } from '../../../store/rows/keys.js';
import { rocksIn } from '../../store/engine/rocks.js';
import { withCluster } from '../support/with-cluster.js';

test('a member whose values are not the others’ has them again', async (t) => {
  const flags = { 'corrupt-check-time': '1s', 'snapshot-count': '20' };
  const cluster = await withCluster({ steadyLeader: true, flags }, t);
  const client = await cluster.connect({ timeoutMs: 60_000 });
  for (let number = 0; number < 100; number++) await client.kv.put(`key/${number}`, 'right');
  await client.kv.get('key/0', { member: 'n3' });
  await cluster.kill('n3', 'SIGTERM');
  const engine = await new CheckedEngineFactory(rocksIn(cluster.dataDirectory('n3'))).open('store/0');
  for await (const rows of engine.iterate(...prefixRange('r'))) {
    const [key, record] = rows.at(-1) ?? assert.fail('the store holds records');
    const value = Buffer.from(record);
    value.write('wrong', value.length - 'wrong'.length);
    await engine.write([{ type: 'put', key, value }], true);
  }
  await engine.close();
  await cluster.start('n3');
  const mended = cluster.logged('n3', /differ from those of the majority.*rebuilding it/);
  // A new revision makes a new comparison due.
  await client.kv.put('key/0', 'right');
  await mended;
  assert.match(cluster.output('n3'), /"actor":"hashCheck".*rebuilding it/);
  await client.kv.put('key/0', 'right');
  const { kvs } = await client.kv.get('key/', { prefix: true, member: 'n3' });
  assert.deepEqual(
    kvs.filter(({ value }) => Buffer.from(value).toString() !== 'right'),
    [],
  );
});
