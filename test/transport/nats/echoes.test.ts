/** A connection over a long or full link is not taken for silent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Echoes } from '../../../transport/nats/connection/echoes.js';
import { manualClock } from '../../client/manual-clock.js';

function withEchoOut() {
  const clock = manualClock();
  const socket = { bytesRead: 0 };
  const echoes = new Echoes(socket, clock, 1_000);
  const sent: Uint8Array[] = [];
  const send = (): void => echoes.send((echo) => sent.push(echo) > 0);
  const returnLast = (): void => echoes.returned(sent.at(-1) as Uint8Array);
  send();
  const isOverdueAfter = (time_ms: number, bytes: number): boolean => {
    clock.stall(time_ms);
    socket.bytesRead += bytes;
    echoes.isLate();
    return echoes.isOverdue();
  };
  return { clock, echoes, send, returnLast, isOverdueAfter };
}

test('an echo may wait behind data, but not behind a trickle', () => {
  const { isOverdueAfter } = withEchoOut();
  for (let step = 0; step < 5; step++) assert.ok(!isOverdueAfter(600, 50_000));
  assert.ok(isOverdueAfter(1_100, 2_000));
});

test('a far server gets time for a lost packet', () => {
  const { send, returnLast, isOverdueAfter } = withEchoOut();
  assert.ok(!isOverdueAfter(300, 0));
  returnLast();
  send();
  assert.ok(!isOverdueAfter(1_800, 0));
  assert.ok(isOverdueAfter(200, 0));
});

test('a lost or a repeated echo changes no later measurement', () => {
  const { clock, echoes, send, returnLast } = withEchoOut();
  for (let step = 0; step < 30; step++) {
    // The first of the two is lost.
    send();
    clock.stall(300);
    send();
    clock.stall(2);
    returnLast();
    returnLast();
  }
  assert.equal(echoes.round_trip_ms, 2);
  assert.ok(!echoes.isLate());
});
