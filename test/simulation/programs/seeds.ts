/** Which seeds of whole programs the tests run. A round has one seed for each mix of uses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bySize } from '../../size.js';
import { runPrograms } from './run.js';
import { mixes, mixOf } from './uses/all-uses.js';

const ROUNDS = bySize(8, 24);

const seeds = Array.from({ length: ROUNDS * mixes.length }, (_, at) => at + 1);
const hasAllUses = (seed: number): boolean => mixOf(seed) === mixes.at(-1);

/** `npm test` runs the first round. */
export const firstSeeds = seeds.slice(0, mixes.length);
export const laterSeeds = seeds.slice(mixes.length);

/** Adds a test for each seed. The set fills with the names of what has happened in them. */
export function testSeeds(chosen: readonly number[]): ReadonlySet<string> {
  const happened = new Set<string>();
  for (const seed of chosen) {
    const uses = hasAllUses(seed) ? 'all uses' : mixOf(seed).join(' and ');
    test(`${uses}: npm run simulate -- --level programs --from ${seed} --trace`, async () => {
      const { failure, counts } = await runPrograms(seed);
      assert.ifError(failure);
      for (const what of Object.keys(counts)) happened.add(what);
    });
  }
  return happened;
}
