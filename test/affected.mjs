/** Finds the test files for changed files, by what each test imports and by its folder. Paths are from the root. */
import { spawnSync } from 'node:child_process';
import { basename, dirname } from 'node:path';
import { importsOf } from '../scripts/setup/needs-programs.mjs';
import { root } from '../scripts/setup/sources.mjs';

/** These tests read files or start programs, so no import leads from them to their subject. */
const byFolder = [
  [/\.md$/, ['docs.']],
  [/^(README\.md|client\/index\.ts|test\/selection\.mjs)$/, ['promises.']],
  [/^(\.ci|\.github)\/|^test\/\w+\.mjs$/, ['run.']],
  [
    /^(store\/(backup|engine|log|replica|restore|snapshot)|actors\/backup(-schedule)?|cli\/restore)\//,
    ['process/syncs/'],
  ],
  [/^(machines\/raft|actors\/(log|node|peers|raft)|store\/log|server\/serve)\//, ['process/faults/kill.']],
  [/^(common\/auth|server\/auth)\//, ['access/logins.', 'auth/every-way.']],
  [/^(transport\/etcd-api|server\/etcd-api)\//, ['conformance/etcd-api.']],
  [/^(store\/(apply|read)|actors\/(apply|requests))\//, ['conformance/store.']],
  [/^replica\//, ['process/edge/outages.']],
  [/^cli\/restore\//, ['cli/restore-']],
  [/^cli\/init\//, ['cli/init/']],
  [/^cli\/up\//, ['cli/up']],
  [/^doctor\//, ['cli/doctor/']],
];

function git(...words) {
  const { status, stdout, stderr, error } = spawnSync('git', words, { cwd: root, encoding: 'utf8' });
  if (status !== 0) throw new Error(`--changed needs git and a clone: ${error?.message ?? stderr.trim()}`);
  return stdout.split('\0').filter((line) => line !== '');
}

/** The files that differ from the last commit that HEAD shares with `base`, and those that git does not track yet. */
export const changedSince = (base) => [
  ...git('diff', '-z', '--name-only', '--no-renames', '--merge-base', base, '--'),
  ...git('ls-files', '-z', '--others', '--exclude-standard'),
];

/** For each file that a test reaches, the files that import it. */
function importersIn(tests) {
  const importers = new Map(tests.map((test) => [test, []]));
  for (const path of importers.keys()) {
    for (const imported of importsOf(path)) importers.set(imported, [...(importers.get(imported) ?? []), path]);
  }
  return importers;
}

/** The files that reach `source`, each with the number of imports between them. */
function distancesTo(source, importers) {
  const distances = new Map([[source, 0]]);
  for (const [path, distance] of distances) {
    for (const importer of importers.get(path) ?? []) {
      if (!distances.has(importer)) distances.set(importer, distance + 1);
    }
  }
  return distances;
}

/** The tests in the nearest folder of test/ that is named after one of the source's. */
function neighboursOf(source, tests) {
  for (let folder = dirname(source); folder !== '.' && folder !== 'test'; folder = dirname(folder)) {
    const found = tests.filter((test) => test.startsWith(`test/${folder.replace(/^test\//, '')}/`));
    if (found.length > 0) return found;
  }
  return [];
}

/** Tests of the source's name come first, then those of its folder. Both rank before any distance. */
function rankByPath(test, source) {
  const name = basename(source, '.ts');
  const folder = `test/${dirname(source)}`;
  const hasName = basename(test).startsWith(`${name}.`) || basename(test).startsWith(`${name}-`);
  if (hasName && test.startsWith(`test/${source.split('/')[0]}/`)) return -2;
  return dirname(test) === folder && folder.split('/').length > 2 ? -1 : undefined;
}

/**
 * The tests of `sources`, the nearest first. Nearly all tests reach the core, so one that imports a source only through
 * other files must pass `isWorthwhile`, unless it is named after the source or its folder, or the source is a helper.
 */
export function testsOf(sources, tests, isWorthwhile) {
  const importers = importersIn(tests);
  const ranks = new Map();
  for (const source of sources) {
    const distances = distancesTo(source, importers);
    const listed = byFolder.filter(([pattern]) => pattern.test(source)).flatMap(([, beginnings]) => beginnings);
    const names = [basename(source, '.ts'), ...dirname(source).split('/').slice(1).slice(-1)];
    const isNamedAlike = (test) => names.some((name) => test.includes(`/${name}.`) || test.includes(`/${name}/`));
    const isNear = (test) => distances.get(test) <= 1 || source.startsWith('test/') || isNamedAlike(test);
    const importing = tests.filter((test) => distances.has(test) && (isNear(test) || isWorthwhile(test)));
    const found = [...importing, ...tests.filter((test) => listed.some((each) => test.startsWith(`test/${each}`)))];
    const neighbours = neighboursOf(source, tests);
    const isUntested = !found.some((test) => isNear(test) || neighbours.includes(test)) && !source.endsWith('.md');
    for (const test of isUntested ? [...found, ...neighbours] : found) {
      const distance = Math.min(distances.get(test) ?? 2, isNamedAlike(test) ? 2 : Infinity);
      const rank = rankByPath(test, source) ?? distance;
      ranks.set(test, Math.min(ranks.get(test) ?? Infinity, rank));
    }
  }
  return [...ranks.keys()].sort((a, b) => ranks.get(a) - ranks.get(b) || a.localeCompare(b));
}
