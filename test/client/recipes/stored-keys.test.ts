/** The recipes read the sample of their keys in test/formats/. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createLivenessProbe, createServiceRegistry, oncePerTick } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { projectRoot } from '../../support/directories.js';

test('ticks that have begun are not repeated, and names with a slash are listed', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const sample = JSON.parse(readFileSync(join(projectRoot, 'test/formats/recipe-keys.json'), 'utf8')) as Record<
    string,
    string
  >;
  for (const [key, value] of Object.entries(sample)) await client.kv.put(key, value, { ttlMs: 600_000 });
  assert.deepEqual(await createServiceRegistry(client, 'service').list(), [{ id: 'zone/a', address: 'a:80' }]);
  assert.deepEqual(await createLivenessProbe(client, 'alive').alive(), ['zone/a']);

  const ticks: number[] = [];
  const stop = new AbortController();
  const job = oncePerTick(client, 'job', ({ startMs }) => ticks.push(startMs), {
    everyMs: 60_000,
    signal: stop.signal,
  });
  await cluster.advance('4m');
  stop.abort();
  await cluster.until(job);
  assert.deepEqual(ticks, [1_700_000_100_000, 1_700_000_220_000]);
});
