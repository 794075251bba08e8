/** Groups of `sharePartitions` in which about half of the healthy workers run the code of the last release. */
import { test } from 'node:test';
import { hiddenOf } from '../../../client/hidden.js';
import type { Client } from '../../../client/index.js';
import { crashInLoops, recoverFromFaults } from '../../client/recipes/partitions/unruly-groups.js';
import { loadReleased, releasedIsMissing as skip } from '../../process/faults/released-build.js';
import { bySize } from '../../size.js';

test('released workers share a group with current ones, through crash loops and other faults', { skip }, async () => {
  const released = (await loadReleased()).client;
  // The last release finds a client's virtual time under these keys.
  const share = (client: Client, ...rest: unknown[]) => {
    const { clock, random } = hiddenOf(client);
    Object.assign(client, { [Symbol.for('quorate.clock')]: clock, [Symbol.for('quorate.random')]: random });
    return Reflect.apply(released.sharePartitions, undefined, [client, ...rest]) as Promise<void>;
  };
  for (let seed = 1; seed <= bySize(2, 15); seed++) {
    await crashInLoops(seed, share);
    await recoverFromFaults(seed, share);
  }
});
