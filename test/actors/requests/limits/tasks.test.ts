/** Workers and queues at a limit on keys, bytes or the size of a transaction. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { createPriorityQueue, createTaskScheduler, type Task } from '../../../../client/index.js';
import { errorOf } from '../../../../common/api/errors.js';
import { toText } from '../../../../common/base/bytes.js';
import { follow } from '../../../client/client-of.js';
import { start } from './limited-cluster.js';

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

async function stage(t: TestContext, ...given: [Parameters<typeof start>[1], Parameters<typeof start>[2]?]) {
  const started = await start(t, ...given);
  const tasks = createTaskScheduler(started.client, '/t/jobs');
  const onFull = t.mock.fn((_: Error) => undefined);
  const stop = new AbortController();
  const work = (run: (task: Task) => unknown, concurrency = 1) =>
    follow(tasks.work({ name: 'w', run, concurrency, onFull, signal: stop.signal }));
  const stateOf = async (name: string) => (await started.run(tasks.task(name)))?.state;
  return { ...started, tasks, onFull, stop, work, stateOf };
}

test('a backlog of tasks that remove themselves is worked off at the limit on keys', async (t) => {
  const { cluster, served, tasks, work } = await stage(t, { '/t/': { keys: 20 } });
  assert.equal(await served(30, (n) => tasks.schedule(String(n), n, { removeAfterMs: 60_000 })), 19);
  const run = t.mock.fn();
  const workers = [work(run), work(run, 4)];
  await cluster.advance(10_000);
  assert.deepEqual([run.mock.callCount(), ...workers.map(({ state }) => state)], [19, 'open', 'open']);
});

test('a worker that cannot claim reports that once, and goes on when a key is deleted', async (t) => {
  const { cluster, client, run, tasks, onFull, work, stateOf } = await stage(t, { '/t/': { keys: 2 } });
  await run(client.kv.put('/t/other', ''));
  await run(tasks.schedule('a', ''));
  await assert.rejects(run(tasks.schedule('a', '')), /already exists/);
  work(() => 'done');
  await cluster.advance(120_000);
  assert.deepEqual([await stateOf('a'), onFull.mock.callCount()], ['Scheduled', 1]);
  assert.match(onFull.mock.calls[0]?.arguments[0].message ?? '', /allows 2 keys/);
  await run(client.kv.delete('/t/other'));
  await cluster.advance(1_000);
  assert.equal(await stateOf('a'), 'Finished');
});

for (const result of ['done', 'x'.repeat(5_000)]) {
  test(`a result of ${result.length} bytes waits for space, and the task does not run again`, async (t) => {
    const { cluster, run, tasks, setRules, onFull, work } = await stage(t, {});
    await run(tasks.schedule('a', ''));
    work(() => {
      setRules({ '/t/': { bytes: 1 } });
      return new Promise((resolve) => cluster.scheduler.world.after(1_000, () => resolve(result)));
    });
    await cluster.advance(20_000);
    setRules({});
    await cluster.advance(1_000);
    const task = await run(tasks.task('a'));
    assert.deepEqual([task?.result, task?.attempt, onFull.mock.callCount()], [result, 1, 1]);
  });
}

test('a result that is too large for the prefix fails its attempt', async (t) => {
  const { cluster, run, tasks, work } = await stage(t, { '/t/': { bytes: 10_000 } });
  await run(tasks.schedule('a', '', { attemptsMax: 1 }));
  work(() => 'x'.repeat(20_000));
  await cluster.advance(1_000);
  assert.match((await run(tasks.task('a')))?.failures[0]?.error ?? '', /its result cannot be stored: .*space exceeded/);
});

test('a worker that stops while its outcome waits for space releases the task', async (t) => {
  const { cluster, client, run, tasks, setRules, stop, work } = await stage(t, {});
  await run(tasks.schedule('a', ''));
  const working = work(() => {
    setRules({ '/t/': { bytes: 1 } });
    return new Promise((resolve) => cluster.scheduler.world.after(1_000, () => resolve('done')));
  });
  await cluster.advance(5_000);
  stop.abort();
  await cluster.advance(1_000);
  assert.deepEqual([working.state, (await run(client.kv.get('/t/jobs/claim/a'))).count], ['ok', 0]);
});

test('a worker waits for the lease of its session', async (t) => {
  const { cluster, client, run, tasks, onFull, work, stateOf } = await stage(t, {});
  const grant = t.mock.method(client.lease, 'grant', () => Promise.reject(errorOf('NoSpace')));
  await run(tasks.schedule('a', ''));
  work(() => 'done');
  await cluster.advance(5_000);
  grant.mock.restore();
  await cluster.advance(1_000);
  assert.deepEqual([await stateOf('a'), onFull.mock.callCount()], ['Finished', 1]);
});

test('workers and queues do with few operations in a transaction', async (t) => {
  const { cluster, client, run, served, tasks, work } = await stage(t, {}, { settings: { txn_ops_max: 4 } });
  const queue = createPriorityQueue(client, '/q');
  assert.equal(await served(10, (n) => queue.enqueue(String(n), 1)), 10);
  const items = await run(Promise.all(numbers(10).map(async () => Number(toText(await queue.dequeue())))));
  assert.deepEqual(items.sort(), numbers(10));
  await served(20, (n) => tasks.schedule(String(n), n));
  const ran = t.mock.fn();
  work(ran, 8);
  work(ran, 8);
  await cluster.advance(1_000);
  assert.equal(ran.mock.callCount(), 20);
});

test('tasks that are scheduled at once keep their order under a rate limit', async (t) => {
  const { run, served, tasks } = await stage(t, { '/t/': { 'writes-per-second': 10 } });
  assert.equal(await served(80, (n) => tasks.schedule(String(n), n)), 80);
  assert.deepEqual(
    (await run(tasks.list())).map(({ work }) => work),
    numbers(80),
  );
});

test('a producer needs no permission for claims', async (t) => {
  const { client, open, run } = await start(t, {});
  const { auth } = client;
  for (const name of ['root', 'producer']) {
    await run(auth.userAdd(name, 'secret'));
    await run(auth.roleAdd(name));
    await run(auth.userGrantRole(name, name));
  }
  await run(auth.roleGrantPermission('producer', 'jobs/task/', 'readwrite', { prefix: true }));
  await run(auth.enable());
  const tasks = createTaskScheduler(await open('producer'), 'jobs');
  await run(Promise.all(['a', 'b'].map((name) => tasks.schedule(name, '', { removeAfterMs: 60_000 }))));
  await assert.rejects(run(tasks.schedule('a', '')), /already exists/);
});
