/** Groups of `sharePartitions` in which about half of the healthy workers run the code of 0.10.0. */
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import type { sharePartitions } from '../../../client/index.js';
import { crashInLoops, recoverFromFaults } from '../../client/recipes/partitions/unruly-groups.js';
import { buildWhole, hasCommit } from '../../process/faults/released-build.js';
import { bySize } from '../../size.js';

/** Version 0.10.0, the first with `sharePartitions`. */
const RELEASE = '93671519';
const skip = !hasCommit(RELEASE) && `not a clone with ${RELEASE}`;

test('workers of 0.10.0 share a group with current ones, through crash loops and other faults', { skip }, async () => {
  const url = pathToFileURL(join(buildWhole(RELEASE), 'dist/client/index.js')).href;
  const released = (await import(url)) as { readonly sharePartitions: typeof sharePartitions };
  for (let seed = 1; seed <= bySize(2, 15); seed++) {
    await crashInLoops(seed, released.sharePartitions);
    await recoverFromFaults(seed, released.sharePartitions);
  }
});
