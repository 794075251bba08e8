/** Members that start together lead and serve without waiting for an election timeout, which is a minute here. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../client/index.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ flags: { 'election-timeout': '50000', 'log-format': 'json' } });

const elections = () =>
  cluster.names.flatMap((name) => [...cluster.output(name).matchAll(/"to":"preCandidate".*"why":"([^"]*)"/g)]);

test('in a new cluster one of them campaigns, since nobody knows a leader', async () => {
  assert.deepEqual(
    elections().map(([, why]) => why),
    ['no member has a leader'],
  );
  const client = await connect({ servers: cluster.servers, clusterName: cluster.clusterName });
  await client.kv.put('kept', 'x');
  await client.close();
});

test('so it is when all were killed and are back, with what was written', async () => {
  await Promise.all(cluster.names.map((name) => cluster.kill(name)));
  await Promise.all(cluster.names.map((name) => cluster.start(name)));
  const client = await connect({ servers: cluster.servers, clusterName: cluster.clusterName });
  assert.equal((await client.kv.get('kept')).count, 1);
  await client.close();
  assert.deepEqual(new Set(elections().map(([, why]) => why)), new Set(['no member has a leader']));
});
