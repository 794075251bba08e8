/** Small files that must last, and the directories that lead to them. */
import assert from 'node:assert/strict';
import { chmodSync, fstatSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { FileDisk, replaceFileAt } from '../../../store/engine/file-disk.js';
import { replaceFile } from '../../../store/engine/replace-file.js';
import { temporaryDirectory } from '../../support/directories.js';
import { memoryDisk } from './memory-disk.js';

async function handlePrototype(): Promise<FileHandle> {
  const handle = await open(tmpdir());
  await handle.close();
  return Object.getPrototypeOf(handle) as FileHandle;
}

test('a failed write or sync leaves the old content, and its leftover does no harm', async () => {
  for (const operation of ['write', 'sync'] as const) {
    const disk = memoryDisk();
    await replaceFile(disk, 'file', 'old');
    disk.fail(operation, 'EIO');
    await assert.rejects(replaceFile(disk, 'file', 'a much longer text'), { code: 'EIO' });
    assert.equal(String(disk.files.get('file')), 'old\n');
    await replaceFile(disk, 'file', 'new');
    assert.deepEqual([...disk.files].map(String), ['file,new\n']);
  }
});

test('a file is private and synced, with each directory above it, whoever made that', async (t) => {
  const root = temporaryDirectory();
  mkdirSync(join(root, 'a/b'), { recursive: true });
  const synced: number[] = [];
  const prototype = await handlePrototype();
  for (const method of ['sync', 'datasync'] as const) {
    t.mock.method(prototype, method, async function (this: FileHandle) {
      synced.push(fstatSync(this.fd).ino);
    });
  }
  const file = join(root, 'a/b/c/key');
  await replaceFileAt(file, 'secret');
  assert.deepEqual([readFileSync(file, 'utf8'), statSync(file).mode & 0o777], ['secret', 0o600]);
  const inodeOf = (path: string): number => statSync(join(root, path)).ino;
  assert.deepEqual(synced.slice(0, 3), ['a/b', 'a', '.'].map(inodeOf));
  assert.deepEqual(synced.slice(-2), ['a/b/c/key', 'a/b/c'].map(inodeOf));
});

test('a parent that cannot be opened is no obstacle', async () => {
  const root = temporaryDirectory();
  chmodSync(root, 0o333);
  const isRoot = process.geteuid?.() === 0;
  if (isRoot) process.seteuid?.(65_534);
  try {
    await new FileDisk(join(root, 'data')).makeDirectory('log');
  } finally {
    if (isRoot) process.seteuid?.(0);
    chmodSync(root, 0o700);
  }
  assert.deepEqual(readdirSync(join(root, 'data')), ['log']);
});

test('a file system that cannot sync directories is no obstacle, but one that fails is', async (t) => {
  const file = join(temporaryDirectory(), 'file');
  let code = '';
  t.mock.method(await handlePrototype(), 'sync', () => Promise.reject(Object.assign(new Error(code), { code })));
  for (code of ['EINVAL', 'EPERM', 'ENOTSUP']) await replaceFileAt(file, 'text');
  code = 'EIO';
  await assert.rejects(replaceFileAt(file, 'text'), { code });
});

test('writers that share a file leave the whole content of one', async () => {
  const root = temporaryDirectory();
  const texts = ['a', 'bb', 'ccc', 'dddd'];
  await Promise.all(texts.map((text) => replaceFileAt(join(root, 'file'), text, true)));
  assert.ok(texts.includes(readFileSync(join(root, 'file'), 'utf8')));
  assert.deepEqual(readdirSync(root), ['file']);
});
