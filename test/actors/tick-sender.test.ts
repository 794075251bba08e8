/** Which ticks flush the state. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, fromCallback, setup } from 'xstate';
import { tickerActor } from '../../actors/tick-sender.js';
import { manualClock } from '../client/manual-clock.js';

const tick_ms = 50;
const others = 'raft requests peers members snapshot compactor hashCheck leaseTicker coordination watchHub eventFeed';

/** Both have a character for each tick: `w` if a write is applied before it, and `f` if it flushes. */
async function flushesFor(writes: string, event_feed = false): Promise<string> {
  const clock = manualClock();
  let [hasUnflushed, flushes] = [false, ''];
  const barrier = { hasUnflushed: () => hasUnflushed };
  const input = { clock, barrier, vitals: { noteDelay: () => undefined }, settings: { tick_ms, event_feed } };
  const machine = setup({}).createMachine({
    invoke: [
      ...others.split(' ').map((systemId) => ({ systemId, src: fromCallback(() => undefined) })),
      { systemId: 'state', src: fromCallback(({ receive }) => receive(() => (hasUnflushed = false))) },
      { src: tickerActor, input },
    ] as never,
  });
  const node = createActor(machine).start();
  for (const write of writes) {
    const wasUnflushed: boolean = (hasUnflushed ||= write === 'w');
    await clock.pass(tick_ms);
    flushes += wasUnflushed && !hasUnflushed ? 'f' : '.';
  }
  node.stop();
  return flushes;
}

test('a write after a pause is flushed at the next tick, and a series at every fourth', async () => {
  assert.equal(await flushesFor('.w....wwwwww....'), '.f....f...f...f.');
});

test('with the event feed, every tick flushes', async () => {
  assert.equal(await flushesFor('.www.', true), '.fff.');
});
