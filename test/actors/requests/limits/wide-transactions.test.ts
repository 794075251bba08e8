/** A request that a recipe repeats with fewer keys counts as no rejection. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import {
  type Client,
  createPriorityQueue,
  createTaskScheduler,
  op,
  sharePartitions,
} from '../../../../client/index.js';
import { follow } from '../../../client/client-of.js';
import { numbers } from '../../../client/recipes/crowd.js';
import { untilAborted } from '../../../client/recipes/partitions/fleet.js';
import { start } from './limited-cluster.js';

async function stage(t: TestContext, keys: number) {
  const warn = t.mock.fn((_text: string) => undefined);
  const logger = () => ({ info: () => undefined, error: () => undefined, warn });
  const started = await start(t, { '/a/': { keys } }, { logger });
  const rejections = async () => {
    const { rows } = await started.run(started.client.maintenance.usage('n1'));
    const counted = rows.flatMap(({ uses }) => uses).reduce((sum, { refused }) => sum + refused, 0);
    const isLogged = warn.mock.calls.some(({ arguments: [text] }) => text.includes('prefix is full'));
    return { counted, isLogged };
  };
  return { ...started, clients: [await started.open(), await started.open(), await started.open()], rejections };
}

const NONE = { counted: 0, isLogged: false };

test('producers of a priority queue are counted only when the prefix is full', async (t) => {
  const { clients, run, rejections } = await stage(t, 30);
  const enqueue = (client: Client) => createPriorityQueue(client, '/a/q').enqueue('', 1);
  for (let round = 0; round < 8; round++) await run(Promise.all(clients.map(enqueue)));
  assert.deepEqual(await rejections(), NONE);
  for (let item = 0; item < 7; item++) await run(Promise.allSettled(clients.slice(0, 1).map(enqueue)));
  assert.deepEqual(await rejections(), { counted: 1, isLogged: true });
});

test('task workers that name more claims than fit are not counted', async (t) => {
  const { client, clients, cluster, served, rejections } = await stage(t, 50);
  await served(40, (n) => createTaskScheduler(client, '/a/tasks').schedule(String(n), n));
  const run = t.mock.fn();
  for (const [n, worker] of clients.entries())
    follow(createTaskScheduler(worker, '/a/tasks').work({ name: `w${n}`, run }));
  assert.ok(await cluster.until(() => run.mock.callCount() === 40, 10_000));
  assert.deepEqual(await rejections(), NONE);
});

test('a partition worker is counted for the partition that does not fit, and not for its batches', async (t) => {
  const { client, cluster, rejections } = await stage(t, 20);
  follow(sharePartitions(client, '/a/jobs', 30, untilAborted, { onError: () => undefined }));
  await cluster.advance(500);
  assert.deepEqual(await rejections(), { counted: 1, isLogged: true });
});

test("a program's own nested transactions are counted, whatever their keys are called", async (t) => {
  const { client, run, rejections } = await stage(t, 20);
  const steps = numbers(30).map((n) => op.txn([], [op.put(`/a/q/00001/${String(n).padStart(16, '0')}`, '')]));
  await assert.rejects(
    run(
      client.kv
        .txn()
        .then(...steps)
        .commit(),
    ),
    /allows 20 keys/,
  );
  assert.deepEqual(await rejections(), { counted: 1, isLogged: true });
});
