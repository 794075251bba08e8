/** `tasks` on a cluster in memory. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { createTaskScheduler } from '../../../../client/index.js';
import { stage } from '../../../client/recipes/tasks/stage.js';
import { wordsOf } from '../../../support/words.js';
import { fakeCluster, runCtl } from '../fake-cluster.js';

const ODD_NAME = 'b\u001b[2J\n';

async function withTasks(t: TestContext, failing = ['a', ODD_NAME]) {
  const { cluster, client, tasks, work, namesIn, scheduleAll } = await stage(t);
  await scheduleAll([...failing, 'good'], { attemptsMax: 1 });
  const stop = new AbortController();
  const error = new Error('fetch\u0007 failed', { cause: new Error('refused') });
  work({ run: ({ name }) => (name === 'good' ? 0 : Promise.reject(error)), signal: stop.signal });
  await cluster.advance('1s');
  stop.abort();
  await scheduleAll(['canceled', 'waiting']);
  await tasks.cancel('canceled');
  const connect = async () => ({ ...fakeCluster(), ...client, close: async () => undefined });
  const ctl = async (line: string, expectedCode = 0): Promise<string> => {
    const { code, stdout, stderr } = await runCtl(wordsOf(`tasks ${line}`), { connect });
    assert.equal(code, expectedCode, `${line}: ${stderr}`);
    return stdout + stderr;
  };
  return { cluster, client, ctl, namesIn };
}

test('it shows the counts, and the latest failures with their causes, as plain text', async (t) => {
  const { client, ctl } = await withTasks(t);
  const lines = (await ctl('t --limit 2')).replace(/\d{4}-\S+Z/g, 'TIME').split(/ *\n/);
  assert.deepEqual(lines, [
    'Scheduled 1  Starting 0  Running 0  Finished 1  Failed 3',
    '',
    'FAILED TASK   ATTEMPTS  ENDED                 REASON',
    'canceled      0         TIME  the task was canceled',
    'b\\x1b[2J\\x0a  1         TIME  fetch\\x07 failed: Error: refused',
    '',
    '1 more; --limit 0 lists all.',
    'To retry, add --retry NAME or --retry-all.',
    '',
  ]);
  assert.equal(await ctl('t/'), await ctl('t'));
  assert.match(await ctl('other'), /no tasks below other\/task\//);
  const odd = { name: 'odd', state: 'Failed', attempt: 1, attemptsMax: 1, endedAtMs: 1e99, failures: [{ causes: 1 }] };
  await client.json().put('t/task/odd', odd);
  await client.kv.put('t/task/stray', '');
  assert.match(await ctl('t -w table'), /no reason is recorded[^]*Failed 4\n.*1 value .* t\/task\/stray: it is empty/);
  const json = JSON.parse(await ctl('t -w json')) as { counts: object; failed: { name: string; stack?: string }[] };
  assert.deepEqual(json.counts, { Scheduled: 1, Starting: 0, Running: 0, Finished: 1, Failed: 4 });
  assert.equal(json.failed[2]?.name, ODD_NAME);
  assert.match(json.failed[2]?.stack ?? '', /tasks\.test/);
});

test('it shows the tasks that no worker has started although they are due', async (t) => {
  const { cluster, client, ctl } = await withTasks(t);
  await createTaskScheduler(client, 't').schedule('later', null, { delayMs: 60_000 });
  await cluster.advance('30s');
  assert.match(await ctl('t'), /Overdue: 1 task, such as "waiting", by 30 ?s/);
  await cluster.advance('40s');
  const { overdue } = JSON.parse(await ctl('t -w json')) as { overdue: object };
  assert.deepEqual(overdue, { count: 2, name: 'waiting', overdue_ms: 70_000 });
});

test('it retries the named tasks, or all that were not canceled, and bad input changes nothing', async (t) => {
  const { ctl, namesIn } = await withTasks(t);
  for (const line of ['', 't a', 't --retry', 't --retry a --retry-all', 't --limit -1']) await ctl(line, 128);
  await ctl('t --retry a -w fields', 4);
  assert.deepEqual(await namesIn('Scheduled'), ['waiting']);
  assert.match(await ctl('t --retry a good typo', 1), /^Retried 1 task\n.*2 tasks not retried: "good", "typo"/);
  assert.deepEqual(JSON.parse(await ctl('t --retry-all -w json')), { retried: [ODD_NAME] });
  assert.deepEqual(await namesIn('Failed'), ['canceled']);
});

test('--limit cuts only the listing, and the task that failed first is retried first', async (t) => {
  const names = Array.from({ length: 23 }, (_, n) => `f${n}`);
  const { ctl, namesIn } = await withTasks(t, names);
  const json = async (flags: string) =>
    JSON.parse(await ctl(`t/ -w json ${flags}`)) as { failed: { name: string }[]; more: boolean; retried: string[] };
  const [some, all] = [await json(''), await json('--limit 0')];
  assert.deepEqual([some.failed, some.more, all.failed.length, all.more], [all.failed.slice(0, 20), true, 24, false]);
  assert.deepEqual((await json('--retry f0 f0')).retried, ['f0']);
  const rest = all.failed.map(({ name }) => name).filter((name) => names.indexOf(name) > 0);
  assert.deepEqual((await json('--retry-all')).retried, rest.reverse());
  assert.deepEqual(await namesIn('Failed'), ['canceled']);
});
