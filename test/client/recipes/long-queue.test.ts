/** A long queue is read by its front. Its order is that of the revisions, whatever the times in its keys. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createQueue } from '../../../client/index.js';
import { toText } from '../../../common/base/bytes.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';

test('items leave in the order in which they came, while the queue grows and shrinks', async () => {
  await using cluster = await testCluster({ members: 1 });
  const client = await cluster.client();
  const chance = createChance(1);
  const consumers = [createQueue(client, 'q'), createQueue(client, 'q')];
  const waiting: string[] = [];
  let items = 0;
  const add = async (): Promise<void> => {
    const item = String(items++);
    waiting.push(item);
    // Clocks differ by as much as a few hundred items take.
    await client.kv.put(`q/${1_700_000_000_000_000 + items + chance.below(0, 300)}${item.padStart(3, '0')}`, item);
  };
  // Other keys are older than the items, and lie among them.
  await Promise.all(Array.from({ length: 300 }, (_, at) => client.kv.put(`q/${1_700_000_000_000_000 + at}/note`, '')));
  await Promise.all(Array.from({ length: 400 }, add));
  while (waiting.length > 100) {
    if (chance.happens(0.1)) await add();
    else assert.equal(toText(await chance.pick(consumers).dequeue()), waiting.shift());
  }
});
