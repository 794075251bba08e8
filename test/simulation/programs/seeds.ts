/** Which seeds of whole programs the tests run. A round has one seed for each mix of uses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bySize } from '../../size.js';
import { runPrograms } from './run.js';
import { mixes, mixOf } from './uses/all-uses.js';

const FIRST_ROUNDS = 3;
const ALL_ROUNDS = bySize(8, 24);

const seeds = Array.from({ length: ALL_ROUNDS * mixes.length }, (_, at) => at + 1);
const hasAllUses = (seed: number): boolean => mixOf(seed) === mixes.at(-1);

/** Those of `npm test`. A seed with all uses costs half as much as the rest of its round, so it has only one. */
export const firstSeeds = seeds.filter((seed) => seed <= (hasAllUses(seed) ? 1 : FIRST_ROUNDS) * mixes.length);
export const laterSeeds = seeds.filter((seed) => !firstSeeds.includes(seed));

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
