/** The runner's check of skips, on a copy of it with test files of its own. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

/** Runs one test file that has a passing test and `source`. */
function run(name: string, source: string, TEST_SKIPS?: string) {
  const root = mkdtempSync(join(tmpdir(), 'quorate-runner-'));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  try {
    write(`test/${name}.test.ts`, '');
    write(`dist/test/${name}.test.js`, `const { describe, test } = require('node:test'); test('runs'); ${source}`);
    for (const file of ['test/run.mjs', 'test/skips.mjs']) cpSync(file, join(root, file));
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined, TEST_SKIPS };
    return spawnSync(process.execPath, [join(root, 'test/run.mjs')], { env, encoding: 'utf8' });
  } finally {
    rmSync(root, { recursive: true });
  }
}

const skips = {
  'a test': `test('it', { skip: 'no Chromium' });`,
  'a test without a reason': `test('it', { skip: true });`,
  'a test that has begun': `test('it', (t) => t.skip('no etcd'));`,
  'a test in a suite': `describe('all', () => { test('it', { skip: 'no etcd' }); });`,
  'a whole suite': `describe('it', { skip: 'no Chromium' }, () => { test('inner'); });`,
};

for (const [what, source] of Object.entries(skips)) {
  test(`the skip of ${what} fails the run only with TEST_SKIPS=listed`, () => {
    assert.equal(run('some', source).status, 0);
    const { status, stdout } = run('some', source, 'listed');
    assert.equal(status, 1);
    assert.match(stdout, /✖ some\.test\.js skipped what test\/skips\.mjs does not list:\n {2}it /);
  });
}

test('a listed skip passes, but only in its file and for its reason', () => {
  const skipped = (reason: string): string => `test('it', { skip: '${reason}' });`;
  assert.equal(run('conformance/etcd', skipped('since 3.5: it is new'), 'listed').status, 0);
  assert.equal(run('conformance/quorate', skipped('since 3.5: it is new'), 'listed').status, 1);
  assert.equal(run('conformance/etcd', skipped('no etcd on PATH'), 'listed').status, 1);
});

test('.ci/run turns the check on', () => {
  assert.match(readFileSync('.ci/run', 'utf8'), /^export TEST_SKIPS=listed$/m);
});
