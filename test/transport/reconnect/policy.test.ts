/** The pauses between dials. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Backoff, type Failure } from '../../../transport/ports/reconnect-policy.js';

const shortest = { below: (from: number): number => from };
const longest = { below: (_: number, to: number): number => to };

const pauses = (backoff: Backoff, failure: Failure, count: number): number[] =>
  Array.from({ length: count }, () => backoff.next_ms(failure));

test('the first retry is at once, and later ones back off to between half a second and a second', () => {
  const [least, most] = [shortest, longest].map((random) => pauses(new Backoff(random), 'unreachable', 200));
  assert.deepEqual([least?.[0], least?.at(-1)], [0, 500]);
  assert.deepEqual([most?.[0], most?.at(-1)], [0, 1_000]);
});

test('a pause adds little to the outage before it', () => {
  let outage_ms = 0;
  for (const pause_ms of pauses(new Backoff(longest), 'unreachable', 200)) {
    assert.ok(pause_ms <= 110 + outage_ms / 25, `${pause_ms} ms after ${outage_ms} ms`);
    outage_ms += pause_ms;
  }
});

test('a refused login is retried slowly, and one that failed in a queue more slowly', () => {
  assert.deepEqual(pauses(new Backoff(shortest), 'refused', 3), [1_000, 2_000, 2_000]);
  assert.deepEqual(pauses(new Backoff(shortest), 'overloaded', 5), [1_000, 2_000, 4_000, 8_000, 8_000]);
});

test('the other servers get their turn before a refusal slows the dials', () => {
  assert.deepEqual(pauses(new Backoff(shortest, 2), 'refused', 3), [0, 52, 1_000]);
});
