/** An invoked promise runs at least once, and the machine hears only what really became of it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMachine, fromPromise, setup } from 'xstate';
import { createWorkflow } from '../../../../client/index.js';
import { orderMachine, stage } from './stage.js';

test('a promise whose state was left before a worker got to it begins, and is aborted', async (t) => {
  const signals: AbortSignal[] = [];
  const machine = orderMachine((_, __, signal) => (signals.push(signal), new Promise(() => undefined)));
  const { orders, work, stateOf, keys } = await stage(t, machine);
  await orders.start('a');
  for (const type of ['pay', 'back', 'pay', 'back']) await orders.send('a', { type });
  await work();
  assert.deepEqual([await stateOf('a'), ...signals.map(({ aborted }) => aborted)], ['waiting', true, true]);
  assert.doesNotMatch((await keys()).join(), /invoke|inbox/);
});

for (const [what, output] of Object.entries({ 'no JSON': new Map([[1, 2]]), 'too large': 'x'.repeat(2_000_000) })) {
  test(`[safety] an output that is ${what} sets the instance aside, and a retry keeps the key`, async (t) => {
    const used: string[] = [];
    const { orders, work, stateOf } = await stage(
      t,
      orderMachine(async (_, key) => (used.push(key) === 1 ? output : 'receipt')),
    );
    await work();
    await orders.start('a');
    await orders.send('a', { type: 'pay' });
    assert.equal(await stateOf('a'), 'setAside');
    await orders.retry('a');
    assert.deepEqual([await stateOf('a'), used], ['paid', [used[0], used[0]]]);
  });
}

test('a new version keeps an invocation by the name of its actor, and begins the others', async (t) => {
  const runs: string[] = [];
  const actor = (name: string) => fromPromise(({ self }) => (runs.push(`${name} ${self.id}`), Promise.resolve()));
  const versionOf = (...names: string[]) =>
    setup({ actors: Object.fromEntries(names.map((name) => [name, actor(name)])) }).createMachine({
      id: 'm',
      invoke: names.map((src) => ({ src })),
    });
  const { client, work } = await stage(t, versionOf('charge', 'mail'));
  await createWorkflow(client, 'orders', versionOf('charge', 'mail')).start('a');
  await work(versionOf('reserve', 'charge', 'letter'));
  const counts = runs.map((run) => run.replace(/ .*\/(\d)\.m\//, ' $1 ')).sort();
  assert.deepEqual(counts, ['charge 0 1', 'letter 2 1', 'reserve 0 2']);
});

test('a machine that uses self or an unknown delay is refused, and so is an empty eventId', async (t) => {
  const { client, orders } = await stage(t);
  const create = (config: Parameters<typeof createMachine>[0]) => () =>
    createWorkflow(client, 'w', createMachine(config));
  assert.throws(create({ entry: ({ self }) => self.send({ type: 'go' }) }), /uses self\.send/);
  assert.throws(create({ after: { mnoth: {} } }), /waits for mnoth/);
  await assert.rejects(orders.send('a', { type: 'pay' }, { eventId: '' }), /eventId is empty/);
});

test("the keys of one sender's events keep their order, which is all that an import keeps", async (t) => {
  const { client, orders } = await stage(t);
  await orders.start('a');
  for (let text = 0; text < 8; text++) await orders.send('a', { type: 'note', text });
  const { entries } = await client.text.list('orders/queue/1/inbox/');
  assert.equal(entries.map(({ value }) => /"text":(\d)/.exec(value)?.[1]).join(''), '01234567');
});
