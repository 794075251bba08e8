/** The model tests of the store, with slices and pages so small that every loop crosses them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandDeclarations } from '../../common/operations/registry.js';
import { runReplica } from '../store/replica/replica-run.js';
import { runRebuilds } from '../store/restore/rebuild-run.js';
import { setLimits, setSmallSlices } from '../support/limits.js';
import { runStore, TIGHT } from './store-run.js';

for (const seed of [101, 102, 103, 104, 105, 106]) {
  test(`the store and the model agree over a run with crashes, seed ${seed}`, (t) => {
    setSmallSlices(t);
    if (seed % 2 === 0) setLimits(t, TIGHT);
    return runStore(seed, 200);
  });
}

test("a replica's store has what a member has", (t) => {
  setSmallSlices(t);
  return runReplica(101, 80);
});

test('[safety] a backup, the archive and a snapshot rebuild every table', async (t) => {
  setSmallSlices(t);
  const types = await runRebuilds(t, 101);
  // So a new table gets rows too. Add its command to `anyCommand`, or take a seed that draws them all.
  assert.deepEqual(types, new Set(commandDeclarations.map(({ type }) => type)));
});
