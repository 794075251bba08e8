/** The clients that wait at a member: for its next leader, for word of their open requests, or for a turn in a lane. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../common/limits.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { LeaderWaiters } from '../../../transport/client-api/leader-waiters.js';
import { ProgressNotices } from '../../../transport/client-api/progress-notices.js';
import type { RequestMessage } from '../../../transport/client-api/types.js';
import { type LaneUser, WatchLane } from '../../../transport/client-api/watch/lanes.js';
import { manualClock } from '../../client/manual-clock.js';
import { only } from '../../model/replace.js';
import { forSeeds } from '../../support/seeds.js';

test('each new leader is told once to all who wait for one, and only recent waiters count against the limit', () =>
  forSeeds(5, (seed) => {
    const chance = createChance(seed);
    const clock = manualClock();
    const waiters = new LeaderWaiters(clock);
    const told: number[] = [];
    let waiting: { readonly id: number; readonly since_ms: number }[] = [];
    let hasLeader = false;
    let lastId = 0;
    const add = (): void => {
      waiting = waiting.filter(({ since_ms }) => clock.now_ms() - since_ms < limits.leader_wait_ms);
      for (let left = chance.pick([1, 1, limits.leader_waiters_max / 2]); left > 0; left--) {
        const id = ++lastId;
        const hasSpace = waiting.length < limits.leader_waiters_max;
        assert.equal(waiters.add(only<RequestMessage>({ reply: () => told.push(id) > 0 })), hasSpace);
        if (hasSpace) waiting.push({ id, since_ms: clock.now_ms() });
      }
    };
    const noteLeader = (): void => {
      const hadLeader = hasLeader;
      hasLeader = chance.happens(0.6);
      waiters.noteLeader(hasLeader);
      const expected = hasLeader && !hadLeader ? waiting.splice(0).map(({ id }) => id) : [];
      assert.equal(told.splice(0).join(), expected.join());
    };
    const wait = (): void => clock.stall(0.4 * limits.leader_wait_ms);
    for (let step = 0; step < 60; step++) chance.pick([add, add, noteLeader, wait])();
  }));

test('each open batch is reported once in every interval, and no batch after its end', () =>
  forSeeds(10, (seed) => {
    const chance = createChance(seed);
    const clock = manualClock();
    const notices = new ProgressNotices(clock, { size: 0 });
    const open = new Set<{ reported_ms: number; readonly end_ms: number; reportProgress(isSlow: boolean): void }>();
    const add = (): void => {
      const arrived_ms = clock.now_ms();
      const batch = {
        reported_ms: arrived_ms,
        end_ms: arrived_ms + chance.pick([100, 1_000]),
        reportProgress: (isSlow: boolean): void => {
          const now_ms = clock.now_ms();
          assert.ok(open.has(batch) && now_ms < batch.end_ms, 'only an open batch is reported');
          assert.ok(batch.reported_ms === arrived_ms || now_ms - batch.reported_ms === 200, 'one timer runs');
          assert.equal(isSlow, now_ms - arrived_ms >= 200);
          batch.reported_ms = now_ms;
        },
      };
      open.add(batch);
      notices.add(batch, arrived_ms, batch.end_ms);
    };
    const answer = (): void => {
      for (const batch of open) if (chance.happens(0.5) && open.delete(batch)) notices.delete(batch);
    };
    for (let step = 0; step < 300; step++) {
      if (chance.happens(0.2)) chance.pick([add, answer])();
      clock.stall(50);
      for (const { reported_ms, end_ms } of open) assert.ok(Math.min(clock.now_ms(), end_ms) - reported_ms <= 200);
    }
  }));

test('streams get their turns in a lane in the order of their arrival, and a frozen one holds up no other', () =>
  forSeeds(10, (seed) => {
    const chance = createChance(seed);
    let space = 0;
    const lane = Object.defineProperty(new WatchLane(manualClock()), 'isOpen', { get: () => space > 0 });
    const served: LaneUser[] = [];
    const users = [1, 2, 3, 4].map((id) => {
      const sendAllowed = (): void => {
        served.push(user);
        space--;
      };
      const user = { id, isResponsive: true, sendAllowed };
      return user;
    });
    const line = new Set<LaneUser>();
    for (let step = 0; step < 200; step++) {
      const user = chance.pick(users);
      const action = chance.pick(['ask', 'ask', 'ask', 'leave', 'freeze', 'open']);
      if (action === 'freeze') user.isResponsive = !user.isResponsive;
      if (action === 'leave' && line.delete(user)) lane.leave(user);
      if (action === 'ask') {
        if (space === 0) line.add(user);
        assert.equal(lane.requestTurn(user), !line.has(user));
        space = 0;
      }
      if (action === 'open') {
        space = chance.below(1, 3);
        const expected = [...line].filter(({ isResponsive }) => isResponsive).slice(0, space);
        lane.giveTurns();
        assert.deepEqual(served.splice(0), expected);
        for (const each of expected) line.delete(each);
      }
      for (const each of users) assert.equal(lane.isWaiting(each), line.has(each));
    }
  }));
