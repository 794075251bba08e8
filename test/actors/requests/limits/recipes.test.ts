/** A limit slows the client's recipes, and never breaks them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  createBarrier,
  createMutex,
  createPriorityQueue,
  createQueue,
  createSemaphore,
  type HeldLock,
  observeLeader,
  openSession,
  openView,
  transact,
} from '../../../../client/index.js';
import { toText } from '../../../../common/base/bytes.js';
import { follow } from '../../../client/client-of.js';
import { start } from './limited-cluster.js';

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

for (const values of [{ 'read-bytes-per-second': 50_000 }, { 'reads-per-second': 1 }]) {
  test(`a view opens in the time that ${Object.keys(values).join()} allows`, async (t) => {
    const { client, cluster, run } = await start(t, { '/t/*/': values });
    await run(Promise.all(numbers(400).map((n) => client.kv.put(`/t/a/${n}`, 'x'.repeat(2_000)))));
    const began_ms = cluster.now_ms;
    const view = await run(openView(client, '/t/a/'));
    assert.equal(view.size, 400);
    assert.ok(cluster.now_ms - began_ms < 30_000);
    view.close();
  });
}

test('queues, transactions, barriers and locks wait for a rate', async (t) => {
  const { client, run } = await start(t, { '/t/*/': { 'writes-per-second': 2, 'reads-per-second': 2 } });
  const queue = createQueue(client, '/t/a/queue');
  const priorities = createPriorityQueue(client, '/t/a/priorities');
  const session = await run(openSession(client));
  const work = async (n: number) => {
    await queue.enqueue(String(n));
    await priorities.enqueue(String(n), 1);
    await createBarrier(client, `/t/a/barrier${n}`).hold();
    await transact(client, async (stm) =>
      stm.put('/t/a/sum', `${toText((await stm.get('/t/a/sum')) ?? Buffer.of())}x`),
    );
    const mutex = createMutex(session, `/t/a/lock${n}`);
    await mutex.lock();
    await mutex.unlock();
    return toText(await queue.dequeue());
  };
  const taken = await run(Promise.all(numbers(5).map(work)));
  assert.deepEqual(taken.sort(), numbers(5).map(String));
});

test('the timeout of a call ends its wait for a rate, and a limit of 0 is not waited for', async (t) => {
  const { client, run } = await start(t, {
    '/a/': { 'write-bytes-per-second': 10 },
    '/b/': { 'writes-per-second': 0 },
  });
  await run(client.kv.put('/a/k', 'x'.repeat(10_000)));
  await assert.rejects(run(createQueue(client, '/a/q').enqueue('v', { timeoutMs: 3_000 })), /too many requests/);
  await assert.rejects(run(createQueue(client, '/b/q').enqueue('v')), /allows 0 writes-per-second/);
});

test('at the limit of watchers, recipes read again instead', async (t) => {
  const { client, cluster, run } = await start(t, { '/a/': { watchers: 1 } });
  const other = client.watch('/a/other');
  await run(other.created);
  const { id } = await run(client.lease.grant(600_000));
  await run(client.kv.put(`/a/election/${id.toString(16)}`, 'first', { lease: id }));
  const leaders = observeLeader(client, '/a/election');
  await run(leaders.next());
  const nextLeader = leaders.next();
  const item = createQueue(client, '/a/queue').dequeue();
  const view = await run(openView(client, '/a/queue/'));
  assert.equal(view.stale, true);
  await cluster.advance(2_000);
  await run(client.kv.put(`/a/election/${id.toString(16)}`, 'second', { lease: id }));
  await run(createQueue(client, '/a/queue').enqueue('item'));
  assert.equal(toText(await run(item)), 'item');
  const leader = await run(nextLeader);
  assert.equal(leader.done !== true && toText(leader.value.value), 'second');
  await run(other.cancel());
  assert.ok(await cluster.until(() => !view.stale, 10_000));
  view.close();
});

test('the workers of a long queue take its items in order, and seldom read all of it', async (t) => {
  const { client, run } = await start(t, {});
  // The order of the keys is not that of the items.
  await run(
    Promise.all(numbers(600).map((n) => client.kv.put(`/q/${String((n * 7) % 600).padStart(19, '0')}`, String(n)))),
  );
  const gets = t.mock.method(client.kv, 'get');
  const queues = [createQueue(client, '/q'), createQueue(client, '/q')];
  const takeSome = async () => {
    const taken: number[] = [];
    for (let round = 0; round < 100; round++) {
      for (const queue of queues) taken.push(Number(toText(await queue.dequeue())));
    }
    return taken;
  };
  assert.deepEqual(await run(takeSome()), numbers(200));
  assert.equal(gets.mock.calls.filter((call) => call.arguments[1]?.rangeEnd === '/q/:').length, 6);
});

test("the bytes that a member reads to pass on a permit do not grow with the semaphore's queue", async (t) => {
  const bytesOfTwentyPermits = async (waiters: number): Promise<number> => {
    const { client, cluster, open, run } = await start(t, { '/a/': { 'read-bytes-per-second': 1e12 } });
    const sessions = [await run(openSession(client)), await run(openSession(await open()))];
    const holds: HeldLock[] = [];
    for (const session of sessions) {
      const pool = createSemaphore(session, '/a/pool', 3);
      for (let n = 0; n < waiters / 2; n++) follow(pool.acquire().then((held) => holds.push(held)));
      // Keys of the same instant would not be in the order of their age.
      await cluster.advance(6_000);
    }
    for (const n of numbers(20)) {
      await run(holds[n]?.release() ?? Promise.resolve());
      assert.ok(await cluster.until(() => holds.length === n + 4, 1_000));
    }
    const { rows } = await run(client.maintenance.usage('n1'));
    return rows[0]?.uses.find(({ name }) => name === 'read-bytes-per-second')?.used ?? NaN;
  };
  const [short, long] = [await bytesOfTwentyPermits(50), await bytesOfTwentyPermits(200)];
  assert.ok(long < 1.5 * short, `${short} bytes in a short queue, and ${long} in a long one`);
});
