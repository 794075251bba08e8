/** The window that a client's large answers share. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Readers, SendWindow } from '../../../transport/client-api/flow-control.js';
import { manualClock } from '../../client/manual-clock.js';
import { makeRandom, oneOf } from '../../store/random-operations.js';

test('however answers are acknowledged or given up, no sender waits for ever, and nothing stays unread', async () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = makeRandom(seed);
    const clock = manualClock();
    const reader = new Readers(clock).get('inbox', true);
    let senders = 0;
    const send = async (window: SendWindow): Promise<void> => {
      senders++;
      for (let maySend = true; maySend;) maySend = await window.reserve(oneOf(random, [20_000, 1_000_000]));
      senders--;
    };
    const windows: SendWindow[] = [];
    for (let count = 0; count < 20; count++) {
      const window = windows[random(windows.length + 1)];
      if (window === undefined) void send(windows[windows.push(new SendWindow(reader)) - 1] as SendWindow);
      else if (random(2) === 0) window.acknowledge(1 + random(3));
      else window.end();
      await clock.pass(oneOf(random, [0, 10, 500]));
    }
    for (const window of windows) window.end();
    await clock.pass(10_000);
    assert.deepEqual([senders, reader.isIdle], [0, true], `seed ${seed}`);
  }
});
