/** A workflow's events, timers and invocations, through outages and the deaths of workers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assign, cancel, createMachine, type InspectionEvent, raise } from 'xstate';
import { createWorkflow } from '../../../../client/index.js';
import { numbers } from '../crowd.js';
import { never } from '../tasks/stage.js';
import { DAY_MS, orderMachine, stage } from './stage.js';

test('an order goes from its start to its removal, and leaves nothing', async (t) => {
  let mails = 0;
  const machine = orderMachine(
    async (amount) => `paid ${String(amount)}`,
    () => mails++,
  );
  const { cluster, client, orders, work, stateOf, keys, reports } = await stage(t, machine, { removeAfterMs: DAY_MS });
  await work();
  await orders.start('a/1%', ['first']);
  await assert.rejects(orders.start('a/1%'), { code: 'FailedPrecondition' });
  await assert.rejects(orders.send('b', { type: 'pay' }), { code: 'NotFound' });
  await assert.rejects(orders.send('a/1%', { type: 'xstate.done.actor.0.order.charging' }), {
    code: 'InvalidArgument',
  });
  const pay = () => orders.send('a/1%', { type: 'pay', amount: 5 }, { eventId: 'p' });
  assert.deepEqual([await pay(), await pay(), await stateOf('a/1%'), mails], [true, false, 'paid', 1]);
  await orders.send('a/1%', { type: 'ship' });
  await cluster.advance('1s');
  const context = { notes: ['first', 'paid 5'] };
  assert.deepEqual(await orders.list(), [{ id: 'a/1%', status: 'done', value: 'shipped', context, output: 'thanks' }]);
  assert.equal(await pay(), false);
  await assert.rejects(orders.send('a/1%', { type: 'pay' }), /has finished/);
  await cluster.skip('24h');
  assert.deepEqual([await keys(), reports, (await client.lease.list()).leases.length], [[], [], 2]);
});

test('a timer is never early, and is ordered with the events of an outage by its time', async (t) => {
  const { cluster, orders, work, stateOf } = await stage(t);
  for (const id of ['in time', 'late', 'silent']) await orders.start(id);
  await cluster.skip(29 * DAY_MS);
  await orders.send('in time', { type: 'pay' });
  await orders.start('young');
  await cluster.skip(2 * DAY_MS);
  await orders.send('late', { type: 'pay' });
  await work();
  const states = async () => (await orders.list()).map(({ value }) => value as unknown);
  assert.deepEqual(await states(), ['paid', 'expired', 'expired', 'waiting']);
  await cluster.skip(28 * DAY_MS - 10_000);
  assert.equal(await stateOf('young'), 'waiting');
  await cluster.advance('10s');
  assert.equal(await stateOf('young'), 'expired');
  assert.deepEqual(
    (await orders.list({ state: 'paid' })).map(({ id }) => id),
    ['in time'],
  );
});

test('a delayed raise can be canceled, delays chain through an outage, and history is kept', async (t) => {
  const machine = createMachine({
    context: { ticks: 0 },
    initial: 'on',
    on: {
      tick: {
        actions: [
          assign({ ticks: ({ context }) => context.ticks + 1 }),
          raise({ type: 'tick' }, { id: 't', delay: 3_600_000 }),
        ],
      },
    },
    states: {
      on: {
        initial: 'low',
        states: { low: { on: { up: 'high' } }, high: {}, last: { type: 'history' } },
        on: { off: { target: 'off', actions: cancel('t') } },
      },
      off: { on: { back: 'on.last' } },
    },
  });
  const { cluster, orders, work, keys } = await stage(t, machine);
  await orders.start('a');
  for (const type of ['tick', 'up']) await orders.send('a', { type });
  await cluster.skip('120h30m');
  await orders.send('a', { type: 'off' });
  await cluster.skip('10h');
  await work();
  await orders.send('a', { type: 'back' });
  await cluster.advance('1s');
  const snapshot = await orders.snapshot('a');
  assert.deepEqual(
    [snapshot?.context, snapshot?.matches({ on: 'high' }), await keys()],
    [{ ticks: 121 }, true, ['orders/instance/a']],
  );
});

test('[safety] events that are not awaited apply once and in order, while workers and leaders die', async (t) => {
  const { cluster, orders, work, notesOf } = await stage(t);
  const ids = numbers(80).map(String);
  const sent: Promise<unknown>[] = ids.map((id) => orders.start(id));
  let worker = await work();
  for (const round of numbers(4)) {
    for (const n of numbers(60)) {
      for (const id of n < 2 ? ids : ['7']) sent.push(orders.send(id, { type: 'note', text: 60 * round + n }));
    }
    await cluster.advance(round);
    cluster.kill(worker.process);
    if (round === 1) cluster.restart('leader');
    worker = await work();
  }
  await cluster.until(Promise.all(sent));
  await cluster.advance('10s');
  for (const id of ids)
    assert.deepEqual(await notesOf(id), id === '7' ? numbers(240) : [0, 1, 60, 61, 120, 121, 180, 181]);
});

test('an invocation outlives its worker under one key, and a rejection reaches onError', async (t) => {
  const calls: string[] = [];
  const charge = async (_: unknown, key: string) => {
    if (calls.push(key) === 1) return never();
    if (calls.length === 2) throw Object.assign(new Error('declined'), { status: 402 });
    return 'receipt';
  };
  const { cluster, orders, work, stateOf, notesOf } = await stage(t, orderMachine(charge));
  const first = await work();
  await orders.start('a');
  await orders.send('a', { type: 'pay' });
  assert.equal(await stateOf('a'), 'charging');
  cluster.kill(first.process);
  await work();
  await cluster.advance('5s');
  await orders.send('a', { type: 'pay' });
  assert.equal(await stateOf('a'), 'paid');
  assert.deepEqual([calls.length, calls[0] === calls[1], calls[1] === calls[2]], [3, true, false]);
  assert.deepEqual(await notesOf('a'), [{ name: 'Error', message: 'declined', status: 402 }, 'receipt']);
});

test('[safety] a result never arrives after its state was left, even if that is entered again', async (t) => {
  const calls: { resolve: (receipt: string) => void; signal: AbortSignal }[] = [];
  const machine = orderMachine((_, __, signal) => new Promise((resolve) => calls.push({ resolve, signal })));
  const { cluster, orders, work, stateOf, notesOf, keys, reports } = await stage(t, machine);
  await work();
  await orders.start('a');
  await orders.send('a', { type: 'pay' });
  await cluster.advance('1s');
  await Promise.all([orders.send('a', { type: 'back' }), orders.send('a', { type: 'pay' })]);
  await cluster.advance('1s');
  calls[0]?.resolve('first');
  assert.deepEqual([await stateOf('a'), calls.map(({ signal }) => signal.aborted)], ['charging', [true, false]]);
  calls[1]?.resolve('second');
  await cluster.advance('5s');
  assert.deepEqual([await notesOf('a'), await keys(), reports], [['second'], ['orders/instance/a'], []]);
});

test('an event takes two log entries, and idle instances take no requests', async (t) => {
  const { cluster, client, orders, work } = await stage(t);
  await Promise.all(numbers(300).map((n) => orders.start(String(n))));
  const { process } = await work();
  const lastIndex = async () => (await client.kv.get('k')).header.raftIndex;
  const before = await lastIndex();
  for (const n of numbers(10)) {
    await orders.send('1', { type: 'note', text: n });
    await cluster.advance(10);
  }
  assert.equal((await lastIndex()) - before, 20);
  const reads = [t.mock.method(process.kv, 'get'), t.mock.method(process.kv, 'txn')];
  await cluster.advance('2m');
  assert.deepEqual(
    reads.map(({ mock }) => mock.callCount()),
    [0, 0],
  );
});

test('inspect gets each committed event and snapshot, under one session', async (t) => {
  const seen: InspectionEvent[] = [];
  const { client, work, stateOf } = await stage(t);
  const options = { inspect: (event: InspectionEvent) => void seen.push(event) };
  const orders = createWorkflow(client, 'orders', orderMachine(), options);
  await work(orderMachine(), options);
  await orders.start('a');
  await orders.send('a', { type: 'pay' });
  await stateOf('a');
  const values = seen.flatMap((event) =>
    event.type === '@xstate.snapshot' ? (event.snapshot as { value?: string }).value : [],
  );
  assert.deepEqual(
    [values, new Set(seen.map(({ actorRef }) => actorRef.sessionId))],
    [['waiting', 'charging', 'paid'], new Set(['orders/a'])],
  );
});
