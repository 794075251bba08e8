/** A recipe that gives up while its write is under way says that the write may have been applied. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import { type Client, createQueue, transact } from '../../../client/index.js';

const soon = { timeoutMs: 100 };
const recipes: Record<string, (client: Client) => Promise<unknown>> = {
  dequeue: (client) => createQueue(client, 'queue').dequeue(soon),
  transact: (client) => transact(client, (stm) => stm.put('key', 'value'), soon),
};

for (const [name, run] of Object.entries(recipes)) {
  test(`[safety] ${name} times out in doubt`, async (t) => {
    const cluster = await testCluster({ members: 1, seed: 1 });
    t.after(() => cluster.close());
    const client = await cluster.client();
    await createQueue(client, 'queue').enqueue('item');
    cluster.slowDisk('leader', '20s');
    await assert.rejects(run(client), { code: 'DeadlineExceeded', maybe_applied: true });
  });
}
