/** A recipe whose write is in doubt says so, or finds out whether that very write was applied. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import { type Client, createQueue, openSession, transact } from '../../../client/index.js';
import { txnBuilder } from '../../../client/txn.js';
import { errorOf } from '../../../common/api/errors.js';
import { stage } from '../recipes/tasks/stage.js';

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

for (const hasOwnLease of [true, false]) {
  for (const name of ['worker', 'other']) {
    const found = `${hasOwnLease ? 'its own' : 'another'} lease and the name "${name}"`;
    test(`[safety] a worker whose claim is in doubt finds a claim with ${found}`, async (t) => {
      const { cluster, client, tasks } = await stage(t);
      const [session, another] = [await openSession(client), await openSession(client)];
      const { lease } = hasOwnLease ? session : another;
      await tasks.schedule('a', null);
      const commit = async (): Promise<never> => {
        await client.kv.put('t/claim/a', name, { lease });
        throw errorOf('Timeout', true);
      };
      t.mock.method(client.kv, 'txn').mock.mockImplementationOnce(() => txnBuilder(commit));
      const run = t.mock.fn(() => null);
      const stop = new AbortController();
      const working = tasks.work(session, { name: 'worker', run, signal: stop.signal, onError: () => undefined });
      await cluster.advance('2s');
      stop.abort();
      await cluster.until(working);
      assert.equal(run.mock.callCount(), hasOwnLease && name === 'worker' ? 1 : 0);
    });
  }
}
