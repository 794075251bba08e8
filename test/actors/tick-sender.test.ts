/** Which ticks flush the state. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { beatActor } from '../../actors/beat/beat.js';
import { manualClock } from '../client/manual-clock.js';

const tick_ms = 50;

/** Both have a character for each tick: `w` if a write is applied before it, and `f` if it flushes. */
async function flushesFor(writes: string): Promise<string> {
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

test('a write after a pause is flushed at the next tick, and a series at every fourth', async () => {
  assert.equal(await flushesFor('.w....wwwwww....'), '.f....f...f...f.');
});
