/** The permissions of a data directory. */
import assert from 'node:assert/strict';
import { chmodSync, chownSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { prepareDirectory } from '../../server/options/data-directory.js';
import { PATH } from '../../store/identity-format.js';
import { temporaryDirectory } from '../support/directories.js';

process.umask(0o022);
const root = temporaryDirectory();
const modeOf = (path: string): number => statSync(path).mode & 0o7777;

function existing(mode: number, ...folders: string[]): string {
  const directory = temporaryDirectory();
  for (const name of ['store', ...folders]) mkdirSync(join(directory, name));
  writeFileSync(join(directory, PATH), '');
  chmodSync(directory, mode);
  return directory;
}

const prepared = (directory: string): number => modeOf(prepareDirectory(directory, (text) => assert.fail(text)));

test('a new data directory is private, and an existing one is made private', () => {
  assert.deepEqual([join(root, 'new/data'), existing(0o755)].map(prepared), [0o700, 0o700]);
});

test('a directory is made private even if it holds lost+found or similar system folders', () => {
  assert.equal(prepared(existing(0o755, 'lost+found', '.snapshot', '.Trash-1000')), 0o700);
});

test('group permissions that were set on purpose are kept', () => {
  assert.deepEqual([existing(0o2775), existing(0o750)].map(prepared), [0o2770, 0o750]);
});

test('a shared directory keeps its permissions with a warning, and only its store is made private', () => {
  const directories = [existing(0o1777), existing(0o755, 'www')];
  if (process.geteuid?.() === 0) {
    const foreign = existing(0o2777);
    chownSync(foreign, 1234, 0);
    directories.push(foreign);
  }
  for (const directory of directories) {
    const [before, warnings] = [modeOf(directory), [] as string[]];
    prepareDirectory(directory, (text) => warnings.push(text));
    assert.deepEqual([modeOf(directory), modeOf(join(directory, 'store'))], [before, 0o700]);
    assert.match(warnings.join(), /open to other users.*chmod o-rwx/);
  }
});
