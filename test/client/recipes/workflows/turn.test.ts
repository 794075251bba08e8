/** Single turns on the store's model: what they commit, whom they tell, and what a retry drops. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AnyStateMachine, assign, createMachine, fromPromise, type InspectionEvent, log } from 'xstate';
import { compare, createWorkflow, type WorkflowOptions } from '../../../../client/index.js';
import { chartOf } from '../../../../client/recipes/workflows/chart.js';
import { own } from '../../../../client/recipes/workflows/owner.js';
import { type Instance, keysOf, queuedIn, queueOf, type Work } from '../../../../client/recipes/workflows/records.js';
import { takeTurn } from '../../../../client/recipes/workflows/turn.js';
import { Scope } from '../../../../client/scope/scope.js';
import { errorOf } from '../../../../common/api/errors.js';
import { toText } from '../../../../common/base/bytes.js';
import { follow } from '../../client-of.js';
import { modelCluster, tellTime } from '../../model-client.js';

const KEYS = keysOf('w', 'a');

const noting = assign({ notes: ({ context, event }) => [...(context['notes'] as string[]), event.type] });
const failing = assign(() => assert.fail('no'));
const src = fromPromise(async () => 0);

/** The instance `a` has started. It notes each event that it has no other use for. */
async function started(config: object = {}, options: WorkflowOptions = {}) {
  const cluster = modelCluster();
  const { client } = cluster;
  tellTime(client, 0);
  const { on, ...rest } = config as { on?: object };
  const whole = { context: { notes: [] }, on: { '*': { actions: noting }, bad: { actions: failing }, ...on }, ...rest };
  const machine: AnyStateMachine = createMachine(whole as never);
  const flow = createWorkflow(client, 'w', machine, options);
  await flow.start('a', undefined);
  const reports: string[] = [];
  const stop = new AbortController();
  const ownership = {
    chart: chartOf('w', machine, options),
    scope: Scope.until(client, stop.signal),
    isOwner: () => compare.version('next owner').equals(0),
    report: (error: unknown, id: string) => reports.push(`${id}: ${(error as Error).message}`),
  };
  const turn = async (): Promise<void> => {
    for (let left = 10; await takeTurn(ownership, 'a'); left--) assert.ok(left > 0, 'the turns end');
  };
  const send = async (...types: string[]): Promise<void> => {
    for (const type of types) await flow.send('a', { type });
  };
  const beforeCommit = (act: () => unknown): void => {
    cluster.before = async (request) => {
      if (request.op !== 'kv.txn' || request.body.compare.length === 0) return;
      cluster.before = undefined;
      await act();
    };
  };
  const read = async (key: string): Promise<unknown> =>
    JSON.parse(toText((await client.kv.get(key)).kvs[0]?.value ?? assert.fail(key)) ?? '');
  const record = async () => (await read(KEYS.instance)) as Instance;
  const notes = async () => (await record()).context['notes'];
  const keys = (part: string) => cluster.keys().filter((key) => key.includes(part));
  /** As a worker does with the result of the only invocation. */
  const deliver = async (result: object): Promise<Work> => {
    const [key = ''] = keys('/task/');
    const { work } = (await read(key)) as { work: Work };
    await client.kv.delete(key);
    await client.kv.put(KEYS.inbox + work.task, JSON.stringify({ work, ...result }));
    return work;
  };
  return { cluster, client, flow, ownership, stop, reports, turn, send, beforeCommit, record, notes, keys, deliver };
}

for (const type of ['go', 'bad']) {
  for (const key of ['next owner', KEYS.instance]) {
    test(`[safety] the turn of "${type}" commits and tells nothing if "${key}" is written meanwhile`, async (t) => {
      const actions = t.mock.fn();
      const { client, ownership, send, beforeCommit, record, reports, keys } = await started({
        on: { go: { actions } },
      });
      await send(type);
      const before = await record();
      beforeCommit(() => client.kv.put(key, JSON.stringify(before)));
      assert.equal(await takeTurn(ownership, 'a'), true);
      assert.deepEqual([await record(), keys('inbox').length, actions.mock.callCount(), reports], [before, 1, 0, []]);
    });
  }
}

