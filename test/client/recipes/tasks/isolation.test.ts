/** A task that crashes its worker or hangs fails alone. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { pause } from '../../../../client/connection/wait.js';
import type { Task, TaskHold } from '../../../../client/index.js';
import { never, stage } from './stage.js';
import { clockOf } from '../../../../client/hidden.js';

/** An upper-case task crashes its worker, and `h` hangs. */
for (const { names, attemptsMax = 3, workers = 1, crash_ms = 200, work_ms = 1_000 } of [
  { names: 'abcDef' },
  { names: 'abCdefgIjklMnopQrs' },
  { names: 'abCdefgIjklMnopQrs', attemptsMax: 2, workers: 3 },
  { names: 'aBcd', crash_ms: 20_000, work_ms: 40_000 },
  { names: 'haBcde' },
]) {
  test(`of ${names} on ${workers} workers, only the tasks that crash after ${crash_ms} ms fail`, async (t) => {
    const { cluster, work, namesIn, scheduleAll } = await stage(t);
    await scheduleAll(names, { attemptsMax });
    let missing = workers;
    const startWorker = async (): Promise<void> => {
      const own = await cluster.client();
      let isAlive = true;
      const run = async ({ name }: Task): Promise<void> => {
        if (name === 'h') return never();
        const crashes = name < 'a';
        await pause(clockOf(own), crashes ? crash_ms : work_ms, undefined, 'background');
        if (!crashes || !isAlive) return;
        isAlive = false;
        cluster.kill(own);
        missing++;
      };
      work({ run, concurrency: 5, ttlMs: 3_000 }, own);
    };
    const good = [...names.replace(/[A-Zh]/g, '')];
    const bad = names.includes('h') ? [] : [...names.replace(/[a-z]/g, '')];
    const ended = async () => [await namesIn('Finished'), await namesIn('Failed')];
    for (let round = 0; round < 100 && (await ended()).flat().length < good.length + bad.length; round++) {
      for (; missing > 0; missing--) await startWorker();
      await cluster.advance('4s');
    }
    assert.deepEqual(await ended(), [good, bad]);
  });
}

for (const [trouble, attemptsMax] of [
  ['kill', 3],
  ['outage', 2],
] as const) {
  test(`after one ${trouble}, tasks with ${attemptsMax} attempts soon run again, in their order`, async (t) => {
    const { cluster, work, scheduleAll } = await stage(t);
    const names = Array.from({ length: 30 }, (_, n) => String(n));
    let started: string[] = [];
    const run = ({ name }: Task, { signal }: TaskHold) => (started.push(name), once(signal, 'abort').then(() => null));
    const first = await cluster.client();
    await scheduleAll(names.slice(0, 25), { attemptsMax });
    work({ run, concurrency: 30, ttlMs: 3_000 }, first);
    await cluster.advance('1s');
    cluster[trouble === 'kill' ? 'kill' : 'cutOff'](first);
    await cluster.advance('6s');
    await scheduleAll(names.slice(25));
    started = [];
    if (trouble === 'kill') work({ run, concurrency: 30 });
    else cluster.heal();
    await cluster.until(() => started.length > 0);
    await cluster.advance('5s');
    assert.deepEqual(started, names);
  });
}

test('after one kill, long tasks on their last attempt all run again within five minutes', async (t) => {
  const { cluster, work, scheduleAll } = await stage(t);
  const names = Array.from({ length: 20 }, (_, n) => String(n));
  const started: string[] = [];
  const first = await cluster.client();
  await scheduleAll(names, { attemptsMax: 2 });
  work({ run: never, concurrency: 20, ttlMs: 3_000 }, first);
  await cluster.advance('1s');
  cluster.kill(first);
  await cluster.advance('6s');
  work({ run: ({ name }: Task) => (started.push(name), never()), concurrency: 20 });
  await cluster.advance('5m');
  assert.deepEqual(started, names);
});

test('a task that crashes its worker at once costs the others only one attempt', async (t) => {
  const { cluster, tasks, work, scheduleAll } = await stage(t);
  await scheduleAll('aBcd');
  for (let life = 0; life < 4; life++) {
    const own = await cluster.client();
    const run = async ({ name }: Task): Promise<void> => {
      await pause(clockOf(own), name === 'B' ? 100 : 500, undefined, 'background');
      if (name === 'B') cluster.kill(own);
    };
    work({ run, concurrency: 4, ttlMs: 3_000 }, own);
    await cluster.advance('10s');
  }
  const ends = (await tasks.list()).map(({ state, attempt }) => `${state} ${attempt}`);
  assert.deepEqual(ends, ['Finished 2', 'Failed 3', 'Finished 2', 'Finished 2']);
});

test('after an outage, a hanging task keeps one place, and the other tasks start again together', async (t) => {
  const { cluster, client, work, scheduleAll } = await stage(t);
  await scheduleAll('hab');
  const starts: [name: string, at_ms: number][] = [];
  const run = ({ name }: Task, { signal }: TaskHold) => {
    starts.push([name, cluster.now]);
    return name === 'h' ? never() : once(signal, 'abort');
  };
  work({ run, concurrency: 4, ttlMs: 3_000 });
  await cluster.advance('1s');
  cluster.cutOff(client);
  await cluster.advance('10s');
  cluster.heal();
  await cluster.until(() => starts.length > 3, { within: '20s' });
  await cluster.advance('1s');
  assert.equal(starts.length, 5);
  await scheduleAll('cd');
  await cluster.advance('20s');
  assert.equal(starts.map(([name]) => name).join(''), 'hababc');
});

test('an attempt fails at its time limit, whatever it does then, and frees its place', async (t) => {
  const { cluster, tasks, reports, work, namesIn, scheduleAll } = await stage(t);
  await tasks.schedule('hangs', null, { attemptsMax: 2, retryDelayMs: 0 });
  await tasks.schedule('returns', null, { attemptsMax: 1, attemptTimeoutMs: 500 });
  await scheduleAll(['quick']);
  const run = ({ name }: Task, { signal }: TaskHold) =>
    name === 'hangs' ? never() : name === 'quick' || once(signal, 'abort');
  const stop = new AbortController();
  const working = work({ run, attemptTimeoutMs: 2_000, signal: stop.signal });
  await cluster.advance('7s');
  stop.abort();
  await cluster.advance('1s');
  assert.deepEqual([await namesIn('Failed'), await namesIn('Finished')], [['hangs', 'returns'], ['quick']]);
  assert.match((await tasks.task('hangs'))?.failures[1]?.error ?? '', /did not end within 2000 ms/);
  assert.match(reports.join('\n'), /^(hangs: .*2000 ms\nhangs: .*goes on without it\n){2}returns: .* 500 ms$/);
  assert.equal(working.state, 'ok');
  await assert.rejects(tasks.schedule('c', null, { attemptTimeoutMs: 0 }), /attemptTimeoutMs is 0; it must be/);
  await assert.rejects(
    tasks.work({ name: 'w', run, attemptTimeoutMs: NaN }),
    /attemptTimeoutMs of work is NaN; it must be/,
  );
});
