/** Membership changes at random, under the faults and checks of the cluster simulation. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCluster } from '../engine/cluster-run.js';

test('members come and go under faults: the history is linearizable, and the membership converges', async () => {
  const missing = new Map(Object.entries({ promoted: 8, replaced: 2, removed: 5, installed: 2, answered: 100 }));
  for (let seed = 1; [...missing.values()].some((count) => count > 0); seed++) {
    assert.ok(seed <= 10, `too little happened: ${[...missing].join(' ')}`);
    const { failure, counts } = await runCluster(seed, {
      membership: true,
      pace: 'calm',
      faulty_ms: 6_000,
      sessions: 0,
      users: false,
    });
    assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
    for (const [what, count] of missing) missing.set(what, count - (counts[what] ?? 0));
  }
});
