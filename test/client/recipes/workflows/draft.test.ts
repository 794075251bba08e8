/** What becomes of timers, invocations and history in a draft, above all when the machine has changed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AnyStateMachine, assign, createMachine, enqueueActions, fromPromise, raise } from 'xstate';
import type { WorkflowOptions } from '../../../../client/index.js';
import { chartOf } from '../../../../client/recipes/workflows/chart.js';
import { Draft } from '../../../../client/recipes/workflows/draft.js';

const START_MS = 1_000;
const FIT_MS = 1_500;

const implementations = {
  actors: { charge: fromPromise(async () => 0), mail: fromPromise(async () => 0) },
  delays: { fixed: 70, computed: ({ context }: { context: { wait: number } }) => context.wait },
};

const machineOf = (config: object): AnyStateMachine =>
  createMachine({ id: 'm', context: { wait: 30 }, ...config } as never, implementations as never);

const started = (config: object): Draft => Draft.start(chartOf('w', machineOf(config), {}), 'i', undefined, START_MS);

function fitted({ instance }: Draft, config: object, options: WorkflowOptions = {}): Draft {
  const draft = new Draft(chartOf('w', machineOf(config), options), instance);
  draft.fit(FIT_MS);
  return draft;
}

const after = (...delays: (number | string)[]) => ({ after: Object.fromEntries(delays.map((delay) => [delay, {}])) });

/** Fires all timers, and returns their times. */
function firings(draft: Draft): number[] {
  const times: number[] = [];
  for (let due_ms = draft.instance.wakeMs; due_ms !== undefined; due_ms = draft.instance.wakeMs) {
    assert.deepEqual([draft.fireBy(due_ms - 1), draft.fireBy(due_ms)], [false, true]);
    assert.ok(times.push(due_ms) < 10);
  }
  return times;
}

const raising = (delay: number) => ({ entry: raise({ type: 'ring' }, { delay: () => delay }) });

test('a delay is rounded up, and lies between now and the last date', () => {
  const delays = [0.25, 0, -5, NaN, Infinity];
  assert.deepEqual(
    delays.flatMap((delay) => firings(started(raising(delay)))),
    [START_MS + 1, START_MS, START_MS, START_MS, 8.64e15],
  );
});

/** The old version, the new one, and when the timers fire. A timer of 10 ms has fired before the change. */
const TIMERS: Readonly<Record<string, readonly [object, object, readonly number[]]>> = {
  'that stays keeps its time': [after(900), after(900), [START_MS + 900]],
  'with a new number counts from when the old one began': [after(900), after(200), [START_MS + 200]],
  'with a new name does too': [after(900), after('fixed'), [START_MS + 70]],
  'that is added counts from now': [after(900), after(900, 'computed'), [FIT_MS + 30, START_MS + 900]],
  'that is removed never fires': [after(900, 950), after(950), [START_MS + 950]],
  'that has fired does not fire again': [after(10), after(10), []],
  'that has fired does not fire under a new number': [after(10), after(900), []],
  'that has fired leaves the next to fire under a new number': [after(10, 900), after(20, 200), [START_MS + 200]],
  'of a raise is left alone': [raising(900), after(200), [FIT_MS + 200, START_MS + 900]],
};

for (const [what, [old, next, expected]] of Object.entries(TIMERS)) {
  test(`in a new version, a timer ${what}`, () => {
    const draft = started(old);
    draft.fireBy(START_MS + 10);
    assert.deepEqual(firings(fitted(draft, next)), expected);
  });
}

test('in a new version, an invocation that has ended does not begin again, and an added one gets its input', () => {
  const draft = started({ invoke: { src: 'charge' } });
  draft.receive({ work: draft.begun[0] ?? assert.fail(), output: 0 }, START_MS);
  const input = ({ context }: { context: unknown }) => context;
  const { begun, instance } = fitted(draft, { invoke: [{ src: 'mail', input }, { src: 'charge' }] });
  assert.deepEqual(
    begun.map(({ src, input }) => [src, input]),
    [['mail', { wait: 30 }]],
  );
  assert.deepEqual(
    instance.invocations.map(({ task }) => task),
    [begun[0]?.task, null],
  );
});

/** Each way to give three ids an actor, or to leave them out. */
const INVOKE_LISTS = ['a', 'b', 'c'].reduce<{ id: string; src: string; onDone: object }[][]>(
  (lists, id) =>
    lists.flatMap((list) => [list, ...['charge', 'mail'].map((src) => [...list, { id, src, onDone: {} }])]),
  [[]],
);