test('an owner that stops during a commit ends after it, and after its plain actions', async (t) => {
  const actions = t.mock.fn();
  const { cluster, ownership, stop, send, beforeCommit, reports } = await started({ on: { go: { actions } } });
  await send('go');
  const arrival = Promise.withResolvers<void>();
  beforeCommit(() => (stop.abort(), arrival.promise));
  const owning = follow(own(ownership, queueOf('w', 1)));
  await cluster.clock.pass(0);
  assert.deepEqual([stop.signal.aborted, owning.state], [true, 'open']);
  arrival.resolve();
  await cluster.clock.pass(0);
  assert.deepEqual([owning.state, actions.mock.callCount(), reports], ['failed', 1, []]);
});

test('an owner pauses between the turns that fail, and its stop is no failure', async () => {
  const { cluster, ownership, stop, send, reports } = await started();
  await send('go');
  cluster.before = (request) => assert.ok(request.op !== 'kv.txn' || reports.length > 9, 'refused');
  follow(own(ownership, queueOf('w', 1)));
  await cluster.clock.pass(1_500);
  cluster.before = () => stop.abort();
  await cluster.clock.pass(3_000);
  assert.deepEqual(reports, ['a: refused', 'a: refused']);
});

for (const refusal of ['RequestTooLarge', 'TooManyOps', 'AnswerTooLarge'] as const) {
  test(`after ${refusal}, a turn takes one step at a time`, async () => {
    const { turn, send, beforeCommit, notes, reports } = await started();
    await send('x', 'y', 'z');
    beforeCommit(() => Promise.reject(errorOf(refusal)));
    await turn();
    assert.deepEqual([await notes(), reports], [['x', 'y', 'z'], []]);
  });
}

test('a turn without a step writes only what a migration changes', async () => {
  let context = { notes: [] as string[] };
  const { client, turn } = await started({}, { migrate: ({ value }) => ({ value, context }) });
  const versionAfterTurn = async () => (await turn(), (await client.kv.get(KEYS.instance)).kvs[0]?.version);
  assert.equal(await versionAfterTurn(), 1);
  context = { notes: ['new'] };
  assert.deepEqual([await versionAfterTurn(), await versionAfterTurn()], [2, 2]);
});

test("another program's letter counts from now if its time is missing, no number or still ahead", async () => {
  const { cluster, client, turn, record, notes } = await started();
  for (const [at, atMs] of [undefined, '1', 1e15].entries()) {
    await cluster.clock.pass(100);
    await client.kv.put(`${KEYS.inbox}${at}`, JSON.stringify({ event: { type: 'x' }, atMs }));
    await turn();
    assert.deepEqual([(await record()).timeMs, await notes()], [cluster.clock.wall_ms(), Array(at + 1).fill('x')]);
  }
});

test('[safety] a letter that is no event of a program sets the instance aside, and can be skipped', async () => {
  const { client, flow, turn, send, record, notes } = await started();
  const events = [{ type: 'xstate.stop' }, { type: '*' }, { type: 1 }, 'x', null];
  for (const event of events) await assert.rejects(flow.send('a', event as never), /must be an object with a type/);
  for (const letter of ['no JSON', 'null', ...events.map((event) => JSON.stringify({ event }))]) {
    await client.kv.put(`${KEYS.inbox}z`, letter);
    await send('x');
    await turn();
    assert.ok(await flow.retry('a', { skipEvent: true }), letter);
    await turn();
    assert.equal((await record()).setAside, undefined);
  }
  assert.deepEqual(await notes(), Array(7).fill('x'));
});

/** The machine, the result of its invocation, the reason, and how many letters and tasks a retry leaves. */
const FAULTS: readonly (readonly [object, object | undefined, string, number, number])[] = [
  [{ after: { 0: { actions: failing } } }, undefined, 'a timer has failed: no', 1, 0],
  [{ invoke: { src, onDone: { actions: failing } } }, { output: 1 }, 'the result of .* has failed: no', 2, 0],
  [{ invoke: { src, onError: { actions: failing } } }, { error: '' }, 'has rejected: no', 1, 1],
  [{ invoke: { src, onError: {} } }, { problem: 'x'.repeat(999) }, 'has no result: x{299}…', 1, 1],
];

