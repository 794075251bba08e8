/** No file escapes the rules by lying in a folder that the checker does not read. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readSources, root } from './sources.js';

test('the checker sees every file that git knows', { skip: !existsSync(join(root, '.git')) && 'not a clone' }, () => {
  const listed = execFileSync('git', ['ls-files', '*.ts', '*.tsx'], { cwd: root, encoding: 'utf8' });
  const known = listed.split('\n').filter((path) => path !== '' && existsSync(join(root, path)));
  const seen = new Set(readSources().map((source) => source.path));
  assert.deepEqual(
    known.filter((path) => !seen.has(path)),
    [],
  );
  assert.ok(known.length > 20, 'git knows the files');
});
