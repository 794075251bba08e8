/** A connection over a long or full link is not taken for silent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Echoes } from '../../../transport/nats/connection/echoes.js';
import { Pings } from '../../../transport/nats/connection/pings.js';
import type { Login } from '../../../transport/nats/dial/login.js';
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

test('other input excuses each pong for about two seconds', async () => {
  const clock = manualClock();
  const socket = { bytesRead: 0 };
  let pong = Promise.withResolvers<void>();
  const login = { socket, nats: { flush: () => pong.promise } } as unknown as Login;
  const events: string[] = [];
  const pings = new Pings(login, clock, { least_ms: 0 }, (event) => void events.push(event));
  const receiveFor = async (time_ms: number): Promise<void> => {
    for (let passed_ms = 0; passed_ms < time_ms; passed_ms += 50) {
      socket.bytesRead++;
      await clock.pass(50);
    }
  };
  await Promise.all([pings.ping(), pong.resolve()]);
  for (let round = 0; round < 2; round++) {
    pong = Promise.withResolvers();
    pings.suspect();
    await receiveFor(1_500);
    assert.equal(events.length, 0);
    await receiveFor(600);
    pong.resolve();
    await clock.pass(0);
    assert.deepEqual(events.splice(0), ['late', 'pong']);
  }
});
