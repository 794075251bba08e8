/** After which errors a node opens its stores again, and for how long it tries. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Reopening } from '../../../actors/node/node.js';
import { BackgroundError, DiskError } from '../../../store/errors.js';
import { manualClock } from '../../client/manual-clock.js';
import { silentLogger } from '../test-ports.js';

const noDescriptor = new DiskError('rocksdb: write: IO error: While open a file: 000009.log: Too many open files');

test('a failed write ends the node, but a lack of descriptors or a failed flush does not', () => {
  const reopening = new Reopening(manualClock(), silentLogger);
  const errors = [new DiskError('EIO: i/o error, write'), noDescriptor, new BackgroundError('a flush failed')];
  assert.deepEqual(
    errors.map((error) => reopening.isWorthTrying(error)),
    [false, true, true],
  );
});

test('a trouble that lasts ends the node, and a later one gets its own time', async () => {
  const clock = manualClock();
  const reopening = new Reopening(clock, silentLogger);
  let attempts = 0;
  while (reopening.isWorthTrying(noDescriptor) && attempts < 100) {
    await Promise.all([reopening.pauseAfter(noDescriptor), clock.pass(1_000)]);
    attempts++;
  }
  assert.equal(attempts, 30);
  await clock.pass(120_000);
  assert.equal(reopening.isWorthTrying(noDescriptor), true);
});
