/** quoratectl's code cache, on real files: only whole, current code of the same user is ever run. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { openCodeCache } from '../../../cli/quoratectl/launch/code-cache.js';
import { temporaryDirectory } from '../../support/directories.js';
import { outputOf, quoratectl } from '../../support/programs.js';

const user = process.geteuid?.() ?? 0;
const [source, code] = [Buffer.from('source 1'), Buffer.from('compiled code')];

function cachedFiles(home: string): string[] {
  const directory = join(home, '.cache', 'quoratectl');
  return fs.readdirSync(directory).map((name) => join(directory, name));
}

function filled() {
  const HOME = temporaryDirectory();
  const cache = openCodeCache({ HOME }, user);
  assert.ok(cache !== undefined);
  cache.write('main.cjs', source, code);
  assert.deepEqual(cache.read('main.cjs', source), code);
  return { HOME, cache, file: cachedFiles(HOME)[0] ?? '' };
}

test('the code of another source of the same length is not used', () => {
  assert.equal(filled().cache.read('main.cjs', Buffer.from('source 2')), undefined);
});

const faults: Record<string, (file: string) => void> = {
  empty: (file) => fs.truncateSync(file),
  torn: (file) => fs.truncateSync(file, fs.statSync(file).size - 1),
  changed: (file) => fs.writeFileSync(file, fs.readFileSync(file).fill(0, 40, 41)),
  'writable by others': (file) => fs.chmodSync(file, 0o620),
  'a link': (file) => {
    fs.renameSync(file, `${file}.target`);
    fs.symlinkSync(`${file}.target`, file);
  },
  'a named pipe': (file) => {
    fs.rmSync(file);
    execFileSync('mkfifo', [file]);
  },
  // Only root can give a file away.
  ...(user === 0 && { "another user's": (file: string) => fs.chownSync(file, 1, 1) }),
};

for (const [name, spoil] of Object.entries(faults)) {
  test(`a file that is ${name} is not used, and is replaced`, () => {
    const { cache, file } = filled();
    spoil(file);
    assert.equal(cache.read('main.cjs', source), undefined);
    cache.write('main.cjs', source, code);
    assert.deepEqual(cache.read('main.cjs', source), code);
  });
}

test('a directory that another user owns or can write is not used', () => {
  const { HOME, file } = filled();
  assert.equal(openCodeCache({ HOME }, user + 1), undefined);
  fs.chmodSync(dirname(file), 0o777);
  assert.equal(openCodeCache({ HOME }, user), undefined);
});

test("nothing is created in another user's home, without a home, or when turned off", () => {
  const HOME = temporaryDirectory();
  assert.equal(openCodeCache({ HOME }, user + 1), undefined);
  assert.equal(openCodeCache({}, user), undefined);
  assert.equal(openCodeCache({ HOME: join(HOME, 'missing') }, user), undefined);
  assert.equal(openCodeCache({ HOME, NODE_DISABLE_COMPILE_CACHE: '1' }, user), undefined);
  assert.deepEqual(fs.readdirSync(HOME), []);
});

test('quoratectl writes its code cache once, and again after the cache was truncated', async () => {
  const HOME = temporaryDirectory();
  const run = async (): Promise<number[]> => {
    assert.match(await outputOf(quoratectl(['version'], { wholeEnv: { HOME } })), /^quoratectl version/);
    return cachedFiles(HOME).map((file) => fs.statSync(file).ino);
  };
  const written = await run();
  assert.ok(written.length > 0);
  assert.deepEqual(await run(), written);
  for (const file of cachedFiles(HOME)) fs.truncateSync(file, 100);
  await run();
  for (const file of cachedFiles(HOME)) assert.ok(fs.statSync(file).size > 100);
});
