/** A watcher may start at a revision that does not exist yet, and that is then delivered together with others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { put } from '../../store/kv-steps.js';
import { create, openHub } from './hub-fixture.js';

test('[safety] a watcher gets its first revision, wherever that lies in a delivery', async () => {
  const hub = await openHub();
  const revisions = [2, 3, 4, 5];
  const streams = revisions.map((start_revision) => hub.open(create({ start_revision })));
  await hub.run(...revisions.map(() => put('a', 'v')));
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(
    streams.map((stream) => stream.revisions().join()),
    ['2,3,4,5', '3,4,5', '4,5', '5'],
  );
});
