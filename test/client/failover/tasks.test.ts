/** Tasks and the other long-running recipes through failures, outages and deletions. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import { testCluster } from 'quorate/testing';
import * as quorate from '../../../client/index.js';
import { toText } from '../../../common/base/bytes.js';
import { follow } from '../client-of.js';

async function stage(t: TestContext) {
  const cluster = await testCluster({ members: 1, seed: 1 });
  t.after(() => cluster[Symbol.asyncDispose]());
  const client = await cluster.client();
  return { cluster, client, tasks: quorate.createTaskScheduler<string>(client, 't'), stop: new AbortController() };
}

function fail(): never {
  throw new Error('the mail server is down');
}

async function collect<T>(items: AsyncIterable<T>, seen: T[] = []): Promise<void> {
  for await (const item of items) seen.push(item);
}

for (const [options, expected] of [
  [{}, [0, 5, 15]],
  [{ retryDelayMs: 0 }, [0, 0, 0]],
  [{ retryDelayMs: 2_000_000 }, [0, 2_000, 5_600]],
] as const) {
  test(`with ${JSON.stringify(options)}, attempts run after ${expected.join(', ')} s, at any worker`, async (t) => {
    const { cluster, client, tasks } = await stage(t);
    const seconds: number[] = [];
    const began_ms = cluster.now;
    await tasks.schedule('a', '', options);
    for (const at of expected) {
      const stop = new AbortController();
      const run = (): never => {
        seconds.push(Math.floor((cluster.now - began_ms) / 1_000));
        stop.abort();
        fail();
      };
      await cluster.advance(Math.max(0, began_ms + 1_000 * (at - 2) - cluster.now));
      await cluster.until(tasks.work({ name: 'w', run, signal: stop.signal }));
    }
    assert.deepEqual(seconds, expected);
    assert.equal((await tasks.task('a'))?.state, 'Failed');
    assert.equal((await client.kv.get('t/claim/a')).count, 0);
  });
}

test('a task between attempts is claimed, and holds up no other', async (t) => {
  const { cluster, client, tasks } = await stage(t);
  follow(tasks.work({ name: 'w', run: ({ work }) => (work === 'bad' ? fail() : work.toUpperCase()) }));
  await tasks.schedule('a', 'bad');
  await tasks.schedule('b', 'good');
  await cluster.advance('1s');
  const [a, b] = [await tasks.task('a'), await tasks.task('b')];
  assert.deepEqual([a?.state, a?.attempt, b?.result], ['Scheduled', 1, 'GOOD']);
  assert.equal((await client.kv.get('t/claim/a')).count, 1);
  assert.doesNotMatch((await client.text.get('t/task/a')) ?? '', /retryDelayMs/);
  for (const retryDelayMs of [-1, 0.5])
    await assert.rejects(tasks.schedule('c', '', { retryDelayMs }), /retryDelayMs is .*; it must be a whole number/);
});

test('a short delay causes no warning about a TTL', async (t) => {
  const { cluster, tasks } = await stage(t);
  const warn = t.mock.method(process, 'emitWarning', () => undefined);
  follow(tasks.work({ name: 'w', run: fail }));
  await tasks.schedule('a', '', { retryDelayMs: 10 });
  await cluster.advance('10s');
  assert.equal((await tasks.task('a'))?.state, 'Failed');
  assert.equal(warn.mock.callCount(), 0);
});

test('a delayed task waits behind a claim, and holds up no other', async (t) => {
  const { cluster, client, tasks } = await stage(t);
  const run = t.mock.fn(({ name }: quorate.Task) => name);
  follow(tasks.work({ name: 'w', run }));
  await tasks.schedule('later', '', { delayMs: 60_000 });
  await assert.rejects(tasks.schedule('later', '', { delayMs: 600_000 }), /already exists/);
  await tasks.schedule('now', '');
  await cluster.advance('59s');
  assert.deepEqual([run.mock.callCount(), (await client.kv.get('t/claim/later')).count], [1, 1]);
  await cluster.advance('2s');
  const later = await tasks.task('later');
  assert.deepEqual([later?.result, later?.attempt, later?.failures], ['later', 1, []]);
  await assert.rejects(tasks.schedule('c', '', { delayMs: -1 }), /delayMs is -1; it must be a whole number/);
});

test('the cluster removes a task some time after it has ended, and never an open one', async (t) => {
  const { cluster, client, tasks, stop } = await stage(t);
  const names = async () =>
    (await client.kv.get('t/task/', { prefix: true })).kvs.map(({ key }) => toText(key)?.slice('t/task/'.length));
  const options = { removeAfterMs: 10_000, attemptsMax: 2, retryDelayMs: 30_000 };
  await tasks.schedule('done', 'good', options);
  await tasks.schedule('failed', 'bad', options);
  await tasks.schedule('kept', 'good');
  await cluster.advance('1m');
  follow(tasks.work({ name: 'w', signal: stop.signal, run: ({ work }) => (work === 'bad' ? fail() : work) }));
  await cluster.advance('9s');
  assert.deepEqual(await names(), ['done', 'failed', 'kept']);
  await cluster.advance('29s');
  stop.abort();
  assert.deepEqual([await names(), (await tasks.task('failed'))?.state], [['failed', 'kept'], 'Failed']);
  await cluster.advance('5s');
  assert.deepEqual([await names(), (await client.lease.list()).leases], [['kept'], []]);
  await assert.rejects(tasks.schedule('c', '', { removeAfterMs: 0.5 }), /removeAfterMs is 0.5; it must be/);
});

test('a worker runs as many tasks as its concurrency, with one watch, and stops after all of them', async (t) => {
  const { cluster, client, tasks, stop } = await stage(t);
  const watch = t.mock.method(client, 'watch');
  const finish = new Map<string, (result: string) => void>();
  for (const name of 'edcba') await tasks.schedule(name, '');
  const run = ({ name }: quorate.Task) => new Promise((resolve) => finish.set(name, resolve));
  const working = follow(tasks.work({ name: 'w', run, concurrency: 3, signal: stop.signal }));
  await cluster.advance('1s');
  assert.deepEqual([...finish.keys()], ['e', 'd', 'c']);
  finish.get('d')?.('done');
  await cluster.advance('1s');
  assert.deepEqual([...finish.keys()], ['e', 'd', 'c', 'b']);
  stop.abort();
  finish.get('e')?.('done');
  await cluster.advance('1s');
  assert.equal(working.state, 'open');
  for (const resolve of finish.values()) resolve('done');
  await cluster.advance('1s');
  const states = await Promise.all([...'edcba'].map(async (name) => (await tasks.task(name))?.state));
  assert.deepEqual(states, ['Finished', 'Finished', 'Finished', 'Finished', 'Scheduled']);
  assert.deepEqual([working.state, watch.mock.callCount()], ['ok', 1]);
  await assert.rejects(tasks.work({ name: 'w', run, concurrency: 0 }), /concurrency is 0; it must be a whole number/);
});

test('a task whose last worker has died is marked as failed, and removed in time', async (t) => {
  const { cluster, tasks } = await stage(t);
  const doomed = await cluster.client();
  void quorate.createTaskScheduler(doomed, 't').work({ name: 'doomed', run: () => cluster.kill(doomed) });
  await tasks.schedule('a', '', { attemptsMax: 1, removeAfterMs: 60_000 });
  await cluster.advance('1s');
  follow(tasks.work({ name: 'w', run: fail }));
  await cluster.advance('20s');
  const task = await tasks.task('a');
  assert.deepEqual(
    [task?.state, task?.failures],
    ['Failed', [{ attempt: 1, worker: 'doomed', error: 'the worker is gone' }]],
  );
  await cluster.advance('1m');
  assert.equal(await tasks.task('a'), undefined);
});

test('a worker carries on after an outage, once the task that it was running has stopped', async (t) => {
  const { cluster, client, tasks, stop } = await stage(t);
  const late = new EventTarget();
  const holds: quorate.TaskHold[] = [];
  const run = async ({ attempt }: quorate.Task, hold: quorate.TaskHold): Promise<number> => {
    holds.push(hold);
    if (attempt === 1) await once(late, 'done');
    return attempt;
  };
  const working = follow(tasks.work({ name: 'w', run, ttlMs: 10_000, signal: stop.signal }));
  await tasks.schedule('a', '');
  await cluster.advance('1s');
  cluster.cutOff(client);
  await cluster.advance('16s');
  cluster.heal();
  await cluster.advance('10s');
  assert.deepEqual([holds.length, holds[0]?.signal.aborted], [1, true]);
  late.dispatchEvent(new Event('done'));
  await cluster.advance('1s');
  assert.deepEqual([(await tasks.task('a'))?.result, working.state], [2, 'open']);
  stop.abort();
  await cluster.advance('1s');
  assert.deepEqual([working.state, (await client.lease.list()).leases], ['ok', []]);
});

test('a worker carries on when a claim finds its lease revoked, and rejects when its client closes', async (t) => {
  const { cluster, client, tasks } = await stage(t);
  const working = follow(tasks.work({ name: 'w', run: () => 'done', ttlMs: 600_000 }));
  await cluster.advance('1s');
  for (const id of (await client.lease.list()).leases) await client.lease.revoke(id);
  await tasks.schedule('a', '');
  await cluster.advance('1s');
  assert.equal((await tasks.task('a'))?.result, 'done');
  await client.close();
  await cluster.advance('1s');
  assert.deepEqual([working.state, working.error?.code], ['failed', 'Canceled']);
});

test('a worker stops in an outage, and otherwise after it has recorded its task', async (t) => {
  const { cluster, client, tasks, stop } = await stage(t);
  await tasks.schedule('a', '');
  await tasks.work({ name: 'w', run: () => stop.abort(), signal: stop.signal });
  assert.equal((await tasks.task('a'))?.state, 'Finished');
  cluster.cutOff(client);
  const again = new AbortController();
  const working = follow(tasks.work({ name: 'w', run: fail, signal: again.signal }));
  await cluster.advance('30s');
  assert.equal(working.state, 'open');
  again.abort();
  await cluster.advance(1);
  assert.equal(working.state, 'ok');
});

test('a deleted task ends its followers, frees its name, and is not brought back by its worker', async (t) => {
  const { cluster, client, tasks } = await stage(t);
  const late = new EventTarget();
  const run = async ({ work }: quorate.Task<string>): Promise<string> => {
    if (work === 'slow') await once(late, 'done');
    return work;
  };
  follow(tasks.work({ name: 'w', run }));
  await tasks.schedule('a', 'slow');
  const following = follow(collect(tasks.follow('a')));
  await cluster.advance('1s');
  assert.deepEqual([await tasks.delete('a'), await tasks.delete('a')], [true, false]);
  assert.equal((await client.kv.get('t/', { prefix: true })).count, 0);
  await tasks.schedule('a', 'quick');
  late.dispatchEvent(new Event('done'));
  await cluster.advance('1s');
  assert.match(String(following.error), /the task "a" was deleted/);
  assert.equal((await tasks.task('a'))?.result, 'quick');
});

test('the other long-running recipes go on after an outage that outlasts their leases', async (t) => {
  const { cluster, client } = await stage(t);
  const other = await cluster.client();
  const registry = quorate.createServiceRegistry(client, 'services');
  const probe = quorate.createLivenessProbe(client, 'alive');
  await registry.register({ id: 'a', address: '' });
  await probe.join('a');
  const work = await quorate.startWork(client, 'progress');
  const config = await quorate.openConfig(client, 'config', Number, { initial: 0 });
  const view = await quorate.openView(client, 'config');
  const barrier = quorate.createBarrier(client, 'barrier');
  await barrier.hold();
  const [ticks, turns] = [t.mock.fn(), t.mock.fn(({ signal }: quorate.Exclusive) => once(signal, 'abort'))];
  const leaders: quorate.KeyValue[] = [];
  const lasting = [
    collect(registry.watch()),
    collect(probe.watch()),
    collect(quorate.observeLeader(client, 'election'), leaders),
    quorate.oncePerTick(client, 'tick', ticks, { everyMs: 5_000 }),
    quorate.exclusively(client, 'lock', turns, { repeat: true }),
  ].map(follow);
  const waiting = [quorate.createQueue(client, 'queue').dequeue(), barrier.wait()].map(follow<unknown>);
  await cluster.advance('1s');
  cluster.cutOff(client);
  await cluster.advance('40s');
  await other.json().put('config', 1);
  await quorate.createQueue(other, 'queue').enqueue('');
  await quorate.createBarrier(other, 'barrier').release();
  await quorate.createElection(await quorate.openSession(other), 'election').campaign('');
  ticks.mock.resetCalls();
  cluster.heal();
  await cluster.advance('20s');
  await work.report(50);
  assert.deepEqual(new Set(lasting.map(({ state }) => state)), new Set(['open']));
  assert.deepEqual(new Set(waiting.map(({ state }) => state)), new Set(['ok']));
  assert.deepEqual([(await registry.list()).length, await probe.alive()], [1, ['a']]);
  assert.deepEqual([config.current, view.size, leaders.length, turns.mock.callCount()], [1, 1, 1, 2]);
  assert.ok(ticks.mock.callCount() > 0);
});
