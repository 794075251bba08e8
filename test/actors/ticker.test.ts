/** When ticks come one by one, and when those of a heartbeat interval come together. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { tickerActor, type TickerInput } from '../../actors/tick-sender.js';

/** The times of Raft's first ticks at member 1. `hears` says whether a heartbeat came before the wake-up at a time. */
function ticksOf({ leader = 2 as number | null, hears = (_: number) => true, leases = 0, unwritten = false, ...own }) {
  let now_ms = 0;
  let timer = { run: () => {}, delay_ms: 0 };
  const clock = {
    now_ms: () => now_ms,
    setTimeout: (run: () => void, delay_ms: number) => (timer = { run, delay_ms }),
    soon: (run: () => void) => run(),
  };
  const times: number[] = [];
  const context = { self: 1, leader, ticks: 0, heard_tick: 0 };
  const raft = { getSnapshot: () => ({ context }), send: () => (context.ticks = times.push(now_ms)) };
  const input = {
    clock,
    vitals: { noteDelay: (late_ms: number) => assert.equal(late_ms, 0) },
    kv: { leases: { size: leases } },
    barrier: { hasUnwritten: () => unwritten },
    settings: { tick_ms: 50, heartbeat_ticks: 2, event_feed: false, ...own },
  };
  const ticker = createActor(tickerActor, { input: input as unknown as TickerInput });
  Object.assign(ticker.system, { get: (address: string) => (address === 'raft' ? raft : { send: () => {} }) });
  ticker.start();
  while (times.length < 7) {
    now_ms += timer.delay_ms;
    if (hears(now_ms)) context.heard_tick = context.ticks;
    timer.run();
  }
  return times;
}

test('an idle member is woken once a heartbeat, and loses no tick', () => {
  for (const idle of [{}, { leader: 1 }, { leases: 1, event_feed: true }]) {
    assert.deepEqual(ticksOf(idle), [50, 150, 150, 250, 250, 350, 350]);
  }
});

test('a follower that misses a heartbeat counts singly again, so its election is not late', () => {
  assert.deepEqual(ticksOf({ hears: (now_ms) => now_ms <= 150 }), [50, 150, 150, 250, 250, 300, 350]);
});

test('ticks come singly without a leader, with changes to flush, and at a leader with leases or the event feed', () => {
  const busy = [{ leader: null }, { unwritten: true }, { leader: 1, leases: 1 }, { leader: 1, event_feed: true }];
  for (const member of busy) assert.deepEqual(ticksOf(member), [50, 100, 150, 200, 250, 300, 350]);
});
