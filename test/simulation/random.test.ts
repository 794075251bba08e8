/** Whole clusters in virtual time, under faults from a few fixed seeds. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ClusterRunOptions, runCluster } from './engine/cluster-run.js';
import { focusNames } from './users/focus.js';
import { bySize } from '../size.js';

/** `enough`: a run in which something never happened proves nothing about it. The small size needs half. */
async function runSeeds(seeds: number, options: ClusterRunOptions, enough: Record<string, number>): Promise<void> {
  const total: Record<string, number> = {};
  for (let seed = 1; seed <= seeds; seed++) {
    const { failure, counts } = await runCluster(seed, options);
    assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
    for (const [what, count] of Object.entries(counts)) total[what] = (total[what] ?? 0) + count;
  }
  for (const [what, count] of Object.entries(enough)) {
    const least = bySize(Math.floor(count / 2), count);
    assert.ok((total[what] ?? 0) >= least, `${what}: ${total[what]}, of at least ${least}`);
  }
}

test('clusters are linearizable under faults, their states agree, and they make progress afterwards', () => {
  const enough = { answered: 500, local: 50, compacted: 5, repeated: 5, expired: 5, boots: 35, installed: 1 };
  return runSeeds(bySize(4, 8), { faulty_ms: 6_000, users: false }, enough);
});

test('members and a replica keep their promises about leases, reads, pages and watches under ambushes', () => {
  const enough = { responses: 3_000, pages: 500, watchers: 200, compacted: 30, ambushes: 80 };
  return runSeeds(bySize(8, 16), { faulty_ms: 8_000, sessions: 0, users: true }, enough);
});

for (const focus of focusNames) {
  test(`they keep them in runs that focus on ${focus}`, () =>
    runSeeds(bySize(6, 16), { focus }, { responses: 400, ambushes: 10 }));
}
