/** Groups of `sharePartitions` in which about half of the healthy workers run the code of the last release. */
import { test } from 'node:test';
import { hiddenOf } from '../../../client/hidden.js';
import type { sharePartitions as current } from '../../../client/index.js';
import { crashInLoops, recoverFromFaults } from '../../client/recipes/partitions/unruly-groups.js';
import { loadReleased, releasedIsMissing as skip } from '../../process/faults/released-build.js';
import { bySize } from '../../size.js';

test('released workers share a group with current ones, through crash loops and other faults', { skip }, async () => {
  const released = (await loadReleased()).client;
  // The last release finds a client's virtual time under these keys.
  const sharePartitions: typeof current = (client, ...rest) => {
    const { clock, random } = hiddenOf(client);
    Object.assign(client, { [Symbol.for('quorate.clock')]: clock, [Symbol.for('quorate.random')]: random });
    return released.sharePartitions(client, ...rest);
  };
  for (let seed = 1; seed <= bySize(2, 15); seed++) {
    await crashInLoops(seed, sharePartitions);
    await recoverFromFaults(seed, sharePartitions);
  }
});
