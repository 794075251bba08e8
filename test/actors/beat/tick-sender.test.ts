/** Which actors get which ticks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { beatActor } from '../../../actors/beat/beat.js';
import { fromClass } from '../../../actors/shared/actor.js';
import type { Clock } from '../../../common/base/clock.js';
import { stillVitals } from '../../../test-kit/testing/simulated/still-vitals.js';
import { manualClock } from '../../client/manual-clock.js';

const TICK_MS = 50;

/** Both have a character for each tick: `w` if a write is applied before it, and `f` if it flushes. */
async function flushesFor(writes: string, tick_ms = TICK_MS): Promise<string> {
  const clock = manualClock();
  let flushes = '';
  const input = { ports: { clock, vitals: stillVitals(clock) }, settings: { tick_ms, event_feed: false } };
  const beat = createActor(beatActor, { input });
  const flush = (): void => {
    flushes += 'f';
    beat.send({ type: 'unflushed', batches: 0 });
  };
  Object.assign(beat.system, { get: (address: string) => ({ send: () => address === 'state' && flush() }) });
  beat.start();
  for (const write of writes) {
    if (write === 'w') beat.send({ type: 'unflushed', batches: 1 });
    const ticks = flushes.length + 1;
    await clock.pass(tick_ms);
    flushes = flushes.padEnd(ticks, '.');
  }
  beat.stop();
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
function startBeat(clock: Clock, onTick: (address: string) => void, isHubDormant = () => false) {
  const input = { ports: { clock, vitals: stillVitals(clock) }, settings: { tick_ms: TICK_MS, event_feed: false } };
  const beat = createActor(beatActor, { input });
  class Hub {
    handle = () => onTick('watchHub');
    isDormant = isHubDormant;
  }
  const hub = createActor(fromClass(Hub)).start();
  const get = (address: string) => (address === 'watchHub' ? hub : { send: () => onTick(address) });
  Object.assign(beat.system, { get });
  return beat.start();
}

test('a dormant actor gets every fourth tick, and all of them once it has work', async () => {
  const clock = manualClock();
  let ticks = '';
  let isDormant = true;
  const onTick = (address: string): void => {
    if (address === 'raft') ticks += '.';
    if (address === 'watchHub') ticks = `${ticks.slice(0, -1)}t`;
  };
  const beat = startBeat(clock, onTick, () => isDormant);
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
