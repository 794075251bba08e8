/** Which ticks flush the state. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { tickerActor } from '../../actors/tick-sender.js';
import { manualClock } from '../client/manual-clock.js';

const tick_ms = 50;

/** Both have a character for each tick: `w` if a write is applied before it, and `f` if it flushes. */
async function flushesFor(writes: string): Promise<string> {
  const clock = manualClock();
  let [hasUnflushed, flushes] = [false, ''];
  const barrier = { hasUnflushed: () => hasUnflushed };
  const input = { clock, barrier, vitals: { noteDelay: () => undefined }, settings: { tick_ms, event_feed: false } };
  const ticker = createActor(tickerActor, { input });
  const get = (address: string) => ({ send: () => (hasUnflushed &&= address !== 'state') });
  Object.assign(ticker.system, { get });
  ticker.start();
  for (const write of writes) {
    const wasUnflushed: boolean = (hasUnflushed ||= write === 'w');
    await clock.pass(tick_ms);
    flushes += wasUnflushed && !hasUnflushed ? 'f' : '.';
  }
  ticker.stop();
  return flushes;
}

test('a write after a pause is flushed at the next tick, and a series at every fourth', async () => {
  assert.equal(await flushesFor('.w....wwwwww....'), '.f....f...f...f.');
});
