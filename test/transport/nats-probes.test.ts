/** A connection over a long or full link is not taken for silent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NatsConnection } from 'nats';
import { Probes } from '../../transport/nats/probes.js';
import { manualClock } from '../client/manual-clock.js';

function withProbeOut() {
  const clock = manualClock();
  const socket = { bytesRead: 0 };
  const probes = new Probes({ protocol: { transport: { socket } } } as unknown as NatsConnection, clock, 1_000);
  probes.send(() => true);
  const isOverdueAfter = (time_ms: number, bytes: number): boolean => {
    clock.stall(time_ms);
    socket.bytesRead += bytes;
    probes.checkIfLate();
    return probes.isOverdue();
  };
  return { probes, isOverdueAfter };
}

test('a probe may wait behind data, but not behind a trickle', () => {
  const { isOverdueAfter } = withProbeOut();
  for (let step = 0; step < 5; step++) assert.ok(!isOverdueAfter(600, 50_000));
  assert.ok(isOverdueAfter(1_100, 2_000));
});

test('a far server gets time for a lost packet', () => {
  const { probes, isOverdueAfter } = withProbeOut();
  assert.ok(!isOverdueAfter(300, 0));
  probes.returned(new Uint8Array(8));
  probes.send(() => true);
  assert.ok(!isOverdueAfter(1_800, 0));
  assert.ok(isOverdueAfter(200, 0));
});
