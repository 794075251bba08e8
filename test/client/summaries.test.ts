/** The summaries of tasks and workflows, on the store's model. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newTask } from '../../client/recipes/tasks/task-records.js';
import { nameMeantBy, retryEach } from '../../client/summaries/recipe-calls.js';
import { summarize } from '../../client/summaries/summarize.js';
import { retry, taskSummarizer } from '../../client/summaries/task-summary.js';
import { failedCells, setAsideCells, taskNotes, workflowNotes } from '../../client/summaries/words.js';
import { workflowSummarizer } from '../../client/summaries/workflow-summary.js';
import { errorOf } from '../../common/api/errors.js';
import { modelCluster, tellTime } from './model-client.js';

const NOW_MS = 100_000;

/** The members' clocks disagree, which must make nothing overdue. */
async function stage() {
  const cluster = modelCluster();
  const { client, clock } = cluster;
  await clock.pass(NOW_MS - clock.wall_ms());
  tellTime(client, 5_000);
  const put = async (key: string, record: unknown) =>
    (await client.kv.put(key, JSON.stringify(record))).header.revision;
  const putTask = (name: string, fields: object) =>
    put(`t/task/${name}`, { ...newTask(name, 'input', { attemptsMax: 1 }), ...fields });
  const putInstance = (id: string, value: unknown, fields = {}, folder = 'instance') =>
    put(`w/${folder}/${id}`, { id, value, timers: [], invocations: [], timeMs: 0, ...fields });
  return { cluster, client, put, putTask, putInstance };
}

test('a summary of tasks has the latest failure first, and the waiting task that is longest overdue', async () => {
  const { client, put, putTask } = await stage();
  const failures = [{ error: 'first' }, { error: 'last', causes: ['why', 1] }];
  await putTask('again', {});
  const canceledAt = await putTask('canceled', { state: 'Failed', canceled: true });
  const failedAt = await putTask('again', { state: 'Failed', attempt: 2, failures, endedAtMs: 1_500, dueAtMs: 0 });
  await putTask('running', { state: 'Running', dueAtMs: 0 });
  await putTask('timeless', {});
  for (const [name, late_ms] of Object.entries({ a: 1_000, b: 1_001, 'c\n': 9_000, d: 2_000 }))
    await putTask(name, { dueAtMs: NOW_MS - late_ms });
  for (const key of ['t/task/x\n', 't/task/y', 't/tasks', 't/claim/a']) await put(key, []);
  const summary = await summarize(client, taskSummarizer('t'));
  assert.deepEqual(summary.counts, { Scheduled: 5, Starting: 0, Running: 1, Finished: 0, Failed: 2 });
  assert.deepEqual(
    summary.failed.map((row) => [...failedCells(row), row.canceled, row.revision, 'work' in row]),
    [
      ['again', '2', '1970-01-01T00:00:01Z', 'last: why', false, failedAt, false],
      ['canceled', '0', '-', 'no reason is recorded', true, canceledAt, false],
    ],
  );
  assert.deepEqual(
    summary.overdue.map(({ name }) => name),
    ['c\n', 'd', 'b'],
  );
  assert.match(
    taskNotes(summary).join('\n'),
    /^Overdue: 3 tasks, such as "c\\x0a", by 9 ?s.*\nWorkers skip 2 values .* t\/task\/x\\x0a: .* a JSON object$/,
  );
  assert.deepEqual(taskNotes(await summarize(client, taskSummarizer('none'))), []);
});

test('a summary of a workflow counts running and finished instances by their whole state', async () => {
  const { client, put, putInstance } = await stage();
  await putInstance('a', 'open');
  const second = await putInstance('b', { ship: 'packed' }, { setAside: { reason: 'x'.repeat(999) } });
  const first = await putInstance('a', 'open', { setAside: { reason: 7 } });
  for (const [id, late_ms] of Object.entries({ c: 2_000, d: 2_001, e: 9_000 }))
    await putInstance(id, { ship: 'packed' }, { wakeMs: NOW_MS - late_ms });
  for (const id of 'fgh') await putInstance(id, 'over', { isDone: true }, 'finished');
  for (const id of 'ij') await putInstance(id, { both: { pay: 'due', mail: {} } });
  for (const key of ['w/finished/x\n', 'w/held/a/1', 'w/invoke/task/a']) await put(key, {});
  const summary = await summarize(client, workflowSummarizer('w'));
  assert.deepEqual(summary.counts, [
    ['ship.packed', 4],
    ['over', 3],
    ['both.pay.due,both.mail', 2],
    ['open', 1],
  ]);
  assert.deepEqual(
    summary.setAside.map(({ id, reason, revision }) => [id, reason?.length, revision]),
    [
      ['a', 1, first],
      ['b', 999, second],
    ],
  );
  assert.deepEqual(summary.overdue, [
    { name: 'e', overdue_ms: 9_000 },
    { name: 'd', overdue_ms: 2_001 },
  ]);
  assert.match(workflowNotes(summary).join('\n'), /^Overdue: .* 2 instances.*\n.* 1 value .* w\/finished\/x\\x0a$/);
  assert.deepEqual(workflowNotes(await summarize(client, workflowSummarizer('none'))), []);
});

test('cells have no control characters, and a long reason is cut unless the caller shows it', () => {
  const row = { id: 'a\n', state: 'b\n', reason: `\n${'x'.repeat(999)}`, wake_ms: 0 };
  assert.match(setAsideCells(row).join(), /^a\\x0a,b\\x0a,\\x0ax{100,200}[^x]*$/);
  assert.equal(setAsideCells(row, String)[2], row.reason);
  const task = { name: 'a', state: 'Failed', attempt: 1, canceled: false, failure: { error: row.reason } } as const;
  assert.deepEqual([failedCells(task)[3], failedCells(task, String)[3]], [setAsideCells(row)[2], row.reason]);
});

test('a name loses its last slash, unless a recipe has it', async () => {
  const { cluster, client, put } = await stage();
  for (const key of ['with//task/a', 'odd//other']) await put(key, 0);
  const meant = (typed: string) => nameMeantBy(client, typed, 'task/');
  assert.deepEqual(await Promise.all(['t', 't/', 'with/', 'odd/'].map(meant)), ['t', 't', 'with/', 'odd']);
  assert.equal(await nameMeantBy(client, 'odd/'), 'odd/');
  cluster.before = () => Promise.reject(errorOf('PermissionDenied'));
  assert.equal(await meant('with/'), 'with');
  cluster.before = () => Promise.reject(errorOf('Timeout'));
  await assert.rejects(meant('with/'), errorOf('Timeout'));
});

test('each of many names is retried once, and only some at a time', async () => {
  const names = Array.from({ length: 257 }, (_, n) => String(n));
  const isFailed = (name: string): boolean => Number(name) % 3 === 1;
  const asked: string[] = [];
  let running = 0;
  const retried = await retryEach(names, async (name) => {
    asked.push(name);
    assert.ok(++running <= 128);
    await Promise.resolve();
    running--;
    return isFailed(name);
  });
  assert.deepEqual([asked, [...retried]], [names, names.filter(isFailed)]);
});

test('a task that is too large to be written again is not retried, and any other refusal rejects', async () => {
  const { cluster, client, putTask } = await stage();
  await putTask('a', { state: 'Failed' });
  cluster.before = () => Promise.reject(errorOf('RequestTooLarge'));
  assert.equal(await retry(client, 't', 'a'), false);
  cluster.before = () => Promise.reject(errorOf('PermissionDenied'));
  await assert.rejects(retry(client, 't', 'a'), { code: 'PermissionDenied' });
});
