/** The compliance suites on real files. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { FileDisk } from '../../../store/engine/file-disk.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { describeDisk } from '../../compliance/disk.suite.js';
import { describeLog } from '../../compliance/log.suite.js';
import { temporaryDirectory } from '../../support/directories.js';
import { memoryDisk } from './memory-disk.js';

const fileDisk = () => new FileDisk(join(temporaryDirectory(), 'n1'));

describeDisk('files', fileDisk);
describeDisk('the tests’ own', memoryDisk);
describeLog('files', fileDisk);
describeLog('the tests’ own disk', memoryDisk);

test('an open file knows its size after any writes and cuts', async () => {
  const chance = createChance(1);
  const disk = fileDisk();
  await disk.makeDirectory('.');
  const file = await disk.open('file');
  const changes = [
    (at: number) => file.write(chance.bytes(20), at),
    (at: number) => file.writeSynced(chance.bytes(20), at),
    (at: number) => file.allocate(at),
    (at: number) => file.truncate(at),
  ];
  for (let step = 0; step < 30; step++) {
    await chance.pick(changes)(chance.below(0, 200));
    assert.equal(file.size, await disk.size('file'));
  }
  await file.close();
});
