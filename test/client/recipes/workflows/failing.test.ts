/** Machines that a workflow refuses, instances that it sets aside, and new versions of a machine. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as xstate from 'xstate';
import { createWorkflow, type StoredSnapshot } from '../../../../client/index.js';
import { keysOf } from '../../../../client/recipes/workflows/records.js';
import { retryInstance } from '../../../../client/recipes/workflows/operations.js';
import { Scope } from '../../../../client/scope/scope.js';
import { DAY_MS, orderMachine, stage } from './stage.js';

const { assign, createMachine, fromPromise } = xstate;
const promise = fromPromise(async () => 0);

test('what cannot be stored is refused by name, wherever it stands', async (t) => {
  const { client } = await stage(t);
  const unfit: [RegExp, object][] = [
    [/spawnChild/, { entry: xstate.spawnChild(promise) }],
    [/stopChild/, { exit: xstate.stopChild('a') }],
    [/sendTo/, { on: { a: { actions: xstate.sendTo('a', { type: 'b' }) } } }],
    [/sendParent/, { after: { 1: { actions: xstate.sendParent({ type: 'b' }) } } }],
    [/emit/, { always: { actions: xstate.emit({ type: 'b' }) } }],
    [/emit/, { entry: 'named' }],
    [/uses spawn,/, { entry: assign({ child: ({ spawn }) => spawn(promise) }) }],
    [/spawnChild/, { entry: xstate.enqueueActions(({ enqueue }) => enqueue.spawnChild(promise)) }],
    [/fromCallback/, { invoke: { src: xstate.fromCallback(() => undefined) } }],
    [/fromTransition/, { invoke: { src: xstate.fromTransition((state) => state, 0) } }],
    [/fromObservable/, { invoke: { src: xstate.fromObservable(() => ({ subscribe: () => ({ unsubscribe() {} }) })) } }],
    [/a child machine/, { invoke: { src: createMachine({}) } }],
    [/onSnapshot/, { invoke: { src: promise, onSnapshot: {} } }],
    [/invokes missing, which/, { invoke: { src: 'missing' } }],
    [/fromCallback/, { invoke: [{ src: promise }, { src: 'listener' }] }],
    [/emit/, { entry: { type: 'named' } }],
    [/emit/, { initial: { target: 'c', actions: 'named' }, states: { c: {} } }],
    [/uses spawn,/, { entry: assign(({ spawn }) => ({ child: spawn(promise) })) }],
    [/stopChild/, { entry: xstate.enqueueActions(({ enqueue }) => enqueue.stopChild('a')) }],
    [/sendTo/, { entry: xstate.enqueueActions(({ enqueue }) => enqueue.sendTo('a', { type: 'b' })) }],
    [/sendParent/, { entry: xstate.enqueueActions(({ enqueue }) => enqueue.sendParent({ type: 'b' })) }],
    [/emit/, { entry: xstate.enqueueActions(({ enqueue }) => enqueue.emit({ type: 'b' })) }],
    [/self.getSnapshot/, { entry: ({ self }: { self: xstate.AnyActorRef }): unknown => self.getSnapshot() }],
  ];
  for (const [message, state] of unfit) {
    const config = { id: 'm', initial: 'a', states: { a: { initial: 'b', states: { b: state } } } };
    const actors = { listener: xstate.fromCallback(() => undefined) };
    const machine = createMachine(config, { actions: { named: xstate.emit({ type: 'b' }) }, actors });
    assert.throws(() => createWorkflow(client, 'w', machine), { code: 'InvalidArgument', message }, String(message));
  }
  const spawning = createMachine({ context: ({ spawn }) => ({ child: spawn(promise) }) });
  assert.throws(() => createWorkflow(client, 'w', spawning), /the context uses spawn/);
  assert.throws(() => createWorkflow(client, 'w', promise as never), /it takes a machine/);
  assert.throws(() => createWorkflow(client, 'w', createMachine({}), { removeAfterMs: -1 }), /removeAfterMs is -1/);
});

test('an instance that throws is listed and reported with its reason, and only it can be retried', async (t) => {
  const { orders, work, stateOf, reports } = await stage(t);
  for (const id of ['a', 'b']) await orders.start(id);
  await orders.send('a', { type: 'poison' });
  await work();
  const [failed, ...others] = await orders.list({ status: 'setAside' });
  assert.match(failed?.reason ?? '', /^the event poison has failed: .*JSON/);
  assert.match(reports.join(), /^a: quorate: the instance "a" of orders is set aside/);
  assert.deepEqual([others, await orders.retry('b'), await orders.retry('c')], [[], false, false]);
  assert.deepEqual([await orders.retry('a', { skipEvent: true }), await stateOf('a')], [true, 'waiting']);
});

test('a turn whose read or commit is refused is reported and tried again, and sets nothing aside', async (t) => {
  const { cluster, orders, work, stateOf, notesOf, reports } = await stage(t);
  await orders.start('a');
  const { process } = await work();
  const txn = t.mock.method(process.kv, 'txn');
  for (const text of [0, 1]) {
    const refuse = (): never => assert.fail('refused');
    for (const later of [0, 1])
      txn.mock.mockImplementationOnce(refuse, txn.mock.callCount() + text + later * (text + 1));
    await orders.send('a', { type: 'note', text });
    await cluster.advance('3s');
  }
  assert.deepEqual([await stateOf('a'), await notesOf('a')], ['waiting', [0, 1]]);
  assert.deepEqual(reports, Array(4).fill('a: refused'));
});

test('an onError that throws ends the worker with that error', async (t) => {
  const { cluster, orders } = await stage(t);
  await orders.start('a');
  await orders.send('a', { type: 'poison' });
  await assert.rejects(cluster.until(orders.work({ onError: () => assert.fail('enough') })), /enough/);
});

test('every other fault of an instance sets it aside with its reason', async (t) => {
  const machine = createMachine({
    context: { data: '' as unknown },
    initial: 'idle',
    on: {
      map: { actions: assign({ data: () => new Map() }) },
      grow: { actions: assign({ data: () => 'x'.repeat(2_000_000) }) },
      spawn: { actions: assign({ data: (args) => args['spawn'](promise) }) },
      loop: '.loop',
      timer: '.timer',
    },
    states: {
      idle: {},
      loop: { always: { target: 'loop', reenter: true, actions: assign({ data: () => ({}) }) } },
      timer: { after: { 10: { actions: assign({ data: () => NaN }) } } },
    },
  });
  const { cluster, client, orders, work } = await stage(t, machine);
  await work();
  const reasons = {
    map: /of type Map/,
    grow: /too large/,
    spawn: /uses spawn/,
    loop: /Infinite loop/,
    timer: /a timer.*NaN/,
    junk: /cannot be read/,
  };
  for (const [type, reason] of Object.entries(reasons)) {
    await orders.start(type);
    if (type === 'junk') await client.kv.put(`${keysOf('orders', type).inbox}1`, 'no JSON');
    else await orders.send(type, { type });
    await cluster.advance('1s');
    assert.match((await orders.snapshot(type))?.reason ?? '', reason);
  }
});

test('an unhandled rejection sets it aside, and a retry runs the promise under its key', async (t) => {
  const calls: string[] = [];
  const src = fromPromise(async ({ self }) => (calls.push(self.id) === 1 ? Promise.reject(new Error('down')) : 0));
  const machine = createMachine({ initial: 'a', states: { a: { invoke: { src, onDone: 'b' } }, b: {} } });
  const { orders, work, stateOf } = await stage(t, machine);
  await orders.start('a');
  await work();
  assert.match((await orders.snapshot('a'))?.reason ?? '', /has rejected: down$/);
  await orders.retry('a');
  assert.deepEqual([await stateOf('a'), new Set(calls).size], ['b', 1]);
});

test('a new version sets aside what does not fit, and once migrated its timers and invocations go on', async (t) => {
  const receipts: ((receipt: string) => void)[] = [];
  const charge = () => new Promise<string>((resolve) => receipts.push(resolve));
  const renamed = xstate.setup({ actors: { charge: fromPromise(charge) } }).createMachine({
    id: 'order',
    initial: 'open',
    states: {
      open: { after: { [10 * DAY_MS]: 'expired' } },
      billing: { invoke: { src: 'charge', onDone: 'paid' } },
      paid: { initial: 'packing', states: { packing: {} } },
      expired: {},
    },
  });
  const names: Record<string, StoredSnapshot['value']> = { waiting: 'open', charging: 'billing' };
  const migrate = ({ value, context }: StoredSnapshot) => ({ value: names[value as string] ?? value, context });
  const { cluster, orders, work, stateOf } = await stage(t, orderMachine(charge));
  const old = await work();
  const ids = ['waiting', 'charging', 'paid'];
  for (const id of ids) await orders.start(id);
  for (const id of ['paid', 'charging']) await orders.send(id, { type: 'pay' });
  await cluster.advance('1s');
  receipts[0]?.('receipt');
  await cluster.advance('1s');
  cluster.kill(old.process);
  await cluster.skip(5 * DAY_MS);
  const unfit = await work(renamed);
  for (const id of ids) await orders.send(id, { type: 'hello' });
  await cluster.advance('1s');
  const reasons = (await orders.list()).map(({ reason }) => reason);
  assert.equal(reasons.filter((reason) => reason?.startsWith('its snapshot does not fit')).length, 3, reasons.join());
  cluster.kill(unfit.process);
  await work(renamed, { migrate });
  for (const id of ids) await orders.retry(id);
  await cluster.advance('10s');
  receipts.at(-1)?.('receipt');
  assert.deepEqual(
    [await stateOf('waiting'), await stateOf('charging'), await stateOf('paid')],
    ['open', { paid: 'packing' }, 'setAside'],
  );
  await cluster.skip(5 * DAY_MS);
  assert.equal(await stateOf('waiting'), 'expired');
});

test('an instance that was deleted by hand leaves its partition quiet', async (t) => {
  const { cluster, client, orders, work, keys } = await stage(t);
  await orders.start('a');
  await orders.send('a', { type: 'pay' });
  await client.kv.delete('orders/instance/a');
  await work();
  await cluster.skip(31 * DAY_MS);
  assert.deepEqual(await keys(), []);
});

test('[safety] a retry drops no event that has failed after the revision which its caller has seen', async (t) => {
  const { client, orders, work, stateOf } = await stage(t);
  await work();
  await orders.start('a');
  for (let count = 0; count < 2; count++) await orders.send('a', { type: 'poison' });
  assert.equal(await stateOf('a'), 'setAside');
  const { revision } = (await client.kv.get('x')).header;
  const retry = () => retryInstance(Scope.ofCall(client), 'orders', 'a', true, revision);
  assert.deepEqual([await retry(), await stateOf('a')], [true, 'setAside']);
  assert.deepEqual([await retry(), await stateOf('a')], [false, 'setAside']);
});
