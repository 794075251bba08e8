/** Long runs of the store against the naive model, and of two stores against each other. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Entry } from '../../common/raft-types.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { emptyModel, step } from '../model/kv-model.js';
import { DIRECTORY, openStore, runStore, TIGHT } from '../model/store-run.js';
import { bySize } from '../size.js';
import { setLimits, setSmallSlices } from '../support/limits.js';
import { entryOf } from './kv-steps.js';
import { makeRandom, randomOperation } from './random-operations.js';

for (let seed = 1; seed <= bySize(4, 30); seed++) {
  test(`B-01…B-26: the store and the model agree over a run with crashes (seed ${seed})`, (t) => {
    if (seed % 2 === 0) setLimits(t, TIGHT);
    if (seed % 4 < 2) setSmallSlices(t);
    return runStore(seed, 250);
  });
}

test('two replicas that batch, crash and compact differently have one state', async () => {
  for (let seed = 100; seed < bySize(105, 115); seed++) {
    const random = makeRandom(seed);
    const log: Entry[] = [];
    let model = emptyModel;
    for (let index = 1; index <= 200; index++) {
      const operation = randomOperation(random, model.revision);
      model = step(model, operation).model;
      const request =
        random(2) === 0 ? { client: Uint8Array.of(random(3), 0), number: random(80), since: index } : null;
      log.push(entryOf(index, operation, request));
    }
    const hashes = [];
    for (const choices of [makeRandom(seed + 1), makeRandom(seed + 2)]) {
      const disk = new MemoryEngineFactory();
      let store = openStore(disk);
      await store.open(DIRECTORY);
      for (let at = 0; at < log.length;) {
        const to = Math.min(log.length, at + 1 + choices(20));
        await store.apply(log.slice(at, to));
        at = to;
        if (choices(2) === 0) await store.flush();
        if (choices(10) > 0) continue;
        disk.crash((unsynced) => choices(unsynced + 1));
        store = openStore(disk);
        at = (await store.open(DIRECTORY)).applied;
      }
      await store.flush();
      hashes.push([await store.hashState(), await store.hashKv(0)]);
      await store.close();
    }
    assert.deepEqual(hashes[0], hashes[1], `seed ${seed}`);
  }
});
