/** A connection over a long or full link is not taken for silent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Echoes } from '../../../transport/nats/connection/echoes.js';
import { manualClock } from '../../client/manual-clock.js';

function withEchoOut() {
  const clock = manualClock();
  const socket = { bytesRead: 0 };
  const echoes = new Echoes(socket, clock, 1_000);
  echoes.send(() => true);
  const isOverdueAfter = (time_ms: number, bytes: number): boolean => {
    clock.stall(time_ms);
    socket.bytesRead += bytes;
    echoes.isLate();
    return echoes.isOverdue();
  };
  return { echoes, isOverdueAfter };
}

test('an echo may wait behind data, but not behind a trickle', () => {
  const { isOverdueAfter } = withEchoOut();
  for (let step = 0; step < 5; step++) assert.ok(!isOverdueAfter(600, 50_000));
  assert.ok(isOverdueAfter(1_100, 2_000));
});

test('a far server gets time for a lost packet', () => {
  const { echoes, isOverdueAfter } = withEchoOut();
  assert.ok(!isOverdueAfter(300, 0));
  echoes.returned(new Uint8Array(8));
  echoes.send(() => true);
  assert.ok(!isOverdueAfter(1_800, 0));
  assert.ok(isOverdueAfter(200, 0));
});
