/** The pauses between dials. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { afterFailure, type Failure, NO_OUTAGE } from '../../../../machines/nats/backoff.js';

/** The bases: a pause is up to twice as long. */
function pauses(failure: Failure, count: number, turns = 1): number[] {
  let outage = NO_OUTAGE;
  return Array.from({ length: count }, () => {
    outage = afterFailure(outage, failure, turns);
    return outage.pause_ms;
  });
}

test('the first retry is at once, and later ones back off to between half a second and a second', () => {
  const all = pauses('unreachable', 200);
  assert.deepEqual([all[0], all.at(-1)], [0, 500]);
});

test('a pause adds little to the outage before it', () => {
  let outage_ms = 0;
  for (const pause_ms of pauses('unreachable', 200).map((base_ms) => 2 * base_ms)) {
    assert.ok(pause_ms <= 110 + outage_ms / 25, `${pause_ms} ms after ${outage_ms} ms`);
    outage_ms += pause_ms;
  }
});

test('a refused login is retried slowly, and one that failed in a queue more slowly', () => {
  assert.deepEqual(pauses('refused', 3), [1_000, 2_000, 2_000]);
  assert.deepEqual(pauses('overloaded', 5), [1_000, 2_000, 4_000, 8_000, 8_000]);
});

test('the other servers get their turn before a refusal slows the dials', () => {
  assert.deepEqual(pauses('refused', 3, 3), [0, 52, 1_000]);
});
