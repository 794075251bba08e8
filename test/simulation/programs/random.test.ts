/** More seeds of whole programs than `npm test` has room for. */
import '../engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPrograms } from './run.js';
import { laterSeeds, testSeeds } from './seeds.js';
import { allUses } from './uses/all-uses.js';

testSeeds(laterSeeds);

test('a seed gives programs the same history again', async () => {
  const options = { faulty_ms: 1_000, uses: Object.keys(allUses) };
  assert.deepEqual(await runPrograms(3, options), await runPrograms(3, options));
});
