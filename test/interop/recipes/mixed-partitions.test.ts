/** Groups of `sharePartitions` in which about half of the healthy workers run the code of the last release. */
import { test } from 'node:test';
import { HIDDEN } from '../../../client/hidden.js';
import type { Comparison, ConnectOptions, OwnedPartition, sharePartitions } from '../../../client/index.js';
import { MemoryCluster } from '../../../test-kit/testing/memory-cluster.js';
import { crashInLoops, recoverFromFaults } from '../../client/recipes/partitions/unruly-groups.js';
import { loadReleased, releasedIsMissing as skip } from '../../process/faults/released-build.js';
import { bySize } from '../../size.js';

/** A released comparison, as a current client takes it. */
const current = (released: Comparison) =>
  ({ [HIDDEN]: { compare: Reflect.get(released, Symbol.for('quorate.compare')) as unknown } }) as unknown as Comparison;

test('released workers share a group with current ones, through crash loops and faults', { skip }, async (t) => {
  const released = (await loadReleased()).client;
  const connect = t.mock.method(MemoryCluster.prototype, 'connect');
  // A released client takes the place of the one that has just connected, with its link and its virtual time.
  const share = (async (
    _: unknown,
    name: string,
    count: number,
    work: (owned: OwnedPartition) => unknown,
    options: object,
  ) => {
    const { link, clock, random } = connect.mock.calls.at(-1)?.result ?? {};
    const client = await released.connect({ link, clock, random } as ConnectOptions);
    const own = (owned: OwnedPartition) => work({ ...owned, isOwner: () => current(owned.isOwner()) });
    return released.sharePartitions(client, name, count, own, options);
  }) as typeof sharePartitions;
  for (let seed = 1; seed <= bySize(2, 15); seed++) {
    await crashInLoops(seed, share);
    await recoverFromFaults(seed, share);
  }
});
