/** Long runs of a replica's store against a member's. */
import { test } from 'node:test';
import { setSmallSlices } from '../../support/limits.js';
import { runReplica } from './replica-run.js';

for (const seed of [1, 2, 3]) {
  test(`a replica reads what a member reads, seed ${seed}`, (t) => {
    if (seed === 3) setSmallSlices(t);
    return runReplica(seed, 150);
  });
}
