/** More seeds of whole programs than `npm test` has room for. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bySize } from '../../size.js';
import { runPrograms } from './run.js';

const FIRST_SEED = 4;

for (let seed = FIRST_SEED; seed < FIRST_SEED + bySize(4, 30); seed++) {
  test(`programs keep their promises: npm run simulate -- --level programs --from ${seed} --trace`, async () =>
    assert.ifError((await runPrograms(seed)).failure));
}

test('a seed gives programs the same history again', async () => {
  assert.deepEqual(await runPrograms(3, { faulty_ms: 1_000 }), await runPrograms(3, { faulty_ms: 1_000 }));
});
