/** Writes that are made at any moments keep their order, whichever of them a rate limit rejects. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { attachClock } from '../../../client/clock.js';
import { type RequestOptions, ROUND } from '../../../client/connection/call.js';
import { inOrder } from '../../../client/connection/send/ordered-writes.js';
import { errors, QuorateError } from '../../../common/api/errors.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { manualClock } from '../manual-clock.js';

const overRate = new QuorateError('ResourceExhausted', `${errors.RequestTooManyRequests.message}; over the rate`);

test("[safety] a recipe's writes are applied in the order of the calls", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const [client, clock, chance] = [{}, manualClock(), createChance(seed)];
    attachClock(client, clock, chance.fork());
    const applied: number[] = [];
    const rejectedRounds = new Set<unknown>();
    /** As a member does, it rejects the rest of a round too. */
    const send = async (number: number, { [ROUND]: round }: RequestOptions): Promise<void> => {
      if (chance.happens(0.2)) rejectedRounds.add(round);
      const isRejected = rejectedRounds.has(round);
      if (!isRejected) applied.push(number);
      await new Promise<void>((resolve) => clock.setTimeout(resolve, 10));
      if (isRejected) throw overRate;
    };
    const numbers = Array.from({ length: 30 }, (_, number) => number);
    for (const number of numbers) {
      void inOrder(client, { name: 'queue', call: undefined }, (call) => send(number, call));
      await clock.pass(chance.pick([0, 3, 15, 100]));
    }
    await clock.pass(600_000);
    assert.deepEqual(applied, numbers, `seed ${seed}`);
  }
});
