/** `sharePartitions` in seeded groups whose workers crash in a loop, hang, throw or are slow. */
import { test } from 'node:test';
import { bySize } from '../../../size.js';
import { numbers } from '../crowd.js';
import { crashInLoops, recoverFromFaults } from './unruly-groups.js';

const SEEDS = numbers(bySize(5, 15)).map((n) => n + 1);

test('a worker in a crash loop costs one share', async () => {
  for (const seed of SEEDS) await crashInLoops(seed);
});

test('[safety] a group comes to rest after any faults, and no partition has two owners', async () => {
  for (const seed of SEEDS) await recoverFromFaults(seed);
});