for (const [config, result, reason, letters, tasks] of FAULTS) {
  test(`[safety] after "${reason}", a retry drops no output and no event that has not failed`, async () => {
    for (const skipEvent of [false, true]) {
      const { flow, turn, send, deliver, record, keys } = await started(config);
      if (result !== undefined) await deliver(result);
      await send('x');
      await turn();
      assert.match((await record()).setAside?.reason ?? '', new RegExp(`${reason}$`));
      assert.deepEqual([keys('/timer/'), keys('/inbox/')], [[], keys('/held/')]);
      await flow.retry('a', { skipEvent });
      assert.deepEqual([keys('/held/').length, keys('/task/').length, keys('/timer/').length], [letters, tasks, 1]);
    }
  });
}

test('[safety] a retry that another has overtaken changes nothing', async () => {
  const { flow, turn, send, beforeCommit, notes } = await started();
  await send('bad', 'x');
  await turn();
  beforeCommit(async () => (await flow.retry('a', { skipEvent: true }), turn()));
  assert.deepEqual([await flow.retry('a'), await notes()], [false, ['x']]);
});

test('a retry drops the event that has failed, also before its letter is held', async () => {
  const { flow, ownership, turn, send, notes } = await started();
  await send('bad', 'x');
  await takeTurn(ownership, 'a');
  await flow.retry('a', { skipEvent: true });
  await turn();
  assert.deepEqual(await notes(), ['x']);
});

test('[safety] a record that is no instance is reported, and its letters wait until it is mended', async () => {
  const { client, flow, turn, send, record, notes, reports } = await started();
  const whole = await record();
  const damages = [{ id: 'b' }, { id: 1 }, { isDone: true }, { value: null }, { timers: {} }, { invocations: 0 }];
  for (const damage of [...damages, { timeMs: '1' }]) {
    await client.kv.put(KEYS.instance, JSON.stringify({ ...whole, ...damage }));
    await assert.rejects(flow.snapshot('a'), /not the record of the instance/);
    assert.deepEqual(await flow.list(), []);
  }
  await send('x');
  await turn();
  assert.match(reports.join('\n'), /^a: .*not the record of the instance[^\n]*$/);
  await client.kv.put(KEYS.instance, JSON.stringify(whole));
  await turn();
  assert.deepEqual(await notes(), ['x']);
});

test("an eventId counts for one instance, and a removal leaves the others' marks", async () => {
  const states = { open: { on: { end: 'over' } }, over: { type: 'final' } };
  const { flow, turn, keys } = await started({ initial: 'open', states }, { removeAfterMs: 0 });
  await flow.start('a1', undefined);
  const send = (id: string, eventId: string) => flow.send(id, { type: 'end' }, { eventId });
  assert.deepEqual([await send('a', '1'), await send('a', '11'), await send('a1', '1')], [true, true, true]);
  await turn();
  await turn();
  assert.deepEqual([await flow.snapshot('a'), keys('/accepted/')], [undefined, ['w/accepted/a1/1']]);
});

test('an instance that is done at its start is stored as finished, and stays', async () => {
  const { cluster, flow, turn } = await started({ initial: 'over', states: { over: { type: 'final' } } });
  await turn();
  assert.deepEqual([(await flow.snapshot('a'))?.status, cluster.keys()], ['done', [KEYS.finished]]);
});

