/** What a consumer of a queue does after it has lost an item to another consumer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createQueue, type GetOptions } from '../../../client/index.js';
import { pause } from '../../../client/connection/wait.js';
import { errorOf } from '../../../common/api/errors.js';
import { numbers, startCrowd } from './crowd.js';
import { clockOf } from '../../../client/hidden.js';

test('after a loss it reads only a few items, and only one if their read times out', async (t) => {
  const { client, clients, run } = await startCrowd(t, 1);
  const rival = createQueue(clients[0] ?? client, 'q');
  for (const n of numbers(3)) await run(rival.enqueue(String(n)));
  const get = client.kv.get.bind(client.kv);
  const limits: unknown[] = [];
  t.mock.method(client.kv, 'get', async (key: string, options: GetOptions) => {
    limits.push(options.limit);
    if (options.limit !== 1) throw errorOf('Timeout');
    const response = await get(key, options);
    if (limits.length === 1) await rival.dequeue();
    return response;
  });
  assert.deepEqual(await run(createQueue(client, 'q').dequeue()), new TextEncoder().encode('1'));
  assert.deepEqual(limits, [1, 8, 1]);
});

test('a few consumers that are always ready each get a share of the items', async (t) => {
  const { cluster, client, clients, run } = await startCrowd(t, 5);
  const near = clients.slice(0, -1);
  const stop = new AbortController();
  const takers: number[] = [];
  const consumers = near.map(async (consumer, n) => {
    const read = consumer.kv.get.bind(consumer.kv);
    // Chance decides each race.
    t.mock.method(consumer.kv, 'get', async (key: string, options: GetOptions) => {
      await pause(clockOf(consumer), cluster.scheduler.world.chance.pick(numbers(20)));
      return read(key, options);
    });
    for (;;) {
      await createQueue(consumer, 'q').dequeue({ signal: stop.signal });
      takers.push(n);
    }
  });
  const ended = Promise.allSettled(consumers);
  for (const n of numbers(100)) {
    await run(createQueue(client, 'q').enqueue(String(n)));
    await cluster.advance(100);
  }
  stop.abort();
  await run(ended);
  const counts = near.map((_, n) => takers.slice(50).filter((taker) => taker === n).length);
  assert.ok(Math.min(...counts) >= 4, `of the last 50 items, they got ${counts.join(', ')}`);
});
