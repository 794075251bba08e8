/** The cluster's time and the alarms that count by it, beside a wrong clock and with responses that take any time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HIDDEN, partsOn } from '../../../client/hidden.js';
import { Alarm } from '../../../client/recipes/alarm.js';
import { ClusterClock } from '../../../client/scope/cluster-clock.js';
import { Scope } from '../../../client/scope/scope.js';
import type { Client } from '../../../client/types.js';
import { errorOf } from '../../../common/api/errors.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { forSeeds } from '../../support/seeds.js';
import { follow } from '../client-of.js';
import { manualClock, sleep } from '../manual-clock.js';

function stage() {
  const clock = manualClock();
  const world = { ahead_ms: 1_000_000, own_ms: 0, doubtMs: 0, asks: 0, isDown: false, travel_ms: (): number => 0 };
  const true_ms = (): number => clock.now_ms() + world.ahead_ms;
  const own = { ...clock, wall_ms: () => clock.now_ms() + world.own_ms };
  const time = new ClusterClock(own, async () => {
    world.asks++;
    if (world.isDown) throw errorOf('NoLeader');
    await sleep(clock, world.travel_ms());
    const told = { timeMs: true_ms(), doubtMs: world.doubtMs };
    await sleep(clock, world.travel_ms());
    return told;
  });
  const client = { [HIDDEN]: { ...partsOn(own), time } } as unknown as Client;
  return { clock, world, true_ms, time, client };
}

test('[safety] the true time lies between the two that are read, and callers go on in their order', () =>
  forSeeds(6, async (seed) => {
    const chance = createChance(seed);
    const { clock, world, true_ms, time } = stage();
    world.doubtMs = chance.pick([0, 700]);
    world.travel_ms = () => chance.pick([0, 0.25, 30, 400]);
    let ended = 0;
    const read = async (number: number): Promise<void> => {
      const { earliest_ms, latest_ms } = await time.read({}, chance.pick([undefined, 60_000]));
      assert.equal(number, ended++);
      assert.ok(Number.isInteger(earliest_ms) && earliest_ms <= true_ms());
      assert.ok(Number.isInteger(latest_ms) && latest_ms >= true_ms() + world.doubtMs);
      assert.ok(latest_ms - earliest_ms <= world.doubtMs + 802);
    };
    const reads: ReturnType<typeof follow<void>>[] = [];
    for (let number = 0; number < 60; number++) {
      reads.push(follow(read(number)));
      await clock.pass(chance.pick([0, 0.5, 20, 300, 6_000]));
    }
    await clock.pass(2_000);
    for (const { error } of reads) assert.ifError(error);
    assert.equal(ended, reads.length);
  }));

test('it asks again when its sample is old, slow or failed, or when the own clock is set', async () => {
  const { clock, world, true_ms, time } = stage();
  const asksOfRead = async (): Promise<number> => {
    world.asks = 0;
    await Promise.allSettled([time.read({}), time.read({}), clock.pass(1_000)]);
    return world.asks;
  };
  assert.deepEqual([await asksOfRead(), await asksOfRead()], [1, 0]);
  for (const jump_ms of [2_000, -2_000]) {
    world.own_ms += jump_ms;
    world.ahead_ms += jump_ms;
    assert.deepEqual([await asksOfRead(), time.estimate().earliest_ms], [1, true_ms()]);
  }
  await clock.pass(5_000);
  const slowOnce = [0, 600];
  world.travel_ms = () => slowOnce.shift() ?? 0;
  assert.deepEqual([await asksOfRead(), time.estimate().earliest_ms], [2, true_ms()]);
  world.isDown = true;
  await assert.rejects(time.read({}, 0), /no leader/);
  world.isDown = false;
  assert.equal(await asksOfRead(), 1);
});

test('with members of 0.11.0, which tell no time, the own clock counts', async () => {
  const clock = manualClock();
  const time = new ClusterClock(clock, async () => ({ timeMs: 0, doubtMs: 0 }));
  assert.deepEqual(await time.read({}), { earliest_ms: clock.wall_ms(), latest_ms: clock.wall_ms() });
});

test('[safety] an alarm rings once for its earliest moment, never early, and soon after the clocks are set', () =>
  forSeeds(4, async (seed) => {
    const chance = createChance(seed);
    const { clock, world, true_ms, client } = stage();
    world.doubtMs = chance.pick([0, 700]);
    const stop = new AbortController();
    const alarm = new Alarm(Scope.until(client, stop.signal));
    let due_ms = Infinity;
    const listen = async (): Promise<never> => {
      for (;;) {
        const rung_ms = await alarm.ring();
        assert.ok(due_ms <= rung_ms && rung_ms <= true_ms(), 'it is not early');
        due_ms = Infinity;
      }
    };
    const listening = follow(listen());
    for (let step = 0; step < 60; step++) {
      const moment_ms = true_ms() + chance.pick([-5, 0, 10, 1_500, 9_000, 100_000]);
      due_ms = Math.min(due_ms, moment_ms);
      alarm.set(moment_ms);
      await clock.pass(chance.pick([0, 10, 1_500]));
      if (chance.happens(0.2)) {
        // If only the members' clocks are set, it notices that when it next asks.
        const [jump_ms, isEverywhere] = [chance.pick([-20_000, 20_000]), chance.happens(0.5)];
        await clock.pass(isEverywhere ? 0 : 5_000);
        world.ahead_ms += isEverywhere ? jump_ms : Math.abs(jump_ms);
        world.own_ms += isEverywhere ? jump_ms : 0;
        await clock.pass(isEverywhere ? 1_000 : 61_000);
      }
      assert.ifError(listening.error);
      assert.ok(due_ms > true_ms(), 'it is not late');
    }
    stop.abort();
    await clock.pass(0);
    assert.equal(listening.state, 'failed');
  }));

test("[safety] an alarm asks before it rings, because the members' clocks may have been set back", async () => {
  const { clock, world, true_ms, client } = stage();
  const alarm = new Alarm(Scope.until(client, new AbortController().signal));
  alarm.set(true_ms() + 30_000);
  const ringing = follow(alarm.ring());
  await clock.pass(10_000);
  world.ahead_ms -= 5_000;
  await clock.pass(24_999);
  assert.deepEqual([ringing.state, world.asks], ['open', 2]);
  await clock.pass(1);
  assert.equal(ringing.value, true_ms());
});
