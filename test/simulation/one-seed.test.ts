/** Short simulations of a whole cluster, with one seed each. random.test.ts runs more seeds, and for longer. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCluster } from './engine/cluster-run.js';
import { runLeader, themeNames } from './leader/leader-run.js';
import { focusNames } from './users/focus.js';

test('a cluster under faults is linearizable, and its seed gives the same history again', async () => {
  const options = { faulty_ms: 3_000, users: true };
  const first = await runCluster(1, options);
  assert.equal(first.failure, null, first.failure?.message);
  assert.deepEqual(await runCluster(1, options), first);
});

for (const focus of focusNames) {
  test(`a cluster keeps its promises in a run that focuses on ${focus}`, async () => {
    const { failure } = await runCluster(1, { focus });
    assert.equal(failure, null, failure?.message);
  });
}

for (const theme of themeNames) {
  test(`a lone leader keeps its promises in a run with ${theme}`, async () => {
    const { failure } = await runLeader(theme === 'writes' ? 16 : 1, { theme });
    assert.equal(failure, null, failure?.message);
  });
}
