/** A client of a real cluster, in a user's test that has mocked the timers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openSession } from '../../../client/index.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ nodes: 1 });

test('with mocked timers and an open session, close returns', async (t) => {
  const client = await cluster.connect();
  await openSession(client);
  t.mock.timers.enable();
  await client.close();
  await assert.rejects(client.kv.get('key'), /closed/);
});
