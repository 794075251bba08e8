/** Which actors get which ticks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { beatActor } from '../../../actors/beat/beat.js';
import { dormantWhile } from '../../../actors/shared/views/dormant.js';
import type { Clock } from '../../../common/base/clock.js';
import { manualClock } from '../../client/manual-clock.js';

const TICK_MS = 50;

/** Both have a character for each tick: `w` if a write is applied before it, and `f` if it flushes. */
async function flushesFor(writes: string, tick_ms = TICK_MS): Promise<string> {
  const clock = manualClock();
  let flushes = '';
  const input = { clock, vitals: { noteDelay: () => undefined }, settings: { tick_ms, event_feed: false } };
  const ticker = createActor(beatActor, { input });
  const flush = (): void => {
    flushes += 'f';
    ticker.send({ type: 'unflushed', batches: 0 });
  };
  Object.assign(ticker.system, { get: (address: string) => ({ send: () => address === 'state' && flush() }) });
  ticker.start();
  for (const write of writes) {
    if (write === 'w') ticker.send({ type: 'unflushed', batches: 1 });
    const ticks = flushes.length + 1;
    await clock.pass(tick_ms);
    flushes = flushes.padEnd(ticks, '.');
  }
  ticker.stop();
  return flushes;
}

test('a write after a pause is flushed at the next tick, and a series at every tenth', async () => {
  assert.equal(await flushesFor('.w..........wwwwwwwwwwww..........'), '.f..........f.........f.........f.');
});

test('a long heartbeat interval does not delay the flushes', async () => {
  assert.equal(await flushesFor('wwwww', 250), 'f.f.f');
  assert.equal(await flushesFor('wwwww', 5_000), 'fffff');
});

/** A beat on this clock, which calls `onTick` with the address of each tick. */
function startBeat(clock: Clock, onTick: (address: string) => void) {
  const input = { clock, vitals: { noteDelay: () => undefined }, settings: { tick_ms: TICK_MS, event_feed: false } };
  const beat = createActor(beatActor, { input });
  Object.assign(beat.system, { get: (address: string) => ({ send: () => onTick(address) }) });
  return beat.start();
}

test('a dormant actor gets every fourth tick, and all of them once it has work', async () => {
  const clock = manualClock();
  let ticks = '';
  let isDormant = true;
  const beat = startBeat(clock, (address) => {
    if (address === 'raft') ticks += '.';
    if (address === 'watchHub') ticks = `${ticks.slice(0, -1)}t`;
  });
  dormantWhile(beat.system, 'watchHub', () => isDormant);
  await clock.pass(6 * TICK_MS);
  isDormant = false;
  await clock.pass(3 * TICK_MS);
  beat.stop();
  assert.equal(ticks, 't...t.ttt');
});

test('after a stall, the tick waits for the input that has arrived meanwhile', () => {
  let now_ms = 0;
  const timers: (() => void)[] = [];
  const deferred: (() => void)[] = [];
  const clock: Clock = {
    now_ms: () => now_ms,
    wall_ms: () => now_ms,
    setTimeout: (run) => timers.push(run),
    clearTimeout: () => undefined,
    soon: (run) => deferred.push(run),
  };
  const ticked: string[] = [];
  const beat = startBeat(clock, (address) => ticked.push(address));
  now_ms = 10 * TICK_MS;
  timers.shift()?.();
  assert.equal(ticked.length, 0);
  deferred.shift()?.();
  assert.ok(ticked.includes('raft'));
  beat.stop();
});
