/** Windows on a link in virtual time: they use it, and keep its queue short. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FlowWindow } from '../../common/network/flow-window.js';
import { createWorld } from '../../test-kit/testing/simulated/world.js';

function linkOf(mbit: number, round_trip_ms: number) {
  const world = createWorld(1);
  const clock = { now_ms: () => world.now_ms(), wall_ms: () => world.now_ms() };
  const path = { mbit, round_trip_ms, hasData: true };
  let free_ms = 0;
  let busy_ms = 0;
  let queue_ms = 0;
  const fill = (window: FlowWindow): void => {
    while (path.hasData && window.isOpen) {
      const flight = window.sent(window.chunk_bytes);
      const sending_ms = flight.bytes / (125 * path.mbit);
      free_ms = Math.max(free_ms, world.now_ms()) + sending_ms;
      busy_ms += sending_ms;
      queue_ms = Math.max(queue_ms, free_ms - world.now_ms());
      world.after(free_ms - world.now_ms() + path.round_trip_ms, () => {
        window.acknowledged(flight);
        fill(window);
      });
    }
  };
  return {
    path,
    start: (window = new FlowWindow(clock)) => {
      fill(window);
      return window;
    },
    /** Returns the share of that time in which the link was busy, and its longest queue. */
    run: (for_ms: number) => {
      const until_ms = world.now_ms() + for_ms;
      while (world.step(until_ms));
      const seen = { used: busy_ms / for_ms, queue_ms };
      busy_ms = 0;
      queue_ms = 0;
      return seen;
    },
  };
}

const check = (seen: { used: number; queue_ms: number }, queue_ms_max: number): void =>
  assert.ok(seen.used > 0.8 && seen.queue_ms < queue_ms_max, JSON.stringify(seen));

for (const [mbit, round_trip_ms, queue_ms_max] of [
  [2, 40, 500],
  [50, 2, 300],
  [50, 40, 300],
  [50, 200, 600],
  [1_000, 40, 300],
] as const) {
  test(`a sender fills ${mbit} Mbit/s with a round trip of ${round_trip_ms} ms, for ten minutes`, () => {
    const link = linkOf(mbit, round_trip_ms);
    link.start();
    check(link.run(600_000), queue_ms_max);
  });
}

test('senders that start on a busy link do not add their queues', () => {
  const link = linkOf(50, 40);
  for (let senders = 0; senders < 8; senders++) {
    link.start();
    assert.ok(link.run(700).queue_ms < 900);
  }
  link.run(10_000);
  check(link.run(600_000), 500);
});

test('a path that became longer is filled again', () => {
  const link = linkOf(50, 1);
  link.start();
  link.run(10_000);
  link.path.round_trip_ms = 200;
  link.run(12_000);
  check(link.run(20_000), 600);
});

test('an idle sender does not rely on what the link once carried', () => {
  const link = linkOf(1_000, 2);
  const window = link.start();
  link.run(1_000);
  Object.assign(link.path, { hasData: false, mbit: 10 });
  link.run(3_000);
  link.path.hasData = true;
  link.start(window);
  check(link.run(5_000), 300);
});

test('an acknowledgement in order frees the earlier chunks, and no chunk is freed twice', () => {
  const window = new FlowWindow({ now_ms: () => 0, wall_ms: () => 0 });
  const first = window.sent(1);
  const second = window.sent(20);
  const third = window.sent(300);
  assert.equal(window.acknowledgedUpTo(second), 21);
  assert.equal(window.acknowledgedUpTo(first), 0);
  window.release(second);
  assert.deepEqual([...window.flights], [third]);
  assert.equal(window.sent(4_000).queued_bytes, 4_300);
});
