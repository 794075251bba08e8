/** scripts/transpile.mjs in a project of its own, and the maps of the bundle. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../support/directories.js';

function newProject() {
  const root = temporaryDirectory();
  for (const name of ['scripts/transpile.mjs', 'scripts/setup', 'tsconfig.json'])
    fs.cpSync(name, join(root, name), { recursive: true });
  fs.symlinkSync(resolve('node_modules'), join(root, 'node_modules'));
  fs.writeFileSync(join(root, 'package.json'), '{ "type": "module" }');
  fs.mkdirSync(join(root, 'common'));
  const node = (script: string) => spawnSync(process.execPath, [script], { cwd: root, encoding: 'utf8' });
  const source = (name: string): string => join(root, 'common', name);
  const buildAndRun = () => {
    const built = node('scripts/transpile.mjs');
    return built.status === 0 ? node('dist/common/main.js') : built;
  };
  return { source, buildAndRun };
}

test('an older copy of a source is compiled, and a renamed source leaves no output to import', () => {
  const { source, buildAndRun } = newProject();
  fs.writeFileSync(source('main.ts'), "import './word.js';");
  fs.writeFileSync(source('word.ts'), "console.log('edited' as string);");
  assert.equal(buildAndRun().stdout, 'edited\n');

  // As after a build while the clock was ahead.
  fs.utimesSync(source('../dist/common/word.js'), 4e9, 4e9);
  fs.writeFileSync(source('word.ts'), "console.log('restored');");
  fs.utimesSync(source('word.ts'), 0, 0);
  assert.equal(buildAndRun().stdout, 'restored\n');

  fs.renameSync(source('word.ts'), source('other.ts'));
  assert.match(buildAndRun().stderr, /ERR_MODULE_NOT_FOUND/);
});

test('a source with `using` runs without a package of helpers, and a syntax error names its line', () => {
  const { source, buildAndRun } = newProject();
  fs.writeFileSync(source('main.ts'), "{ using held = { [Symbol.dispose]: () => console.log('disposed') }; }");
  assert.equal(buildAndRun().stdout, 'disposed\n');

  fs.writeFileSync(source('main.ts'), '\nconst broken = {;');
  const { status, stderr } = buildAndRun();
  assert.equal(status, 1);
  assert.match(stderr, /common\/main\.ts:2/);
});

test("the bundle's maps lead to the sources", () => {
  assert.match(fs.readFileSync('dist/bundle/quorate.js.map', 'utf8'), /"\.\.\/\.\.\/cli\/main\.ts"/);
});