test('a list has the oldest first, and only the instances in the given state and status', async () => {
  const open = { initial: 'inner', states: { inner: {} }, on: { end: 'over' } };
  const { cluster, flow, turn, send } = await started({ initial: 'open', states: { open, over: { type: 'final' } } });
  for (const id of ['c', 'b']) await cluster.clock.pass(1).then(() => flow.start(id, undefined));
  await send('end');
  await turn();
  for (const [options, ids] of [
    [{}, 'acb'],
    [{ state: 'open' }, 'cb'],
    [{ state: 'open.inner' }, 'cb'],
    [{ state: 'inner' }, ''],
    [{ status: 'done' }, 'a'],
    [{ status: 'done', state: 'open' }, ''],
  ] as const) {
    assert.equal((await flow.list(options)).map(({ id }) => id).join(''), ids, JSON.stringify(options));
  }
  const snapshot = await flow.snapshot('b');
  assert.deepEqual(
    ['open', 'open.inner', 'over'].map((state) => snapshot?.matches(state as never)),
    [true, true, false],
  );
});

test('a call takes its input as it is at that moment, and obeys its signal', async () => {
  const { flow, turn, notes } = await started({
    context: ({ input }: { input?: object }) => ({ notes: [], ...input }),
  });
  const given = { type: 'given' };
  const calls = Promise.all([flow.start('b', given), flow.send('a', given)]);
  given.type = 'changed';
  await calls;
  await turn();
  assert.deepEqual([(await flow.snapshot('b'))?.context, await notes()], [{ notes: [], type: 'given' }, ['given']]);
  const call = { signal: AbortSignal.abort() };
  const refused = [flow.start('c', given, call), flow.send('a', given, call), flow.snapshot('a', call)];
  const all = [...refused, flow.retry('a', call), flow.list(call)];
  await Promise.all(all.map((each) => assert.rejects(each, { code: 'Canceled' })));
});

test('plain actions run in their order, and one that fails is reported and holds up no other', async (t) => {
  const printed = t.mock.method(console, 'log', () => undefined);
  const seen: InspectionEvent[] = [];
  const actions = [
    log('bare'),
    () => assert.fail('thrown'),
    ({ self }: { self: Record<string, () => void> }) => self['send']?.(),
    () => Promise.reject(new Error('rejected')),
    log('value', '%d'),
  ];
  const { cluster, turn, send, reports } = await started(
    { on: { go: { actions } } },
    { inspect: (e) => void seen.push(e) },
  );
  await send('go', 'x');
  await turn();
  await cluster.clock.pass(0);
  assert.deepEqual(
    printed.mock.calls.map((call) => call.arguments),
    [['bare'], ['%s', '%d', 'value']],
  );
  assert.match(reports.join('\n'), /^a: thrown\na: .*an action uses self.*\na: rejected$/);
  assert.deepEqual(
    seen.map((each) => `${each.type} ${'event' in each ? each.event.type : ''}`),
    ['xstate.init', 'go', 'x'].flatMap((type) => [
      '@xstate.actor ',
      `@xstate.event ${type}`,
      `@xstate.snapshot ${type}`,
    ]),
  );
});

test('a named action gets its parameters and the context of its moment', async () => {
  const { client } = await started();
  const got: unknown[] = [];
  const entry = [{ type: 'tell', params: 'first' }, assign({ n: 1 }), { type: 'tell', params: 'second' }];
  const tell = ({ context }: { context: unknown }, params: unknown) => got.push(params, context);
  const machine: AnyStateMachine = createMachine({ context: { n: 0 }, entry } as never, { actions: { tell } } as never);
  await createWorkflow(client, 'other', machine).start('a', undefined);
  assert.deepEqual(got, ['first', { n: 0 }, 'second', { n: 1 }]);
});

test('a key of a queue names its instance, whose partition is the sum of its bytes', () => {
  for (const [id, partition] of Object.entries({ a: 1, é: 12, '/': 15, '%2F': 13, '%41%': 15, timer: 1 })) {
    const { inbox, timer } = keysOf('x/y', id);
    assert.ok(inbox.startsWith(queueOf('x/y', partition)), inbox);
    assert.deepEqual([queuedIn('x/y', `${inbox}1/2`), queuedIn('x/y', timer(5))], [{ id }, { id, due_ms: 5 }]);
  }
  for (const path of ['2/inbox/a/1', '1/inbox/a', '1/timer/5/a', '1/other/a/1', '1/inbox/%/1'])
    assert.equal(queuedIn('w', `w/queue/${path}`), undefined, path);
});
