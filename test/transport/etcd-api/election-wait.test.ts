/** The check for a leader: it sits out a quick election, and does not delay the news of a lost quorum. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StatusResult } from '../../../common/operations/status.js';
import { leaderCheck } from '../../../transport/etcd-api/service-context.js';
import { follow } from '../../client/client-of.js';
import { manualClock } from '../../client/manual-clock.js';

test('a check waits for a quick election, and once in a term', async () => {
  const clock = manualClock();
  const status = { leader: 0n, leader_lost: true, raft_term: 2 };
  const check = leaderCheck(() => Promise.resolve(status as StatusResult), clock);
  const during = follow(check(1_000));
  await clock.pass(50);
  status.leader = 1n;
  await clock.pass(10);
  assert.equal(during.value, true);
  status.leader = 0n;
  const lost = follow(check(1_000));
  await clock.pass(300);
  assert.deepEqual([lost.value, await check(1_000)], [false, false]);
});
