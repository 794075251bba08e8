/** Which data files are held to their checksums, and from when on. */
import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { openChecksums } from '../../../store/engine/file-checksums.js';
import { DamagedStateError } from '../../../store/errors.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { temporaryDirectory } from '../../support/directories.js';
import { forSeeds } from '../../support/seeds.js';

const END = Buffer.from('f7cff485b741e288', 'hex');

test('a data file that changes after it was written is damaged', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, '000007.sst');
  writeFileSync(file, Buffer.concat([Buffer.from('rows'), END]));
  await (await openChecksums(directory)).update();
  await openChecksums(directory);
  writeFileSync(file, Buffer.concat([Buffer.from('rowz'), END]));
  await assert.rejects(openChecksums(directory), DamagedStateError);
});

test('a data file that is still being written has no checksum yet', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, '000007.sst');
  writeFileSync(file, 'the first rows of many');
  const checksums = await openChecksums(directory);
  await checksums.update();
  appendFileSync(file, Buffer.concat([Buffer.from(', and the last'), END]));
  await openChecksums(directory);
  await checksums.update();
  assert.match(readFileSync(join(directory, 'CHECKSUMS'), 'utf8'), /^000007\.sst /m);
  await openChecksums(directory);
});

test('a data file in the place of a lost one of the same name has a checksum of its own', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, '000007.sst');
  writeFileSync(file, Buffer.concat([Buffer.from('lost with the crash'), END]));
  await (await openChecksums(directory)).update();
  const checksums = await openChecksums(directory);
  rmSync(file);
  writeFileSync(file, Buffer.concat([Buffer.from('written after it'), END]));
  await checksums.update();
  await openChecksums(directory);
});

function flipBit(path: string, at: (length: number) => number): void {
  const content = readFileSync(path);
  const position = at(content.length);
  content.writeUInt8(content.readUInt8(position) ^ 1, position);
  writeFileSync(path, content);
}

test('a flipped bit is damage in a data file of any size and any earlier start, and never in the list', () =>
  forSeeds(2, async (seed) => {
    const chance = createChance(seed);
    const directory = temporaryDirectory();
    const files: string[] = [];
    for (const bytes of chance.shuffled([10, 5_000, 1_500_000])) {
      const checksums = await openChecksums(directory);
      const file = join(directory, `${bytes}.sst`);
      writeFileSync(file, Buffer.concat([Buffer.alloc(bytes), END]));
      files.push(file);
      await checksums.update();
    }
    for (const file of files) {
      for (const at of [() => 0, (length: number) => length - 1]) {
        flipBit(file, at);
        await assert.rejects(openChecksums(directory), DamagedStateError);
        flipBit(file, at);
      }
    }
    flipBit(join(directory, 'CHECKSUMS'), (length) => length - chance.below(2, 6));
    await openChecksums(directory);
  }));
