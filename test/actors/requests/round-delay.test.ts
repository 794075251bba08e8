/** When a round of writes waits for more of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RoundDelay, RoundOverlap } from '../../../actors/requests/rounds/rounds.js';
import { manualClock } from '../../client/manual-clock.js';

async function afterRound(writes: number, took_ms: number) {
  const clock = manualClock();
  let wakes = 0;
  const delay = new RoundDelay(clock, new RoundOverlap(clock, () => undefined), () => wakes++);
  delay.roundStarted(writes);
  await clock.pass(took_ms);
  delay.roundEnded(writes);
  return { clock, delay, wakes: () => wakes };
}

test('a single writer does not wait', async () => {
  assert.equal((await afterRound(1, 5)).delay.waitsForMore(1), false);
});

test('a round starts as soon as the writers of the last one are back', async () => {
  const { clock, delay, wakes } = await afterRound(3, 5);
  assert.deepEqual(
    [1, 2, 3].map((writes) => delay.waitsForMore(writes)),
    [true, true, false],
  );
  delay.roundStarted(3);
  await clock.pass(10);
  assert.equal(wakes(), 0);
});

test('a round waits as long as the last one took, and at most 3 ms', async () => {
  for (const [took_ms, expected_ms] of [
    [0, 0],
    [1, 1],
    [500, 3],
  ] as const) {
    const { clock, delay, wakes } = await afterRound(3, took_ms);
    let waited_ms = 0;
    for (; delay.waitsForMore(1) && waited_ms < 10; waited_ms++) await clock.pass(1);
    assert.deepEqual([waited_ms, wakes()], [expected_ms, Math.sign(expected_ms)]);
  }
});

test('a delay in which no write arrived is not repeated for 16 rounds', async () => {
  const { clock, delay } = await afterRound(3, 5);
  delay.waitsForMore(1);
  await clock.pass(3);
  delay.roundStarted(1);
  let rounds = 0;
  for (; !delay.waitsForMore(1) && rounds < 100; rounds++) delay.roundStarted(1);
  assert.equal(rounds, 16);
});

async function afterTimedRound(took_ms: number) {
  const clock = manualClock();
  let wakes = 0;
  const overlap = new RoundOverlap(clock, () => wakes++);
  overlap.started(1);
  await clock.pass(took_ms);
  overlap.ended(1);
  overlap.started(2);
  return { clock, overlap, wakes: () => wakes };
}

test('over a distance, a round starts 3 ms after one that is still in flight', async () => {
  const { clock, overlap, wakes } = await afterTimedRound(40);
  assert.equal(overlap.isDue(), false);
  await clock.pass(3);
  assert.deepEqual([wakes(), overlap.isDue()], [1, true]);
});

test('on a fast network, the next round waits for a slow one', async () => {
  const { clock, overlap, wakes } = await afterTimedRound(2);
  await clock.pass(100);
  overlap.ended(2);
  overlap.started(3);
  assert.equal(overlap.isDue(), false);
  await clock.pass(100);
  assert.deepEqual([wakes(), overlap.isDue()], [0, false]);
});
