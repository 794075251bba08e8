/** What the calls of a scheduler write, on the store's model. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hiddenOf } from '../../../../client/hidden.js';
import { createTaskScheduler, type ScheduleOptions, type Stm, transact } from '../../../../client/index.js';
import { startOf } from '../../../../client/recipes/tasks/task-records.js';
import { ClusterClock } from '../../../../client/scope/cluster-clock.js';
import { errorOf } from '../../../../common/api/errors.js';
import { follow } from '../../client-of.js';
import { modelCluster, tellTime } from '../../model-client.js';

const DOUBT_MS = 600;

function stage() {
  const cluster = modelCluster();
  const { client, clock } = cluster;
  tellTime(client, DOUBT_MS);
  const inTransaction = async <T>(call: (stm: Stm) => Promise<T>): Promise<T> =>
    (await Promise.all([transact(client, call), clock.pass(0)]))[0].result;
  return { cluster, client, clock, inTransaction, tasks: createTaskScheduler(client, 't') };
}

test('a record has all settings, and only a task that waits has a claim, also in a transaction', async () => {
  const settings = { attemptsMax: 2, retryDelayMs: 3, removeAfterMs: 4, attemptTimeoutMs: 5 };
  const rows: [ScheduleOptions, string[]][] = [
    [{}, []],
    [{ delayMs: 0 }, []],
    [{ delayMs: 1 }, ['t/claim/a']],
    [{ at: new Date(9_000) }, ['t/claim/a']],
  ];
  for (const [when, claims] of rows) {
    for (const joins of [false, true]) {
      const { cluster, tasks, inTransaction } = stage();
      const schedule = (stm?: Stm) => tasks.schedule('a', 'input', { ...settings, ...when, stm });
      await (joins ? inTransaction(schedule) : schedule());
      assert.partialDeepStrictEqual(await tasks.task('a'), { ...settings, work: 'input' });
      assert.deepEqual(cluster.keys().toSorted(), [...claims, 't/task/a']);
      await assert.rejects(joins ? inTransaction(schedule) : schedule(), /already exists/);
    }
  }
});

test('a setting that is out of its range is refused', async () => {
  const { cluster, tasks } = stage();
  const mistakes = [{ attemptsMax: 0 }, { attemptsMax: 1.5 }, { attemptTimeoutMs: 0 }, { removeAfterMs: -1 }];
  for (const options of mistakes) await assert.rejects(tasks.schedule('a', 0, options), { code: 'InvalidArgument' });
  assert.deepEqual(cluster.keys(), []);
});

test('in a transaction, cancel says whether the task was open, and leaves any other as it is', async () => {
  const { client, tasks, inTransaction } = stage();
  const cancel = (name: string) => inTransaction((stm) => tasks.cancel(name, { stm }));
  await tasks.schedule('a', null);
  assert.deepEqual([await cancel('a'), await cancel('a'), await cancel('missing')], [true, false, false]);
  assert.partialDeepStrictEqual(await tasks.task('a'), { state: 'Failed', canceled: true, endedAtMs: 1_000 });
  assert.equal((await client.kv.get('t/task/a')).kvs[0]?.version, 2);
  await client.kv.put('t/task/stray', '[]');
  await assert.rejects(cancel('stray'), /t\/task\/stray is not a valid task/);
});

for (const [state, isCanceled] of [
  ['Running', true],
  ['Finished', false],
] as const) {
  test(`[safety] cancel decides anew if the task becomes ${state} before its write`, async () => {
    const { cluster, client, tasks } = stage();
    await tasks.schedule('a', null);
    const changed = JSON.stringify({ ...(await tasks.task('a')), state, attempt: 1 });
    cluster.before = async ({ op }) => {
      if (op !== 'kv.txn') return;
      cluster.before = undefined;
      await client.kv.put('t/task/a', changed);
    };
    assert.equal(await tasks.cancel('a'), isCanceled);
    assert.partialDeepStrictEqual(await tasks.task('a'), { state: isCanceled ? 'Failed' : state, attempt: 1 });
  });
}

test("a retried task is due at once by the cluster's time, whatever it has waited for", async () => {
  const { cluster, clock, tasks } = stage();
  await tasks.schedule('a', null, { delayMs: 60_000 });
  await tasks.cancel('a');
  const other = cluster.slowClient(() => Promise.resolve());
  const ask = async () => ({ timeMs: clock.wall_ms(), doubtMs: DOUBT_MS });
  Object.assign(hiddenOf(other), { time: new ClusterClock({ ...clock, wall_ms: () => 9e9 }, ask) });
  await createTaskScheduler(other, 't').retry('a');
  const task = (await tasks.task('a')) ?? assert.fail();
  assert.deepEqual([startOf(task), task.endedAtMs], [clock.wall_ms(), undefined]);
});

test('a task is deleted although its lease cannot be looked up', async (t) => {
  const { cluster, client, tasks } = stage();
  await client.kv.put('t/task/a', '', { lease: (await client.lease.grant(60_000)).id });
  t.mock.method(client.lease, 'timeToLive', () => Promise.reject(errorOf('PermissionDenied')));
  assert.deepEqual([await tasks.delete('a'), cluster.keys()], [true, []]);
});

test('a task whose last worker has died gets the time of its end', async () => {
  const { client, clock, tasks } = stage();
  await client.kv.put('t/task/a', JSON.stringify({ name: 'a', state: 'Running', attempt: 1, attemptsMax: 1 }));
  follow(tasks.work({ name: 'w', run: () => assert.fail(), onError: () => undefined }));
  await clock.pass(0);
  assert.partialDeepStrictEqual(await tasks.task('a'), { state: 'Failed', endedAtMs: clock.wall_ms() + DOUBT_MS });
});

test("a worker that may not ask for the cluster's time rejects, and does not leave delayed tasks waiting", async () => {
  const { client, clock, tasks } = stage();
  await tasks.schedule('a', null, { delayMs: 100 });
  tellTime(client, 0, () => Promise.reject(errorOf('PermissionDenied')));
  const working = follow(tasks.work({ name: 'w', run: () => 0 }));
  await clock.pass(1_000);
  assert.equal(working.error?.code, 'PermissionDenied');
});
