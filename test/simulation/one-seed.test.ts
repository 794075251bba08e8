/** Short simulations of a whole cluster, with one seed each. random.test.ts runs more seeds, and for longer. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCluster } from './engine/cluster-run.js';
import type { Report } from './engine/raft-run.js';
import { runLeader, themeNames } from './leader/leader-run.js';
import { type FocusName, focusNames } from './users/focus.js';

type Counts = Readonly<Record<string, number>>;

/** What a focus is about. These are far below the usual counts, since every change of the product changes a history. */
const enoughOf: Partial<Record<FocusName, Counts>> = {
  leases: { ambushes: 2, expired: 2 },
  stalls: { ambushes: 2, expired: 2 },
  leaders: { ambushes: 2, terms: 3 },
  compactions: { ambushes: 1, compacted: 2, pages: 10 },
  watches: { watchers: 10 },
  replica: { watchers: 1, pages: 1 },
};

/** A run in which something never happened proves nothing about it. */
function assertPassed({ failure, counts }: Report, enough: Counts): void {
  assert.equal(failure, null, failure?.message);
  for (const [what, least] of Object.entries(enough)) {
    assert.ok((counts[what] ?? 0) >= least, `${what}: ${counts[what]}, of at least ${least}`);
  }
}

test('a cluster under faults is linearizable, and its seed gives the same history again', async () => {
  const options = { faulty_ms: 3_000, users: true };
  const first = await runCluster(1, options);
  assertPassed(first, { answered: 10, responses: 50, entries: 50, ambushes: 1 });
  assert.deepEqual(await runCluster(1, options), first);
});

for (const focus of focusNames) {
  test(`a cluster keeps its promises in a run that focuses on ${focus}`, async () => {
    assertPassed(await runCluster(1, { focus }), { answered: 5, responses: 10, ...enoughOf[focus] });
  });
}

for (const theme of themeNames) {
  test(`a lone leader keeps its promises in a run with ${theme}`, async () => {
    assertPassed(await runLeader(theme === 'writes' ? 16 : 1, { theme }), { responses: 15, entries: 15 });
  });
}
