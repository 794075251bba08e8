/** What the key browser reports when putting a value back fails. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf } from '../../common/api/errors.js';
import { undoKey } from '../../inspector/keys/writes.js';
import { testCluster } from '../../test-kit/testing/index.js';

test('a changed key is a conflict, and an unknown outcome is not', async (t) => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  for (const value of 'abc') await client.kv.put('key', value);
  const request = { key: 'key', to: 2, seen: 3 };
  assert.deepEqual(await undoKey(client, request), { written: false, revision: 4, key: 'key' });
  t.mock.method(client.kv, 'undo', () => Promise.reject(errorOf('RequestExpired')));
  await assert.rejects(undoKey(client, request), /request expired/);
});