test('[safety] whichever invocations a new version has, each gets its own result, and running work is reused', () => {
  for (const old of INVOKE_LISTS) {
    for (const next of INVOKE_LISTS) {
      const what = JSON.stringify({ old, next });
      const before = started({ invoke: old });
      const draft = fitted(before, { invoke: next });
      for (const actor of ['charge', 'mail']) {
        const count = (list: readonly { src: string }[]): number => list.filter(({ src }) => src === actor).length;
        assert.equal(count(draft.begun), Math.max(0, count(next) - count(old)), what);
      }
      const works = [...before.begun, ...draft.begun];
      assert.equal(draft.instance.invocations.length, next.length, what);
      for (const { id, src } of next) {
        const task = draft.instance.invocations.find((each) => each.id === id)?.task;
        const work = works.find((each) => each.task === task && each.src === src) ?? assert.fail(what);
        const oldAt = old.findIndex((each) => each.id === id && each.src === src);
        if (oldAt >= 0) assert.equal(work, before.begun[oldAt], what);
        draft.receive({ work, output: id }, FIT_MS);
        assert.equal(draft.steps.at(-1)?.event.type, `xstate.done.actor.${id}`, what);
      }
    }
  }
});

test('[safety] a result counts once, also while its state stays active', () => {
  const draft = started({ invoke: { src: 'charge', onDone: {} } });
  const work = draft.begun[0] ?? assert.fail();
  for (const output of [1, 2]) draft.receive({ work, output }, START_MS);
  assert.deepEqual(
    draft.steps.map(({ event }) => event['output'] as unknown),
    [undefined, 1],
  );
});

test('a state that one transition enters and leaves invokes nothing, and a finished instance has no timer', () => {
  const states = { a: { invoke: { src: 'charge' }, always: 'b' }, b: { on: { end: 'c' } }, c: { type: 'final' } };
  const draft = started({ initial: 'a', states, invoke: { src: 'mail' }, ...raising(900) });
  assert.deepEqual(
    draft.begun.map(({ src }) => src),
    ['mail'],
  );
  draft.receive({ event: { type: 'end' } }, START_MS);
  assert.deepEqual([draft.instance.invocations, firings(draft)], [[], []]);
});

test('the time of an instance never goes back, so an older stamp shortens no delay', () => {
  const draft = started({ initial: 'a', states: { a: { on: { go: 'b' } }, b: after(900) } });
  draft.receive({ event: { type: 'go' } }, START_MS - 500);
  assert.deepEqual(firings(draft), [START_MS + 900]);
});

test('history of a state that is gone is forgotten', () => {
  const versionOf = (second: string) => ({
    initial: 'on',
    states: {
      on: {
        initial: 'a',
        states: { a: { on: { up: second } }, [second]: {}, last: { type: 'history' } },
        on: { off: 'off' },
      },
      off: { on: { back: 'on.last' } },
    },
  });
  const draft = started(versionOf('b'));
  for (const type of ['up', 'off']) draft.receive({ event: { type } }, START_MS);
  const values = ['b', 'c'].map((second) => {
    const next = fitted(draft, versionOf(second));
    next.receive({ event: { type: 'back' } }, FIT_MS);
    return next.instance.value;
  });
  assert.deepEqual(values, [{ on: 'b' }, { on: 'a' }]);
});

test('migrate changes the context, and must return both parts at once', () => {
  const fit = (migrate: (stored: object) => unknown) => fitted(started({}), after('computed'), { migrate } as never);
  const draft = fit((stored) => ({ ...stored, context: { wait: 5 } }));
  assert.deepEqual([draft.instance.context, firings(draft)], [{ wait: 5 }, [FIT_MS + 5]]);
  for (const result of [undefined, { value: {} }, { context: {} }, Promise.resolve({ value: {}, context: {} })]) {
    assert.throws(() => fit(() => result), /migrate must return a value and a context at once/);
  }
});

test('functions of the program that only have the names of unfit calls are accepted', () => {
  const spawn = (): number => 0;
  const respawn = spawn;
  const own = { spawn, emit: spawn };
  const entry = [() => spawn() + own.emit(), assign({ wait: () => own.spawn() + respawn() })];
  assert.deepEqual(started({ entry }).instance.context, { wait: 0 });
});

test('an unfit action that only shows when it runs is refused then', () => {
  const entryOf = (name: string, ...given: unknown[]) =>
    enqueueActions(({ enqueue }) => void Reflect.apply(enqueue[name as 'emit'], null, given));
  assert.throws(() => started({ entry: entryOf('emit', { type: 'a' }) }), /the machine uses emit/);
  assert.throws(() => started({ entry: entryOf('spawnChild', 'mail', { id: 'a' }) }), /the machine uses spawnChild/);
});

test('a raise without a delay is taken once, and sets no timer', () => {
  const draft = started({ entry: raise({ type: 'ring' }), on: { ring: { actions: assign({ wait: 0 }) } } });
  assert.deepEqual([draft.instance.context, draft.instance.timers], [{ wait: 0 }, []]);
});

test("a machine keeps a lower limit on its steps, and the program's own machine is not changed", () => {
  const limitOf = (machine: AnyStateMachine) => chartOf('w', machine, {}).machine.options.maxIterations;
  const machine = machineOf({});
  const { maxIterations } = machine.options;
  assert.deepEqual([limitOf(machine), limitOf(machineOf({ options: { maxIterations: 5 } }))], [10_000, 5]);
  assert.equal(machine.options.maxIterations, maxIterations);
});

test('an input of an invocation that is no JSON is refused', () => {
  assert.throws(() => started({ invoke: { src: 'mail', input: new Map() } }), /the input of mail cannot be stored/);
});
