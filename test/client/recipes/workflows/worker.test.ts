/** A workflow's worker: its options, how it ends, and what it makes of a promise's outcome. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { assign, createMachine, fromPromise, setup } from 'xstate';
import { createWorkflow, type WorkflowWorkerOptions } from '../../../../client/index.js';
import { plainError } from '../../../../client/recipes/tasks/failures.js';
import type { Instance } from '../../../../client/recipes/workflows/records.js';
import { start } from '../../../actors/requests/limits/limited-cluster.js';
import { follow } from '../../client-of.js';
import { never } from '../tasks/stage.js';

type Job = (id: string, key: string, signal: AbortSignal) => Promise<unknown>;

/** An instance's input is its id. */
const machineOf = (job: Job) =>
  setup({
    types: { context: {} as { id: string; got?: unknown }, input: '' as string },
    actors: { job: fromPromise<unknown, string>(({ input, self, signal }) => job(input, self.id, signal)) },
  }).createMachine({
    context: ({ input }) => ({ id: input }),
    initial: 'busy',
    states: {
      busy: {
        invoke: {
          id: 'job',
          src: 'job',
          input: ({ context }) => context.id,
          onDone: 'resolved',
          onError: { target: 'rejected', actions: assign({ got: ({ event }) => event.error }) },
        },
        after: { 10_000: 'late' },
        on: { leave: 'left' },
      },
      resolved: {},
      rejected: {},
      late: {},
      left: {},
    },
  });

async function stage(t: TestContext, ids: Iterable<string>, job: Job) {
  const started = await start(t, {});
  const { client, run } = started;
  const flow = createWorkflow(client, '/t/w', machineOf(job));
  for (const id of ids) await run(flow.start(id, id));
  const reports: string[] = [];
  const onError = (error: unknown, id?: string) => reports.push(`${id}: ${(error as Error).message}`);
  const stop = new AbortController();
  const work = (options?: WorkflowWorkerOptions, own: Pick<typeof flow, 'work'> = flow) =>
    follow(own.work({ onError, signal: stop.signal, ...options }));
  const states = async () => (await run(flow.list())).map(({ value, reason }) => reason ?? value);
  const edit = async (part: string, fields: object): Promise<void> => {
    const { entries } = await run(client.text.list(`/t/w/${part}`));
    for (const { key, value } of entries)
      await run(client.kv.put(key, JSON.stringify({ ...(JSON.parse(value) as object), ...fields })));
  };
  return { ...started, flow, reports, stop, work, states, edit };
}

test('it runs as many promises as its concurrency, on leases of its TTL, and stops after them', async (t) => {
  const result = Promise.withResolvers<void>();
  const job = t.mock.fn<Job>(() => result.promise);
  const { cluster, client, run, stop, work, states, reports } = await stage(t, 'abc', job);
  const working = work({ concurrency: 2, ttlMs: 7_000 });
  await cluster.advance(100);
  const { leases } = await run(client.lease.list());
  const times = await run(Promise.all(leases.map((id) => client.lease.timeToLive(id))));
  assert.deepEqual(
    times.map(({ grantedTtlMs }) => grantedTtlMs),
    [7_000, 7_000],
  );
  stop.abort();
  await cluster.advance(100);
  assert.deepEqual([working.state, job.mock.calls.map((call) => call.arguments[2].aborted)], ['open', [false, false]]);
  result.resolve();
  await cluster.advance(100);
  assert.deepEqual([working.state, (await run(client.lease.list())).leases], ['ok', []]);

  // A result counts from when it came, however late an owner finds it.
  await cluster.advance(11_000);
  work({ signal: undefined });
  await cluster.advance(100);
  assert.deepEqual([await states(), reports], [['resolved', 'resolved', 'late'], []]);
});

test('[safety] the key of a promise names its workflow, its instance and the start of that', async (t) => {
  const job = t.mock.fn<Job>(never);
  const { cluster, client, run, work } = await stage(t, 'ab', job);
  work();
  await cluster.advance(100);
  const { entries } = await run(client.text.list('/t/w/instance/'));
  const instances = entries.map(({ value }) => JSON.parse(value) as Instance);
  assert.deepEqual(
    job.mock.calls.map((call) => call.arguments[1]).sort(),
    instances.map(({ id, startedAtMs }) => `/t/w/${id}/${startedAtMs}/job/1`),
  );
});

