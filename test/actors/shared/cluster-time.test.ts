/** The time by which tokens expire and tasks are due, among clocks that disagree. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterTime } from '../../../actors/shared/services/cluster-time.js';
import { memberId } from '../../../common/raft-types.js';

const DAY_MS = 86_400_000;

test('for a delay, either of two clocks that disagree may be right', () => {
  const time = new ClusterTime({ now_ms: () => 7, wall_ms: () => DAY_MS });
  time.receive(memberId(2n), 0);
  assert.deepEqual(time.middle(), [0, DAY_MS]);
  time.receive(memberId(3n), DAY_MS + 500);
  assert.deepEqual(time.middle(), [DAY_MS, DAY_MS]);
});

test('one other clock changes nothing, and two that agree count until a member is removed', () => {
  for (const wall_ms of [0, 2 * DAY_MS]) {
    const time = new ClusterTime({ now_ms: () => 7, wall_ms: () => DAY_MS });
    const seen = [2n, 3n].map((id) => {
      time.receive(memberId(id), wall_ms);
      return time.wall_ms();
    });
    time.keepOnly(new Set([memberId(2n)]));
    assert.deepEqual([...seen, time.wall_ms()], [DAY_MS, wall_ms, DAY_MS]);
  }
});
