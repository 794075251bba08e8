/** Which cluster has replaced which, and the revision at which it begins. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { foundedAt, hasReplaced, restoredAt, successorOf } from '../../common/lineage.js';
import { type ClusterId, memberId } from '../../common/raft-types.js';
import { idWithTime, revisionAt, timeOfIds } from '../../common/revision-clock.js';

test('[safety] a restored cluster replaces any other, a forced one its predecessors, and a new one none', () => {
  const twiceForced = successorOf(12n as ClusterId, successorOf(11n as ClusterId, foundedAt(1), 2), 3);
  const replaced = [restoredAt(1), twiceForced, foundedAt(1)].map((lineage) =>
    ['11', '12', '13'].filter((cluster) => hasReplaced(lineage, cluster)),
  );
  assert.deepEqual(replaced, [['11', '12', '13'], ['11', '12'], []]);
});

test('[safety] the revision of the clock is the microseconds since 2026', () => {
  assert.equal(revisionAt(Date.UTC(2026, 0, 2) + 0.7), 86_400_000_000);
});

test("the members' ids keep their random part, and give the median of their clocks in any order", () => {
  const now_ms = Date.UTC(2100, 0, 1);
  const idAt = (wall_ms: number, at: number) => idWithTime(memberId(2n ** 64n - 1n - (BigInt(at) << 42n)), wall_ms);
  assert.equal(idAt(now_ms + 0.5, 1), 2n ** 64n - 2n ** 43n + BigInt(now_ms));
  for (const times of [[now_ms], [9, now_ms], [now_ms, 9, now_ms + 1e9], [now_ms + 1e9, 9, now_ms]])
    assert.equal(timeOfIds(times.map(idAt)), now_ms);
});
