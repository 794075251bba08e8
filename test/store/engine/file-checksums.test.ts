/** Which data files are held to their checksums, and from when on. */
import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { openChecksums } from '../../../store/engine/file-checksums.js';
import { DamagedStateError } from '../../../store/errors.js';
import { temporaryDirectory } from '../../support/directories.js';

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
