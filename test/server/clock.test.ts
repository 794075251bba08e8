/** The repeated work of a process. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { every } from '../../server/system/clock.js';
import { turn } from '../client/manual-clock.js';

test('work is repeated after each run, and never beside one that hangs', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const hanging = Promise.withResolvers<void>();
  let runs = 0;
  every(10, () => (++runs === 2 ? hanging.promise : undefined));
  const runsAfter = async (periods: number): Promise<number> => {
    for (let count = 0; count < periods; count++) {
      await turn();
      t.mock.timers.tick(10);
    }
    return runs;
  };
  assert.equal(await runsAfter(5), 2);
  hanging.resolve();
  assert.equal(await runsAfter(2), 4);
});