test('any rejection reaches onError, and an output is limited in bytes', async (t) => {
  const jobs: Record<string, () => Promise<unknown>> = {
    a: () => Promise.reject(undefined as never),
    b: () => Promise.reject('' as never),
    c: async () => undefined,
    d: async () => 'é'.repeat(512 * 1024),
  };
  const { cluster, work, states } = await stage(t, 'abcd', (id) => jobs[id]?.() ?? assert.fail());
  work();
  await cluster.advance(100);
  assert.deepEqual(await states(), ['rejected', 'rejected', 'resolved', 'job has no result: its output exceeds 1 MiB']);
});

test('of an error, the machine gets the name, the message and the plain fields', () => {
  const plain = { code: 'E', isFinal: false, status: 0 };
  const error = Object.assign(new TypeError('no'), plain, { rate: NaN, id: 1n, socket: {}, retry: () => 0 });
  assert.deepEqual([error, 'text', { message: 'no', status: 1 }, null].map(plainError), [
    { name: 'TypeError', message: 'no', ...plain },
    'text',
    { message: 'no', status: 1 },
    { message: 'null' },
  ]);
});

test('a promise outlives nine workers, and then its instance is set aside', async (t) => {
  const { cluster, work, states, edit, reports } = await stage(t, 'ab', async () => 0);
  await edit('invoke/task/a/', { state: 'Running', attempt: 9 });
  await edit('invoke/task/b/', { state: 'Running', attempt: 10 });
  work();
  await cluster.advance(6_000);
  assert.deepEqual(await states(), ['resolved', 'job has no result: the worker is gone']);
  assert.match(reports.join('\n'), /^b: .*no attempt is left\nb: .*is set aside[^\n]*$/);
});

test('[safety] a worker whose machine lacks the actor does not make it look rejected or resolved', async (t) => {
  const { cluster, client, run, work, states, edit } = await stage(t, 'a', async () => 0);
  const [{ key } = assert.fail()] = (await run(client.text.list('/t/w/invoke/task/'))).entries;
  await edit('invoke/task/', { work: { instance: 'a', task: key.split('/task/')[1], src: 'gone' } });
  work();
  await cluster.advance(100);
  assert.match(String(await states()), /^gone has no result: .*has no such actor$/);
});

test('the task of a state that was left is dropped if it has begun and has no worker', async (t) => {
  const job = t.mock.fn<Job>(never);
  const { cluster, client, run, flow, work, states, edit } = await stage(t, 'a', job);
  await edit('invoke/task/', { attempt: 1, dueAtMs: 8e15 });
  await run(flow.send('a', { type: 'leave' }));
  work();
  await cluster.advance(100);
  const { count } = await run(client.text.list('/t/w/invoke/'));
  assert.deepEqual([await states(), count, job.mock.callCount()], [['left'], 0, 0]);
});

test('a full store is reported once, and the worker goes on when there is space', async (t) => {
  const result = Promise.withResolvers<void>();
  const { cluster, run, flow, setRules, work, states, reports } = await stage(t, 'ab', () => result.promise);
  work();
  await cluster.advance(100);
  await run(flow.send('a', { type: 'leave' }));
  setRules({ '/t/': { bytes: 1 } });
  result.resolve();
  await cluster.advance(3_000);
  assert.match(reports.join('\n'), /^undefined: .*space exceeded.*$/);
  setRules({});
  await cluster.advance(2_000);
  assert.deepEqual([await states(), reports.length], [['left', 'resolved'], 1]);
});

for (const denied of ['invoke/', 'partition']) {
  test(`a worker that may not use ${denied} rejects, and leaves no lease`, async (t) => {
    const { cluster, client, open, run, work } = await stage(t, '', never);
    const { auth } = client;
    for (const name of ['root', 'w']) {
      await run(auth.userAdd(name, 'secret'));
      await run(auth.roleAdd(name));
      await run(auth.userGrantRole(name, name));
    }
    for (const part of ['invoke/', 'partition', 'queue/'].filter((each) => each !== denied))
      await run(auth.roleGrantPermission('w', `/t/w/${part}`, 'readwrite', { prefix: true }));
    await run(auth.enable());
    const working = work({}, createWorkflow(await open('w'), '/t/w', createMachine({})));
    await cluster.advance(1_000);
    const { leases } = await run((await open('root')).lease.list());
    assert.deepEqual([working.error?.code, leases], ['PermissionDenied', []]);
  });
}
