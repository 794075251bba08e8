/** A node's lifecycle, with steps that the test makes succeed or fail. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { createActor, createMachine, fromPromise } from 'xstate';
import { lifecycleMachine, type Ending } from '../../machines/node-lifecycle.machine.js';

/** Starts a lifecycle whose steps succeed or fail as given, and records the steps it takes. */
function startLifecycle(steps: { recover?: Error; join?: Error | Promise<string>; close?: Error } = {}) {
  const did: string[] = [];
  const actorsEnd: { fail: (error: Error) => void } = { fail: () => undefined };
  const nodeActors = createMachine({
    id: 'rooms',
    invoke: {
      src: fromPromise(() => new Promise((_, reject) => (actorsEnd.fail = reject))),
    },
  });
  const step = <T>(name: string, result: T | Error | Promise<T>) =>
    fromPromise<T, { readonly error: unknown; readonly retired: boolean }>(async () => {
      did.push(name);
      if (result instanceof Error) throw result;
      return result;
    });
  const machine = lifecycleMachine<{ disk: string }, { cluster: string }>(nodeActors).provide({
    actors: {
      recover: fromPromise(async ({ input }) => {
        did.push(input.damage instanceof Error ? `recover from ${input.damage.message}` : 'recover');
        if (steps.recover instanceof Error) throw steps.recover;
        return { disk: 'log' };
      }),
      join: fromPromise(async ({ input }) => {
        did.push(`join ${input.recovered?.disk ?? ''}`);
        if (steps.join instanceof Error) throw steps.join;
        return { cluster: (await steps.join) ?? 'c' };
      }),
      close: step<void>('close', steps.close ?? undefined),
    },
    actions: { leave: () => void did.push('leave') },
    guards: { isRepairable: ({ context }) => String(context.failure?.error).includes('repairable') },
  });
  const actor = createActor(machine);
  const ended = new Promise<Ending>((resolve) =>
    actor.subscribe({ next: (s) => s.status === 'done' && s.output && resolve(s.output) }),
  );
  const running = () =>
    new Promise<void>((resolve) => {
      const look = actor.subscribe((s) => {
        if (!s.matches('running')) return;
        look.unsubscribe();
        resolve();
      });
    });
  return { actor, did, ended, running, actorsEnd };
}

test('a node recovers, joins and serves, and drains and closes when it is stopped', async () => {
  const { actor, did, ended, running } = startLifecycle();
  const started = running();
  actor.start();
  await started;
  assert.deepEqual(actor.getSnapshot().value, { running: 'serving' });
  actor.send({ type: 'stop' });
  assert.deepEqual(actor.getSnapshot().value, { running: 'draining' });
  actor.send({ type: 'drained' });
  assert.deepEqual(await ended, { ok: true, retired: false });
  assert.deepEqual(did, ['recover', 'join log', 'leave', 'close']);
});

test('a removed member shuts down by itself', async () => {
  const { actor, ended, running } = startLifecycle();
  const started = running();
  actor.start();
  await started;
  actor.send({ type: 'retired' });
  assert.deepEqual(await ended, { ok: true, retired: true });
});

test('after a repairable error a node closes and recovers again, unless it is stopped meanwhile', async () => {
  const { actor, did, ended, running, actorsEnd } = startLifecycle();
  actor.start();
  await running();
  const mended = running();
  actorsEnd.fail(new Error('repairable'));
  await new Promise((resolve) => setImmediate(resolve));
  await mended;
  assert.deepEqual(did, ['recover', 'join log', 'close', 'recover from repairable', 'join log']);
  const stop = actor.subscribe((snapshot) => {
    if (!snapshot.matches('closing')) return;
    stop.unsubscribe();
    actor.send({ type: 'stop' });
  });
  actorsEnd.fail(new Error('repairable, too late'));
  assert.deepEqual(await ended, { ok: true, retired: false });
  assert.equal(did.filter((what) => what.startsWith('recover')).length, 2);
});

test('a node that meets a repairable error while it stops does not start again', async () => {
  const { actor, did, running, actorsEnd } = startLifecycle();
  actor.start();
  await running();
  actor.send({ type: 'stop' });
  actorsEnd.fail(new Error('repairable'));
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(actor.getSnapshot().value, 'closed');
  assert.deepEqual(did, ['recover', 'join log', 'leave', 'close']);
});

test('a node can be stopped before its cluster is bootstrapped', async () => {
  const { actor, did, ended } = startLifecycle({ join: new Promise<string>(() => undefined) });
  actor.start();
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(actor.getSnapshot().value, 'joining');
  actor.send({ type: 'stop' });
  assert.deepEqual(await ended, { ok: true, retired: false });
  assert.deepEqual(did, ['recover', 'join log', 'close']);
});

for (const where of ['recover', 'join'] as const) {
  test(`a failure in the ${where} step closes the node and ends it with that error`, async () => {
    const { actor, did, ended } = startLifecycle({ [where]: new Error(`no ${where}`) });
    actor.start();
    const ending = await ended;
    assert.equal(ending.ok, false);
    assert.match(String(ending.ok || ending.error), new RegExp(`no ${where}`));
    assert.equal(did.at(-1), 'close');
  });
}

test('an actor that fails ends the node with its error, also when closing fails after it', async () => {
  const { actor, ended, running, actorsEnd } = startLifecycle({ close: new Error('close failed too') });
  const started = running();
  actor.start();
  await started;
  actorsEnd.fail(new Error('EIO'));
  const ending = await ended;
  assert.equal(ending.ok, false);
  assert.match(String(ending.ok || ending.error), /EIO/);
});
