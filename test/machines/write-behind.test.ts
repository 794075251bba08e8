/** When applied batches are flushed, and that a request for a flush is never forgotten. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { limits } from '../../common/limits.js';
import { writeBehindMachine, writer } from '../../machines/write-behind.machine.js';

/** Starts a chart whose writes finish when the test says so. */
function begin() {
  const under_way: { done(outcome: string): void; fail(error: Error): void }[] = [];
  const flushed: unknown[] = [];
  const failures: unknown[] = [];
  const actor = createActor(
    writeBehindMachine<string>().provide({
      actors: { writer: writer(() => new Promise<string>((done, fail) => under_way.push({ done, fail }))) },
      actions: { flushed: (_, done) => void flushed.push([done.batches, done.outcome]) },
    }),
  );
  actor.subscribe({ error: (error) => failures.push(error) });
  actor.start();
  const turn = () => new Promise<void>((resolve) => setImmediate(resolve));
  return {
    flushed,
    failures,
    state: () => actor.getSnapshot().value,
    apply: (unflushed_bytes = 100) => actor.send({ type: 'applied', unflushed_bytes }),
    requestFlush: () => actor.send({ type: 'flushRequested' }),
    tick: () => actor.send({ type: 'tick' }),
    writes: async () => {
      await turn();
      return under_way.length;
    },
    end: async (outcome = 'ok') => {
      await turn();
      under_way.shift()?.done(outcome);
      await turn();
    },
    fail: async (error: Error) => {
      await turn();
      under_way.shift()?.fail(error);
      await turn();
    },
  };
}

test('applied batches wait for the tick, and one write flushes them all', async () => {
  const writeBehind = begin();
  writeBehind.apply();
  writeBehind.apply();
  assert.equal(writeBehind.state(), 'collecting');
  assert.equal(await writeBehind.writes(), 0);
  writeBehind.tick();
  assert.equal(await writeBehind.writes(), 1);
  await writeBehind.end('two');
  assert.deepEqual(writeBehind.flushed, [[2, 'two']]);
  assert.equal(writeBehind.state(), 'flushed');
  writeBehind.tick();
  assert.equal(await writeBehind.writes(), 0, 'nothing is flushed where nothing waits');
});

test('a flush request, or reaching the size limit, starts a write at once', async () => {
  const reader = begin();
  reader.apply();
  reader.requestFlush();
  assert.equal(await reader.writes(), 1);
  const bulk = begin();
  bulk.apply();
  bulk.apply(limits.unflushed_bytes_before_flush);
  assert.equal(await bulk.writes(), 1);
  const bulkAtOnce = begin();
  bulkAtOnce.apply(limits.unflushed_bytes_before_flush);
  assert.equal(await bulkAtOnce.writes(), 1);
});

test('after a flush request with nothing to flush, the next batch is written at once', async () => {
  const writeBehind = begin();
  writeBehind.requestFlush();
  assert.equal(writeBehind.state(), 'awaitingBatch');
  writeBehind.apply();
  assert.equal(await writeBehind.writes(), 1);
});

test('a flush request during a write starts the next write as soon as that one ends', async () => {
  const writeBehind = begin();
  writeBehind.apply();
  writeBehind.tick();
  writeBehind.requestFlush();
  writeBehind.apply();
  await writeBehind.end('first');
  assert.equal(await writeBehind.writes(), 1, 'the second write');
  await writeBehind.end('second');
  assert.deepEqual(writeBehind.flushed, [
    [1, 'first'],
    [1, 'second'],
  ]);
  assert.equal(writeBehind.state(), 'flushed');
});

test('a flush request during a write waits for the next batch if none was applied meanwhile', async () => {
  const writeBehind = begin();
  writeBehind.apply();
  writeBehind.tick();
  writeBehind.requestFlush();
  await writeBehind.end();
  assert.equal(writeBehind.state(), 'awaitingBatch');
});

test('a batch that is applied during a write waits for a tick if no flush was requested', async () => {
  const writeBehind = begin();
  writeBehind.apply();
  writeBehind.tick();
  writeBehind.apply();
  await writeBehind.end();
  assert.equal(writeBehind.state(), 'collecting');
});

test('a write that fails ends the actor with its reason', async () => {
  const writeBehind = begin();
  const failure = new Error('no space left');
  writeBehind.apply();
  writeBehind.tick();
  await writeBehind.fail(failure);
  assert.deepEqual(writeBehind.failures, [failure]);
});
