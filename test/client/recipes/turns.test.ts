/** One client's concurrent calls of a recipe keep their order, and a call that is stuck holds up nobody. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createPriorityQueue, createQueue, type Stm, transact } from '../../../client/index.js';
import { pause } from '../../../client/connection/wait.js';
import { errorOf } from '../../../common/api/errors.js';
import { toText } from '../../../common/base/bytes.js';
import { numbers, startCrowd } from './crowd.js';
import { clockOf } from '../../../client/hidden.js';

const append = async (stm: Stm, text: string): Promise<void> =>
  stm.put('list', `${toText((await stm.get('list')) ?? new Uint8Array())}${text},`);

for (const [count, size] of [
  [6, 70_000],
  [60, 2],
] as const) {
  test(`${count} items of ${size} bytes are enqueued and dequeued in the order of the calls`, async (t) => {
    const { client, run } = await startCrowd(t, 0);
    const queue = () => createPriorityQueue(client, 'q');
    await run(Promise.all(numbers(count).map((n) => queue().enqueue(String(n).padEnd(size), 1))));
    const items = await run(Promise.all(numbers(count).map(() => queue().dequeue())));
    assert.deepEqual(items.map(toText).map(Number), numbers(count));
  });
}

test('a dequeue that gives up passes its turn on, and another queue has its own turns', async (t) => {
  const { client, run } = await startCrowd(t, 0);
  const queue = createQueue(client, 'q');
  const gaveUp = [200, 100].map((timeoutMs) => assert.rejects(queue.dequeue({ timeoutMs }), /no item arrived/));
  const last = queue.dequeue();
  await run(createQueue(client, 'other').enqueue('other'));
  assert.equal(toText(await run(createQueue(client, 'other').dequeue())), 'other');
  await run(Promise.all(gaveUp));
  await run(queue.enqueue('item'));
  assert.equal(toText(await run(last)), 'item');
});

test('in an outage, calls do not wait for their timeouts one after another', async (t) => {
  const { cluster, client } = await startCrowd(t, 0);
  const timeOut = () =>
    new Promise((_, reject) => cluster.scheduler.world.after(100, () => reject(errorOf('Timeout'))));
  t.mock.method(client.kv, 'get', timeOut);
  const failed = t.mock.fn();
  for (const n of numbers(20)) createPriorityQueue(client, 'q').enqueue(String(n), 1).catch(failed);
  await cluster.advance(300);
  assert.equal(failed.mock.callCount(), 20);
});

test('transactions that conflict commit in the order of the calls', async (t) => {
  const { client, run } = await startCrowd(t, 0);
  const appendOwn = (n: number) => async (stm: Stm) => {
    await stm.get(`own/${n}`);
    await append(stm, String(n));
  };
  await run(Promise.all(numbers(30).map((n) => transact(client, appendOwn(n)))));
  assert.equal(await run(client.text.get('list')), `${numbers(30).join()},`);
});

test('transactions that only read a changed key run side by side', async (t) => {
  const { client, run } = await startCrowd(t, 0);
  let running = 0;
  let most = 0;
  const copySetting = (n: number) => async (stm: Stm) => {
    const setting = await stm.get('setting');
    stm.put(`own/${n}`, setting ?? '');
    if (setting === undefined) return void (await client.kv.put('setting', 'new'));
    most = Math.max(most, ++running);
    await pause(clockOf(client), 200);
    running--;
  };
  await run(Promise.all(numbers(10).map((n) => transact(client, copySetting(n)))));
  assert.equal(most, 10);
});

test('a transaction whose function hangs does not hold up the next one', async (t) => {
  const { client, run } = await startCrowd(t, 0);
  const hangs = t.mock.fn((stm: Stm) => append(stm, 'b'));
  hangs.mock.mockImplementationOnce(() => new Promise(() => undefined), 1);
  void transact(client, (stm) => append(stm, 'a'));
  void transact(client, hangs);
  await run(transact(client, (stm) => append(stm, 'c')));
  assert.equal(await run(client.text.get('list')), 'a,c,');
});

test('a transaction whose function hangs does not hold up those that come much later', async (t) => {
  const { cluster, client, run } = await startCrowd(t, 0);
  const hangs = t.mock.fn((stm: Stm) => append(stm, 'b'));
  hangs.mock.mockImplementationOnce(() => new Promise(() => undefined), 1);
  void transact(client, (stm) => append(stm, 'a'));
  void transact(client, hangs);
  await cluster.advance(5_000);
  await run(Promise.all(['c', 'd'].map((text) => transact(client, (stm) => append(stm, text)))));
  assert.equal(await run(client.text.get('list')), 'a,c,d,');
});

test('a quick transaction does not spend its timeout behind many slow ones', async (t) => {
  const { cluster, client, run } = await startCrowd(t, 0);
  const appendSlowly = async (stm: Stm): Promise<void> => {
    await append(stm, 'slow');
    await pause(clockOf(client), 200);
  };
  const slow = Promise.all(numbers(20).map(() => transact(client, appendSlowly)));
  await cluster.advance(300);
  const quick = ['a', 'b'].map((text) => transact(client, (stm) => append(stm, text), { timeoutMs: 2_000 }));
  await run(Promise.all([...quick, slow]));
  assert.match((await run(client.text.get('list'))) ?? '', /a,.*b,.*slow/);
});

test('an enqueue with a timeout does not wait for an earlier one that is stuck', async (t) => {
  const { client, run } = await startCrowd(t, 0);
  const queue = createPriorityQueue(client, 'q');
  t.mock.method(client.kv, 'get').mock.mockImplementationOnce(() => new Promise<never>(() => undefined));
  void queue.enqueue('stuck', 1);
  await run(queue.enqueue('item', 1, { timeoutMs: 300 }));
  assert.equal(toText(await run(queue.dequeue())), 'item');
});

for (const options of [{ timeoutMs: 100 }, { signal: null as never }]) {
  test(`many items that are enqueued with ${JSON.stringify(options)} keep their order`, async (t) => {
    const { client, run } = await startCrowd(t, 0);
    const queue = createPriorityQueue(client, 'q');
    await run(Promise.all(numbers(60).map((n) => queue.enqueue(String(n), 1, options))));
    const items = await run(Promise.all(numbers(60).map(() => queue.dequeue())));
    assert.deepEqual(items.map(toText).map(Number), numbers(60));
  });
}
