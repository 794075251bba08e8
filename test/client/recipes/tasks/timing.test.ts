/** A task starts when it is due by the cluster's clocks, and can be a part of a transaction. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clockOf } from '../../../../client/hidden.js';
import { type Client, createTaskScheduler, op, type Task, type TaskHold, transact } from '../../../../client/index.js';
import { retryTask } from '../../../../client/recipes/tasks/operations.js';
import { never, stage } from './stage.js';

const HOUR_MS = 3_600_000;

function setClock(client: Client, ahead_ms: number): Client {
  const clock = clockOf(client);
  const { wall_ms } = clock;
  clock.wall_ms = () => wall_ms() + ahead_ms;
  return client;
}

for (const ahead_ms of [0, 100 * HOUR_MS, -100 * HOUR_MS]) {
  test(`delays, moments and retries keep their time beside a clock that is ${ahead_ms} ms ahead`, async (t) => {
    const { cluster, client, work } = await stage(t);
    const start_ms = clockOf(client).wall_ms();
    const tasks = createTaskScheduler(setClock(await cluster.client(), ahead_ms), 't');
    await tasks.schedule('delay', null, { delayMs: 3_000 });
    await tasks.schedule('moment', null, { at: new Date(start_ms + 1_500) });
    await tasks.schedule('past', null, { at: new Date(0) });
    await tasks.schedule('retry', null, { retryDelayMs: 500, attemptsMax: 2 });
    assert.deepEqual((await client.lease.list()).leases, []);
    const starts: string[] = [];
    const run = ({ name }: Task) => {
      starts.push(`${name} ${Math.floor((clockOf(client).wall_ms() - start_ms) / 100)}`);
      if (name === 'retry') throw new Error('again');
    };
    work({ run }, setClock(await cluster.client(), ahead_ms));
    await cluster.advance('5s');
    assert.deepEqual(starts.sort(), ['delay 30', 'moment 15', 'past 0', 'retry 0', 'retry 5']);
  });
}

test('calls that wait for the time together each keep their own timeout', async (t) => {
  const { cluster } = await stage(t);
  const client = await cluster.client();
  const tasks = createTaskScheduler(client, 't');
  cluster.cutOff(client);
  const calls = [100, undefined, 200].map((timeoutMs, at) => tasks.schedule(`${at}`, null, { delayMs: 1, timeoutMs }));
  const outcomes = Promise.all(calls.map((call) => call.catch((error: { code: string }) => error.code)));
  await cluster.advance(300);
  cluster.heal();
  assert.deepEqual(await cluster.until(outcomes), ['Unavailable', undefined, 'Unavailable']);
});

test('a delay counts on while the cluster is down, also that of 0.11.0', async (t) => {
  const { cluster, client, tasks, work, namesIn } = await stage(t);
  await tasks.schedule('new', null, { delayMs: 700 * HOUR_MS });
  const record = JSON.stringify({ ...(await tasks.task('new')), name: 'old' });
  await client.kv
    .txn()
    .then(op.put('t/task/old', record), op.put('t/claim/old', '', { ttlMs: 700 * HOUR_MS }))
    .commit();
  cluster.kill('n1');
  await cluster.skip(700 * HOUR_MS - 20_000);
  cluster.heal();
  work({ run: () => 0 });
  await cluster.advance('15s');
  assert.deepEqual(await namesIn('Finished'), []);
  await cluster.advance('6s');
  assert.deepEqual(await namesIn('Finished'), ['new', 'old']);
});

test('a task that is canceled, retried or deleted leaves no lease', async (t) => {
  const { client, tasks } = await stage(t);
  await tasks.schedule('a', null, { delayMs: HOUR_MS, removeAfterMs: HOUR_MS });
  for (const call of ['cancel', 'retry', 'cancel', 'delete'] as const) assert.ok(await tasks[call]('a'));
  assert.deepEqual([(await client.text.list('t/')).count, (await client.lease.list()).leases], [0, []]);
  for (const at of [Date.now(), new Date(NaN), '2030-01-01'])
    await assert.rejects(tasks.schedule('a', 1, { at: at as Date }), /must be a valid Date/);
  await assert.rejects(tasks.schedule('a', 1, { at: new Date(), delayMs: 1 }), /both at and delayMs/);
});

test('[safety] the lease of a deleted record stays if it has other keys', async (t) => {
  const { client, tasks } = await stage(t);
  await tasks.schedule('a', null);
  const { id: lease } = await client.lease.grant(HOUR_MS);
  await client.kv.put('t/task/a', JSON.stringify(await tasks.task('a')), { lease });
  await client.kv.put('other', 'kept', { lease });
  assert.deepEqual([await tasks.delete('a'), await client.text.get('other')], [true, 'kept']);
});

test('a task is not retried if it has failed after the revision which the caller has seen', async (t) => {
  const { client, tasks } = await stage(t);
  await tasks.schedule('a', null);
  await tasks.cancel('a');
  const { revision } = (await client.kv.get('x')).header;
  const retry = (seen: number) => retryTask(client, 't', 'a', undefined, seen);
  assert.deepEqual([await retry(revision - 1), await retry(revision)], [false, true]);
});

test('a task whose result is no JSON is not run again', async (t) => {
  const { cluster, tasks, work } = await stage(t);
  await tasks.schedule('a', null, { retryDelayMs: 0 });
  work({ run: () => new Map() });
  await cluster.advance('1s');
  const { state, attempt } = (await tasks.task('a')) ?? {};
  assert.deepEqual([state, attempt], ['Failed', 1]);
});

test("[safety] tasks are scheduled and canceled with a program's own writes, or not at all", async (t) => {
  const { client, tasks, namesIn } = await stage(t);
  await tasks.schedule('remind', null, { delayMs: HOUR_MS, removeAfterMs: HOUR_MS });
  const pay = (next: string, on = client) =>
    transact(on, async (stm) => {
      stm.put('order', next);
      await tasks.cancel('remind', { stm });
      await tasks.schedule(next, null, { stm, delayMs: 1_000 });
    });
  const state = async () => [await client.text.get('order'), await namesIn('Scheduled'), await namesIn('Failed')];
  await assert.rejects(pay('remind'), /already exists/);
  await assert.rejects(pay('ship', client.namespace('other/')), /another namespace/);
  const weak = transact(client, (stm) => tasks.cancel('remind', { stm }), { isolation: 'readCommitted' });
  await assert.rejects(weak, /needs a stronger one/);
  assert.deepEqual(await state(), [undefined, ['remind'], []]);
  await pay('ship');
  assert.deepEqual(await state(), ['ship', ['ship'], ['remind']]);
  const { entries } = await client.text.list('t/');
  assert.deepEqual(
    entries.map(({ key, lease }) => `${key}${lease === 0n ? '' : ' expires'}`),
    ['t/claim/ship', 't/task/remind expires', 't/task/ship'],
  );
});

test('[safety] isOwner() is true only while the attempt has the task, in any namespace', async (t) => {
  const { cluster, client, work } = await stage(t);
  const inside = client.namespace('n/');
  const tasks = createTaskScheduler(inside, 't');
  const holds: TaskHold[] = [];
  await tasks.schedule('a', null, { delayMs: 100 });
  work({ run: (_, hold) => (holds.push(hold), never()) }, inside);
  const hold = await cluster.until(() => holds[0]);
  const write = () => transact(client, (stm) => stm.put('k', ''), { guard: hold.isOwner() });
  await write();
  await tasks.delete('a');
  await assert.rejects(write(), { code: 'FailedPrecondition', message: /guard of transact is false/ });
  assert.equal((await client.kv.get('k')).kvs[0]?.version, 1);
});
