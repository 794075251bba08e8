/**
 * The mark by which a compiled add-on prefers its own symbols: set once, only where it fits, and nothing else moves.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../support/directories.js';

const script = new URL('../../../scripts/bind-locally.mjs', import.meta.url);
const { bindLocally, bindPrebuilds, loadBound } = (await import(script.href)) as {
  readonly bindLocally: (path: string) => boolean;
  readonly bindPrebuilds: (folder: string) => boolean;
  readonly loadBound: <T>(folder: string, load: () => T) => Promise<T>;
};

const binary = fileURLToPath(
  new URL('../../../node_modules/rocksdb/prebuilds/linux-x64/node.napi.glibc.node', import.meta.url),
);
const isOurs = process.platform === 'linux' && process.arch === 'x64' && existsSync(binary);
const skip = isOurs ? false : 'no ready-made binary for this machine';
const directory = temporaryDirectory();

const copy = join(directory, 'binding.node');
const mark = Buffer.from('10000000000000000000000000000000', 'hex');

test('the mark is set in a spare entry, once, and the file loads', { skip }, () => {
  copyFileSync(binary, copy);
  assert.equal(bindLocally(copy), true);
  const marked = readFileSync(copy);
  assert.equal(bindLocally(copy), true);
  assert.deepEqual(readFileSync(copy), marked);
  assert.ok(marked.includes(mark), 'DT_SYMBOLIC stands in the file');
  execFileSync(process.execPath, ['-e', `require(${JSON.stringify(copy)})`]);
});

test('a package is marked whole; one without a binary for this processor is told apart', { skip }, () => {
  const prebuilds = join(directory, 'package', 'prebuilds');
  assert.equal(bindPrebuilds(join(directory, 'package')), false);
  for (const machine of ['linux-other', 'linux-x64']) {
    mkdirSync(join(prebuilds, machine), { recursive: true });
    copyFileSync(binary, join(prebuilds, machine, 'node.node'));
    assert.equal(bindPrebuilds(join(directory, 'package')), machine === 'linux-x64');
    assert.ok(readFileSync(join(prebuilds, machine, 'node.node')).includes(mark));
  }
});

test('a package as it is published is loaded from a marked copy, which is gone afterwards', { skip }, async () => {
  const [folder, file] = [join(directory, 'published'), 'prebuilds/linux-x64/node.node'];
  const marked = readFileSync(copy);
  const published = Buffer.from(marked);
  published[marked.indexOf(Buffer.concat([mark, Buffer.alloc(16)]), dynamicStart(marked))] = 0;
  mkdirSync(join(folder, 'prebuilds', 'linux-x64'), { recursive: true });
  writeFileSync(join(folder, file), published);
  const loaded = (): string => join(process.env['ROCKSDB_PREBUILD'] ?? folder, file);
  const [path, bytes] = await loadBound(folder, () => [loaded(), readFileSync(loaded())] as const);
  assert.ok(bytes.equals(marked) && !existsSync(path) && readFileSync(join(folder, file)).equals(published));
  bindPrebuilds(folder);
  assert.equal(await loadBound(folder, loaded), join(folder, file));
});

/** Where an ELF file's dynamic section begins. */
function dynamicStart(file: Buffer): number {
  let at = file.readUInt32LE(32);
  while (file.readUInt32LE(at) !== 2) at += file.readUInt16LE(54);
  return file.readUInt32LE(at + 8);
}

test('what is no such file stays as it is', () => {
  const other = join(directory, 'other.node');
  for (const content of ['', 'not a binary', '\x7fELF\x01\x01 of 32 bits']) {
    writeFileSync(other, content, 'latin1');
    assert.equal(bindLocally(other), false);
    assert.equal(readFileSync(other, 'latin1'), content);
  }
});
