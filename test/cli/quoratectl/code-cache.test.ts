/** quoratectl keeps its compiled code only where no other user can change it. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../support/directories.js';
import { outputOf, quoratectl } from '../../support/programs.js';

const cacheIn = (home: string): string => join(home, '.cache', 'quoratectl');

/** Runs a command, and returns the files that are then below `HOME`. */
async function filesAfterRun(HOME: string, env = {}): Promise<string[]> {
  const wholeEnv = { HOME, TMPDIR: HOME, ...env };
  assert.match(await outputOf(quoratectl(['version'], { wholeEnv })), /^quoratectl version/);
  const entries = fs.readdirSync(HOME, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
}

test('the cache is private, and is written again after it was truncated', async () => {
  const home = temporaryDirectory();
  const files = await filesAfterRun(home);
  assert.ok(files.length > 0 && files.every((file) => file.startsWith(cacheIn(home))), files.join());
  assert.equal(fs.statSync(cacheIn(home)).mode & 0o777, 0o700);
  for (const file of files) fs.truncateSync(file, 30);
  for (const file of await filesAfterRun(home)) assert.ok(fs.statSync(file).size > 30);
});

test('a directory that others can write is not used', async () => {
  const home = temporaryDirectory();
  fs.mkdirSync(cacheIn(home), { recursive: true });
  fs.chmodSync(cacheIn(home), 0o777);
  assert.deepEqual(await filesAfterRun(home), []);
});

test("nothing is created in another user's home, without a home, or when turned off", async () => {
  const home = temporaryDirectory();
  const asOtherUser = `--import=data:text/javascript,process.geteuid=()=>${fs.statSync(home).uid + 1}`;
  const cases = [{ NODE_OPTIONS: asOtherUser }, { HOME: join(home, 'missing') }, { NODE_DISABLE_COMPILE_CACHE: '1' }];
  for (const env of cases) await filesAfterRun(home, env);
  assert.deepEqual(fs.readdirSync(home), []);
});
