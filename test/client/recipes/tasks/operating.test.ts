/** What a record tells of a task, and how tasks are listed, retried and canceled. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createTaskScheduler, type Task, type TaskHold, UnrecoverableError } from '../../../../client/index.js';
import { outcomeOfThrown } from '../../../../client/recipes/tasks/failures.js';
import { projectRoot } from '../../../support/directories.js';
import { never, stage } from './stage.js';

test('a failure has the text and the causes of anything that is thrown, within limits', () => {
  const failureOf = (thrown: unknown) => {
    const outcome = outcomeOfThrown(thrown);
    return 'failure' in outcome ? outcome.failure : assert.fail();
  };
  const cycle = new Error('a', { cause: new Error('b') });
  Object.assign(cycle.cause as Error, { cause: cycle });
  const unreadable = Object.defineProperty(new Error('kept'), 'cause', { get: () => assert.fail() });
  const refused = new AggregateError([new Error('v4'), 'v6']);
  for (const [thrown, error, causes] of [
    [new TypeError('fetch failed', { cause: refused }), 'fetch failed', ['AggregateError', 'Error: v4', 'v6']],
    [cycle, 'a', ['Error: b']],
    [unreadable, 'kept'],
    [{ status: 429, message: 'slow down' }, 'slow down'],
    [{ status: 429 }, '{"status":429}'],
    [Symbol('s'), 'Symbol(s)'],
    [undefined, 'undefined'],
  ] as const) {
    assert.deepEqual([failureOf(thrown).error, failureOf(thrown).causes], [error, causes]);
  }
  const long = 'x'.repeat(100_000);
  const large = failureOf(
    new AggregateError(
      Array.from({ length: 99 }, () => new Error(long)),
      long,
    ),
  );
  assert.ok(JSON.stringify(large).length < 13_000);
  assert.match(large.stack ?? '', /operating\.test/);
});

test('a record has its times, and the details of its last three failures', async (t) => {
  const { cluster, tasks, reports, work } = await stage(t);
  await tasks.schedule('a', null, { attemptsMax: 4, delayMs: 10_000, retryDelayMs: 10_000 });
  const { scheduledAtMs = NaN } = (await tasks.task('a')) ?? {};
  const seconds = async () => {
    const { dueAtMs, endedAtMs } = (await tasks.task('a')) ?? {};
    return [dueAtMs, endedAtMs].map((at_ms) => at_ms && Math.floor((at_ms - scheduledAtMs) / 10_000) * 10);
  };
  assert.deepEqual(await seconds(), [10, undefined]);
  work({ run: () => Promise.reject(new Error('no', { cause: 'why' })) });
  await cluster.advance('15s');
  assert.deepEqual(await seconds(), [20, undefined]);
  await cluster.advance('80s');
  assert.deepEqual(await seconds(), [80, 80]);
  const causes = (await tasks.task('a'))?.failures.map((failure) => failure.causes?.[0]);
  assert.deepEqual([causes, reports.length], [[undefined, 'why', 'why', 'why'], 4]);
});

test('no callback changes a record through what it was given', async (t) => {
  const { cluster, tasks, work } = await stage(t);
  const input = { to: ['anna'] };
  const scheduling = tasks.schedule('a', input, { retryDelayMs: 0 });
  input.to.pop();
  await scheduling;
  const spoil = (task?: Task): void => {
    (task?.work as typeof input).to.pop();
    Object.assign(task?.failures[0] ?? {}, { error: 1n });
  };
  const run = (task: Task): unknown => {
    const result = [...(task.work as typeof input).to];
    spoil(task);
    return task.attempt === 3 ? result : Promise.reject(new Error('no'));
  };
  work({ run, onError: (error, task) => [spoil(task), Object.assign(error as Error, { message: '' })] });
  await cluster.advance('1s');
  const { work: stored, result, failures } = (await tasks.task('a')) ?? assert.fail();
  assert.deepEqual([stored, result, failures.map(({ error }) => error)], [{ to: ['anna'] }, ['anna'], ['no', 'no']]);
});

test('an onError that hangs costs nothing, and one that rejects ends the worker', async (t) => {
  const { cluster, work, namesIn, scheduleAll } = await stage(t);
  await scheduleAll('ab', { attemptsMax: 1 });
  const onError = (error: unknown, task?: Task) => (task?.name === 'a' ? never() : Promise.reject(error as Error));
  const working = work({ run: ({ name }) => assert.fail(name), onError });
  await cluster.advance('1s');
  assert.deepEqual([await namesIn('Failed'), working.error?.message], [['a', 'b'], 'b']);
});

test('a retried task keeps its input and failures, and is no longer removed', async (t) => {
  const { cluster, tasks, work, namesIn } = await stage(t);
  await tasks.schedule('final', 1, { attemptsMax: 3 });
  await tasks.schedule('exhausted', 2, { attemptsMax: 1, removeAfterMs: 5_000 });
  const stop = new AbortController();
  work({ run: () => Promise.reject(new UnrecoverableError('no')), signal: stop.signal });
  await cluster.advance('1s');
  stop.abort();
  assert.deepEqual(await namesIn('Failed'), ['final', 'exhausted']);
  const retried = await Promise.all(['final', 'final', 'exhausted', 'missing'].map((name) => tasks.retry(name)));
  assert.deepEqual(retried, [true, false, true, false]);
  await cluster.advance('10s');
  work({ run: ({ work }) => work });
  await cluster.advance('1s');
  const rows = (await tasks.list()).map((task) => [task.result, task.attempt, task.attemptsMax, task.failures.length]);
  assert.deepEqual(rows, [
    [1, 2, 3, 1],
    [2, 2, 2, 1],
  ]);
  assert.deepEqual([await tasks.retry('final'), await tasks.cancel('final')], [false, false]);
  await assert.rejects(tasks.list({ state: 'failed' as never }), /is "failed"; .* did you mean Failed/);
  await assert.rejects(tasks.list('Failed' as never), /it takes an object with state/);
  await assert.rejects(tasks.list({ signal: AbortSignal.abort() }), { code: 'Canceled' });
});

test('cancel aborts an attempt, also while its worker stops, and delete does not', async (t) => {
  const { cluster, client, tasks, reports, work, scheduleAll } = await stage(t);
  await scheduleAll(['canceled', 'deleted', 'hangs']);
  await scheduleAll(['delayed'], { delayMs: 60_000 });
  const signals: AbortSignal[] = [];
  const run = async ({ name }: Task, { signal }: TaskHold) => {
    signals.push(signal);
    await (name === 'hangs' ? never() : once(signal, 'abort'));
    signal.throwIfAborted();
  };
  const stop = new AbortController();
  work({ run, concurrency: 3, signal: stop.signal });
  await cluster.advance('1s');
  stop.abort();
  await tasks.delete('deleted');
  for (const name of ['canceled', 'hangs', 'delayed']) assert.equal(await tasks.cancel(name), true);
  await cluster.advance('2s');
  const reasons = signals.map(({ reason }) => (reason as { code?: string } | undefined)?.code);
  assert.deepEqual(reasons, ['Canceled', undefined, 'Canceled']);
  assert.match(reports.join('\n'), /^hangs: .*goes on without it$/);
  for (const task of await tasks.list()) assert.deepEqual([task.state, task.canceled], ['Failed', true]);
  assert.equal((await client.kv.get('t/claim/', { prefix: true })).count, 0);
});

test('a task that is canceled at any moment never runs on, and runs again after a retry', async (t) => {
  const { cluster, tasks, work } = await stage(t);
  const running = new Set<AbortSignal>();
  const run = async (_: Task, { signal }: TaskHold): Promise<void> => {
    running.add(signal);
    await once(signal, 'abort');
    running.delete(signal);
  };
  work({ run, concurrency: 2 });
  for (let delay_ms = 0; delay_ms < 12; delay_ms++) {
    const name = String(delay_ms);
    await tasks.schedule(name, null);
    await cluster.advance(delay_ms);
    assert.deepEqual([await tasks.cancel(name), await tasks.retry(name)], [true, true]);
    await cluster.advance('1s');
    assert.deepEqual([running.size, (await tasks.task(name))?.canceled], [1, undefined]);
    await tasks.cancel(name);
    await cluster.advance('1s');
    assert.equal(running.size, 0);
  }
});

test('a name is a string or a number, as in every recipe', async (t) => {
  const { cluster, tasks, work, namesIn, scheduleAll } = await stage(t);
  await scheduleAll(['', 'a/b', '\uFEFF😀', 17, 18n] as string[]);
  for (const name of [undefined, null, true, NaN, {}, ['a'], new Date(), new Uint8Array(1), '\uD800'])
    await assert.rejects(tasks.schedule(name as string, null), { code: 'InvalidArgument' });
  work({ run: () => undefined });
  await cluster.advance('1s');
  assert.deepEqual(await namesIn('Finished'), ['', 'a/b', '\uFEFF😀', '17', '18']);
});

test('the records of released versions run, and a value that is none is reported', async (t) => {
  const { cluster, client, tasks, reports, work, namesIn } = await stage(t);
  for (const line of readFileSync(join(projectRoot, 'test/formats/tasks.jsonl'), 'utf8').trim().split('\n'))
    await client.kv.put(`t/task/${(JSON.parse(line) as Task).name}`, line);
  await client.kv.put('t/task/stray', '[]');
  assert.deepEqual(await namesIn('Failed'), ['failed', 'threw', 'canceled', 'too-large']);
  for (const name of await namesIn('Failed')) await tasks.retry(name);
  work({ run: ({ work }) => work });
  await cluster.advance('1s');
  const results = (await tasks.list()).map(({ result }) => result);
  assert.deepEqual(results, [1, 2, 3, 4, 5, 6, 7]);
  assert.match(reports.join('\n'), /^undefined: .*"t\/task\/stray".*must be a JSON object$/);
});

test('a worker needs no permission beside its records and claims, however many there are', async (t) => {
  const { cluster, client, work, namesIn, scheduleAll } = await stage(t);
  const { auth } = client;
  const names = Array.from({ length: 40 }, (_, n) => String(n));
  await scheduleAll(names, { delayMs: 60_000 });
  await scheduleAll(['now']);
  await createTaskScheduler(client, 't/nested').schedule('a', null);
  await auth.roleAdd('w');
  for (const keys of ['t/task/', 't/claim/']) await auth.roleGrantPermission('w', keys, 'readwrite', { prefix: true });
  for (const name of ['root', 'w']) {
    await auth.userAdd(name, 'secret');
    await auth.userGrantRole(name, name);
  }
  await auth.enable();
  const ran: string[] = [];
  work({ run: ({ name }) => ran.push(name) }, await cluster.client({ username: 'w', userPassword: 'secret' }));
  await cluster.advance('1s');
  assert.deepEqual(ran, ['now']);
  await cluster.advance('1m');
  await (await cluster.client({ username: 'root', userPassword: 'secret' })).auth.disable();
  assert.deepEqual(await namesIn('Finished'), [...names, 'now']);
});

test('a task finishes if it returns the Promise.all of calls that return nothing', async (t) => {
  const { cluster, tasks, work } = await stage(t);
  await tasks.schedule('a', null);
  work({ run: async () => ({ sent: await Promise.all([Promise.resolve(), Promise.resolve(0)]) }) });
  await cluster.advance('1s');
  assert.deepEqual((await tasks.task('a'))?.result, { sent: [null, 0] });
});

test("a task's result may be a list that the client has returned, whose ids become strings", async (t) => {
  const { cluster, tasks, work } = await stage(t);
  const client = await cluster.client();
  const { id } = await client.lease.grant(60_000);
  const { leases } = await client.lease.list();
  await tasks.schedule('a', null);
  work({ run: () => leases });
  await cluster.advance('1s');
  assert.deepEqual((await tasks.task('a'))?.result, [String(id)]);
});
