/** Small batches let a few keys take the paths that thousands take in production. */
import type { TestContext } from 'node:test';
import { batchSizes } from '../../../client/scope/batch-sizes.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';

const REAL = { ...batchSizes };

/** Until the test ends, or this is called again, each batch has from one to four items. */
export function drawSmallBatches(t: TestContext, chance: Chance): void {
  for (const name of Object.keys(REAL) as (keyof typeof REAL)[]) batchSizes[name] = chance.below(1, 5);
  t.after(() => Object.assign(batchSizes, REAL));
}
