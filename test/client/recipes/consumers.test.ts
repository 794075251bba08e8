/** What a consumer of a queue does after it has lost an item to another consumer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createQueue, type GetOptions } from '../../../client/index.js';
import { pause } from '../../../client/connection/wait.js';
import { CALLER, Crowd, widthFor, WidthLimit } from '../../../client/recipes/contention.js';
import { Scope } from '../../../client/scope/scope.js';
import { errorOf } from '../../../common/api/errors.js';
import { toText } from '../../../common/base/bytes.js';
import { follow } from '../client-of.js';
import { modelCluster } from '../model-client.js';
import { numbers, startCrowd } from './crowd.js';
import { clockOf, shutdownOf } from '../../../client/hidden.js';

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

async function queueOf(count: number) {
  const cluster = modelCluster();
  const queue = createQueue(cluster.client, 'q');
  for (const n of numbers(count)) await queue.enqueue(String(n));
  return { cluster, queue, rival: createQueue({ ...cluster.client }, 'q') };
}

test('[safety] a removal in doubt is not repeated, and none begins once the client closes', async () => {
  const { cluster, queue } = await queueOf(3);
  cluster.after = ({ op }) => {
    if (op === 'kv.txn') throw errorOf('Timeout', true);
  };
  const taking = follow(queue.dequeue());
  await cluster.clock.pass(1_000);
  assert.deepEqual([taking.error?.maybe_applied, cluster.keys().length], [true, 2]);
  cluster.after = () => void shutdownOf(cluster.client).begin();
  await assert.rejects(queue.dequeue(), /the client is closed/);
  assert.equal(cluster.keys().length, 2);
});

test('a consumer gets the candidate that it has removed, and names one if several are refused', async () => {
  for (const isRefused of [false, true]) {
    const { cluster, queue, rival } = await queueOf(5);
    let commits = 0;
    const race: typeof cluster.before = async ({ op }) => {
      if (op !== 'kv.txn' || ++commits > 2) return;
      cluster.before = undefined;
      await rival.dequeue();
      cluster.before = race;
      if (isRefused && commits === 2) throw errorOf('TooManyOps');
    };
    cluster.before = race;
    assert.deepEqual([toText(await queue.dequeue()), cluster.keys().length, commits], ['2', 2, isRefused ? 3 : 2]);
  }
});

test('an item that is edited after its read is returned as it was removed', async () => {
  const { cluster, queue } = await queueOf(1);
  cluster.before = async ({ op }) => {
    if (op !== 'kv.txn') return;
    cluster.before = undefined;
    await cluster.client.kv.put(cluster.keys()[0] ?? '', 'edited');
  };
  assert.equal(toText(await queue.dequeue()), 'edited');
});

test('[safety] a transaction narrows only after a sure refusal, and widens step by step', async () => {
  assert.deepEqual([0, 1, 16_384, 1e6].map(widthFor), [48, 48, 4, 1]);
  const limit = new WidthLimit(6);
  for (const error of [errorOf('TooManyOps', true), errorOf('NoLeader'), errorOf('PermissionDenied'), new Error()])
    assert.ok(!limit.narrowsAfter(error, 2));
  assert.deepEqual([limit.narrowsAfter(errorOf('NoSpace'), 1), limit.max], [false, 6]);
  assert.deepEqual([limit.narrowsAfter(errorOf('NoSpace'), 2), limit.max], [true, 1]);
  for (const max of [2, 4, 6]) {
    const { responses } = await limit.commit(Scope.ofCall(modelCluster().client), limit.max, [], []);
    assert.deepEqual([limit.max, responses], [max, []]);
  }
});

test('a hesitation is short even after an outage, and ends with a win', () => {
  const crowd = new Crowd(modelCluster().client, CALLER);
  const longest_ms = (candidates: number) => Math.max(...numbers(50).map(() => crowd.hesitation_ms(candidates)));
  for (const _ of numbers(20)) crowd.lost(1, 60_000);
  assert.ok(longest_ms(1) > 400 && longest_ms(1) <= 800);
  assert.equal(longest_ms(256), 0);
  crowd.won(1, 0);
  assert.equal(longest_ms(1), 0);
});
