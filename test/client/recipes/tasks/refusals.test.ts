/** What becomes of a task whose record the cluster refuses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTaskScheduler, type Task } from '../../../../client/index.js';
import { insteadOfRefused } from '../../../../client/recipes/tasks/refusals.js';
import { afterAttempt, claimedBy, newTask } from '../../../../client/recipes/tasks/task-records.js';
import { errorOf, isTooLarge } from '../../../../common/api/errors.js';
import { start } from '../../../actors/requests/limits/limited-cluster.js';
import { follow } from '../../client-of.js';

const claimed = claimedBy(newTask('a', 'input', { attemptsMax: 3, scheduledAtMs: 1 }), 'w');
const records = {
  running: { ...claimed, state: 'Running' },
  'small result': afterAttempt(claimed, { result: 1 }, 2),
  'large result': afterAttempt(claimed, { result: 'x'.repeat(999) }, 2),
  failure: afterAttempt(claimed, { failure: { error: 'no', stack: 'x'.repeat(999) } }, 2),
} satisfies Record<string, Task>;

const UNSTORED = ['Scheduled its result cannot be stored', 'Scheduled its result cannot be stored, brief'];
const GIVEN_UP = ['Failed the task is too large, brief', 'Failed undefined, brief'];

for (const [record, refusal, expected] of [
  ['running', 'NoSpace', []],
  ['running', 'PermissionDenied', []],
  ['running', 'RequestTooLarge', ['Running undefined, brief', ...GIVEN_UP]],
  ['small result', 'NoSpace', []],
  ['small result', 'PermissionDenied', UNSTORED],
  ['large result', 'NoSpace', UNSTORED],
  ['large result', 'RequestTooLarge', ['Finished undefined, brief', ...UNSTORED, ...GIVEN_UP]],
  ['failure', 'NoSpace', ['Scheduled no, brief']],
  ['failure', 'RequestTooLarge', ['Scheduled no, brief', ...GIVEN_UP]],
] as const) {
  test(`${record}, refused again and again with ${refusal}`, () => {
    const next = (task: Task) => insteadOfRefused(claimed, task, errorOf(refusal), 2);
    const tried: string[] = [];
    for (let task = next(records[record]); task !== undefined; task = next(task)) {
      assert.equal(task.work, 'input');
      const error = task.failures.at(-1)?.error.split(':')[0];
      tried.push(`${task.state} ${error}${task.scheduledAtMs === undefined ? ', brief' : ''}`);
    }
    assert.deepEqual(tried, expected);
  });
}

for (const concurrency of [1, 8]) {
  test(`with ${concurrency} places, each task up to the largest input finishes or fails visibly`, async (t) => {
    const { cluster, client, run } = await start(t, {}, { settings: { request_bytes_max: 1_000 } });
    const tasks = createTaskScheduler<string>(client, 't');
    const inputs = new Map<string, string>();
    for (let length = 500; ; length += 3) {
      const [name, input] = [String(length), 'x'.repeat(length)];
      const refusal = await run(tasks.schedule(name, input, { retryDelayMs: 0 })).catch((error: unknown) => error);
      if (isTooLarge(refusal)) break;
      inputs.set(name, input);
    }
    const reported = new Set<string | undefined>();
    const onError = (_: unknown, task?: Task) => reported.add(task?.name);
    const sometimesFails = ({ name, attempt }: Task) => assert.ok(attempt > 1 || /[^05]$/.test(name));
    const working = follow(tasks.work({ name: 'worker-1', run: sometimesFails, concurrency, onError }));
    await cluster.advance(10_000);
    const all = await run(tasks.list());
    assert.deepEqual(new Set(all.map(({ state }) => state)), new Set(['Finished', 'Failed']));
    assert.deepEqual(new Map(all.map(({ name, work }) => [name, work])), inputs);
    assert.ok(all.every(({ name, state }) => state === 'Finished' || reported.has(name)));
    assert.deepEqual([working.state, (await run(client.kv.get('t/claim/', { prefix: true }))).count], ['open', 0]);
  });
}

test('a task that cannot even be marked as failed is reported and skipped', async (t) => {
  const { cluster, client, run } = await start(t, {}, { settings: { request_bytes_max: 1_000 } });
  const tasks = createTaskScheduler(client, 't');
  for (const [name, length] of [['a', 870] as const, ['x'.repeat(400), 0] as const]) {
    const record = { name, state: 'Scheduled', work: 'x'.repeat(length), attempt: 0, attemptsMax: 1 };
    await run(client.json().put(`t/task/${name}`, record));
  }
  await run(tasks.schedule('b', ''));
  const onError = t.mock.fn((error: unknown) => assert.match(String(error), /too large, so this worker skips it/));
  const working = follow(tasks.work({ name: 'w', run: () => 'done', onError }));
  await cluster.advance(10_000);
  assert.deepEqual(
    [(await run(tasks.task('b')))?.result, onError.mock.callCount(), working.state],
    ['done', 2, 'open'],
  );
});

for (const [what, expected] of [
  ['throws', ['failed', 'Running']],
  ['hangs', ['open', 'Finished']],
] as const) {
  test(`an onFull that ${what} while an outcome waits for space leaves the worker ${expected[0]}`, async (t) => {
    const { cluster, client, run, setRules } = await start(t, {});
    const tasks = createTaskScheduler(client, '/t/jobs');
    await run(tasks.schedule('a', ''));
    const fill = t.mock.fn(() => {
      setRules({ '/t/': { bytes: 1 } });
      return new Promise<void>((resolve) => cluster.scheduler.world.after(1_000, resolve));
    });
    const onFull = () => (what === 'throws' ? assert.fail() : new Promise(() => undefined));
    const working = follow(tasks.work({ name: 'w', run: fill, onFull }));
    await cluster.advance(5_000);
    setRules({});
    await cluster.advance(5_000);
    assert.deepEqual([working.state, (await run(tasks.task('a')))?.state, fill.mock.callCount()], [...expected, 1]);
  });
}

test('deleting a task that waits for space frees its place', async (t) => {
  const { cluster, client, run } = await start(t, { '/t/': { bytes: 10_000 } });
  const tasks = createTaskScheduler(client, '/t/jobs');
  await run(tasks.schedule('large', 'x'.repeat(6_000)));
  await run(tasks.schedule('small', ''));
  const onFull = t.mock.fn();
  follow(tasks.work({ name: 'w', run: () => 'done', onFull }));
  await cluster.advance(5_000);
  await run(tasks.delete('large'));
  await cluster.advance(5_000);
  assert.deepEqual([onFull.mock.callCount(), (await run(tasks.task('small')))?.result], [1, 'done']);
});
