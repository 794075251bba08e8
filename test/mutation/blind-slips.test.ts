/** Plants each slip of the blind trials in a copy of the built checkout. The test file that it names must fail. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { plant } from '../simulation/variants/slips/plant-slip.js';
import { temporaryDirectory } from '../support/directories.js';
import { blindSlips } from './blind-slips.js';

const copy = temporaryDirectory();
const LINKED = ['node_modules', '.cache'];
const LEFT_OUT = ['.git', 'release', 'test-artefacts'];
mkdirSync('.cache', { recursive: true });
for (const name of readdirSync('.').filter((each) => !LEFT_OUT.includes(each))) {
  if (LINKED.includes(name)) symlinkSync(resolve(name), join(copy, name));
  else cpSync(name, join(copy, name), { recursive: true });
}

/** The name of the file's first test that fails in the copy. The file runs at the size that `.ci/run` gives it. */
async function firstFailure(file: string): Promise<string | undefined> {
  const env = { ...process.env, TEST_SIZE: 'small' };
  const runner = spawn(process.execPath, ['test/run.mjs', `test/${file}`], { cwd: copy, env });
  const closed = once(runner, 'close');
  let failure: string | undefined;
  for await (const line of createInterface(runner.stdout)) {
    failure ??= /✖ (.*)/.exec(line)?.[1];
    if (failure !== undefined && !runner.killed) runner.kill();
  }
  const [code] = await closed;
  assert.ok(code === 0 || failure !== undefined, `${file} did not run`);
  assert.doesNotMatch(failure ?? '', /^\S+\.test\.js /, 'the file has failed, but none of its tests');
  return failure;
}

// These come first, while the copy's bundle has no slip.
for (const file of new Set(blindSlips.map(({ caughtBy }) => caughtBy))) {
  test(`without a slip, ${file} passes in the copy`, async () => {
    assert.equal(await firstFailure(file), undefined);
  });
}

for (const slip of blindSlips) {
  test(`slip is caught: ${slip.name}`, async (t) => {
    const module = await plant(slip, join(copy, 'dist'));
    t.after(() => cpSync(join('dist', module), join(copy, 'dist', module)));
    // Real nodes run the bundle, and not the modules.
    execFileSync(process.execPath, ['scripts/bundle.mjs'], { cwd: copy });
    const failure = await firstFailure(slip.caughtBy);
    assert.ok(failure !== undefined, `${slip.caughtBy} passes with this slip: ${slip.breaks}`);
    t.diagnostic(failure);
  });
}
