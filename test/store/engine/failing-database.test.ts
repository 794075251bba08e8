/** The engine's own promises, over a database whose calls end in any order, and some of them with a disk error. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY } from '../../../common/base/bytes.js';
import { type RocksDatabase, RocksEngine } from '../../../store/engine/rocks-engine.js';
import { DiskError } from '../../../store/errors.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { manualClock, turn } from '../../client/manual-clock.js';
import { only } from '../../model/replace.js';
import { forSeeds } from '../../support/seeds.js';

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  /** Each ends one change that the database is working on. */
  const running: (() => void)[] = [];
  const state = { hasFailed: false, isClosed: false, iterations: 0 };
  const change = (): Promise<void> => {
    assert.ok(!state.hasFailed, 'nothing is written after a failed write');
    return new Promise((resolve, reject) =>
      running.push(() => {
        if (chance.happens(0.8)) return resolve();
        state.hasFailed = true;
        reject(new Error('IO error: Input/output error'));
      }),
    );
  };
  const database = only<RocksDatabase>({
    write: change,
    clear: change,
    iterate: () => {
      state.iterations++;
      return { next: async () => (chance.happens(0.5) ? [] : null), end: async () => void state.iterations-- };
    },
    flush: () => Promise.resolve(),
    close: async () => {
      assert.equal(running.length, 0, 'the database is not closed during a write');
      state.isClosed = true;
    },
  });
  const watcher = { clock: manualClock(), warn: assert.fail, abandoned: assert.fail };
  const engine = new RocksEngine(database, null, '.', watcher);
  const outcomes: Promise<void>[] = [];
  const ask = (asked: Promise<void>): void =>
    void outcomes.push(asked.catch((error: unknown) => assert.ok(error instanceof DiskError, String(error))));
  const read = async (): Promise<void> => {
    for await (const page of engine.iterate(EMPTY, EMPTY)) if (chance.happens(0.3)) return assert.deepEqual(page, []);
  };
  const finishOne = (): void => running.splice(chance.below(0, running.length), 1)[0]?.();
  const steps = [() => ask(engine.write([], false)), () => ask(engine.deleteRange(EMPTY, EMPTY)), read, finishOne];

  for (let step = 0; step < 15; step++) {
    await chance.pick(steps)();
    await turn();
  }
  const closing = engine.close();
  for (await turn(); running.length > 0; await turn()) finishOne();
  await Promise.all([closing, ...outcomes]);
  assert.deepEqual([state.isClosed, state.iterations], [true, 0]);
}

test('a failed write ends all writing, closing waits for the writes, and no iteration stays open', () =>
  forSeeds(10, runSeed));
