/** Writes that are made at any moments keep their order, whichever of them a rate limit rejects. */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { test } from 'node:test';
import { repeat } from '../../../client/connection/send/repeat.js';
import { Lines } from '../../../client/connection/send/ordered-writes.js';
import type { ConnectionState } from '../../../client/connection/state.js';
import { HIDDEN, type HiddenOptions } from '../../../client/hidden.js';
import { limitError, overloadError } from '../../../common/api/errors.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { only } from '../../model/replace.js';
import { manualClock } from '../manual-clock.js';

test("[safety] a recipe's writes are applied in the order of the calls, each in its caller's context", async () => {
  const caller = new AsyncLocalStorage<number>();
  for (let seed = 1; seed <= 12; seed++) {
    const [clock, chance] = [manualClock(), createChance(seed)];
    const state = only<ConnectionState>({ clock, lines: new Lines(clock), history: only({ generation: 0 }) });
    // Under overload, each write pauses for a time of its own.
    const refusal = seed % 2 === 0 ? overloadError() : limitError(1, 'over the rate');
    const applied: (number | undefined)[] = [];
    const rejectedGroups = new Set<unknown>();
    /** As a member does, it rejects the rest of a group too. */
    const send = async (options: HiddenOptions): Promise<void> => {
      const group = options[HIDDEN]?.group;
      if (chance.happens(0.2)) rejectedGroups.add(group);
      const isRejected = rejectedGroups.has(group);
      if (!isRejected) applied.push(caller.getStore());
      await new Promise<void>((resolve) => clock.setTimeout(resolve, 10));
      if (isRejected) throw refusal;
    };
    const numbers = Array.from({ length: 30 }, (_, number) => number);
    for (const number of numbers) {
      void caller.run(number, () => repeat(state, { outlastsOutages: false, line: 'queue' }, {}, send));
      await clock.pass(chance.pick([0, 3, 15, 100]));
    }
    await clock.pass(600_000);
    assert.deepEqual(applied, numbers, `seed ${seed}`);
  }
});
