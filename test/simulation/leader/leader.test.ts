/** The actors of a leader keep their promises whatever Raft does, on some seeds for each theme. */
import '../engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bySize } from '../../size.js';
import { runLeader, type Theme, themeNames } from './leader-run.js';

/** At the small size. The races of locks and leases are the narrowest. */
const seeds: Readonly<Record<Theme, number>> = { locks: 70, renewals: 25, leases: 50, writes: 30, watches: 35 };

for (const theme of themeNames) {
  test(`a lone leader keeps its promises in runs with ${theme}`, async () => {
    const last = bySize(1, 4) * seeds[theme];
    let responses = 0;
    for (let seed = 1; seed <= last; seed++) {
      const { failure, counts } = await runLeader(seed, { theme });
      assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
      responses += counts['responses'] ?? 0;
    }
    assert.ok(responses > 30 * last, `only ${responses} requests have succeeded`);
  });
}

test('a seed gives the same history again', async () => {
  assert.deepEqual(await runLeader(5), await runLeader(5));
});
