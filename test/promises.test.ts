/** `npm test` selects a test of each guarantee of the README, and of each recipe that the client exports. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';

const { isSelected } = (await import(pathToFileURL('test/selection.mjs').href)) as {
  isSelected: (path: string, suite: undefined, words: string[]) => boolean;
};
const read = (path: string): string => readFileSync(path, 'utf8');
const isRun = (path: string): boolean => existsSync(`test/${path}`) && isSelected(path, undefined, []);

/** Some words of each guarantee, and its tests. */
const testsOfGuarantees: Readonly<Record<string, readonly string[]>> = {
  'acknowledged write': ['process/faults/kill', 'process/syncs/syncs', 'store/log/raft-log-power'],
  linearizable: ['process/faults/chaos', 'simulation/one-seed'],
  minority: ['process/faults/minority'],
  'applied once': ['store/request-records', 'simulation/programs'],
  overloaded: ['actors/requests/limits/overload', 'process/overload/order'],
  'safety properties': ['model-check/near-starts'],
  'as in etcd': ['conformance/store', 'conformance/etcd-api'],
};

/** The first cell of each row of the README's table. */
function guarantees(): string[] {
  const [, section = ''] = /^## Guarantees$([^]*?)^## /m.exec(read('README.md')) ?? [];
  const [, ...rows] = section.match(/(?<=^\| )[^|]+/gm) ?? [];
  return rows;
}

test("the list above has each of the README's guarantees, and no other", () => {
  const rows = guarantees();
  const listed = Object.keys(testsOfGuarantees);
  const unlisted = rows.filter((row) => !listed.some((words) => row.includes(words)));
  const gone = listed.filter((words) => !rows.some((row) => row.includes(words)));
  assert.deepEqual({ unlisted, gone }, { unlisted: [], gone: [] });
});

test('npm test runs the tests of each guarantee', () => {
  const leftOut = Object.values(testsOfGuarantees)
    .flat()
    .filter((name) => !isRun(`${name}.test.ts`));
  assert.deepEqual(leftOut, []);
});

/** The functions that the client exports from its recipes and views. */
function recipes(): string[] {
  const lists = read('client/index.ts').match(/(?<=^export {)[^}]+(?=} from '\.\/(recipes\/|values\/view))/gm) ?? [];
  const names = lists.flatMap((list) => list.split(',')).map((name) => name.trim());
  const functions = names.filter((name) => /^[a-z]\w*$/.test(name));
  assert.ok(functions.includes('createMutex') && functions.includes('createTaskScheduler'), 'the exports were found');
  return functions;
}

/** The recipes that no file in this folder of test/ calls, among those that count. */
function uncalledIn(folder: string, counts: (path: string) => boolean): string[] {
  const sources = readdirSync(`test/${folder}`, { recursive: true, encoding: 'utf8' })
    .map((name) => `${folder}/${name}`)
    .filter(counts)
    .map((path) => read(`test/${path}`));
  return recipes().filter((name) => !sources.some((source) => new RegExp(`\\b${name}[(<]`).test(source)));
}

test("npm test runs one of the client's tests of each recipe", () => {
  const isRunTest = (path: string): boolean => path.endsWith('.test.ts') && isRun(path);
  assert.deepEqual(uncalledIn('client', isRunTest), []);
});

test('npm test runs simulated programs that use each recipe', () => {
  assert.ok(isRun('simulation/programs.test.ts'));
  const isSource = (path: string): boolean => path.endsWith('.ts');
  assert.deepEqual(uncalledIn('simulation/programs', isSource), []);
});
