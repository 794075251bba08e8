/** How `--limits-file` is parsed, matched against keys and users, and reloaded. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fromText } from '../../../common/base/bytes.js';
import { LimitsFile, readLimitsFile } from '../../../server/options/limits-file.js';
import { temporaryDirectory } from '../../support/directories.js';

const directory = temporaryDirectory();
const file = join(directory, 'limits.yaml');
const read = (text: string) => (writeFileSync(file, text), readLimitsFile(file));

test('a key matches the rule of each of its prefixes, and a named rule inherits from the wildcard rule', () => {
  const rules = read(`
    prefixes:
      /t/:
      /t/*/: { bytes: 1KiB, keys: 5, watchers: 0 }
      /t/big/: { bytes: 1MB, keys: unlimited }
    users: { '*': { watchers: 1 }, ann: { writes_per_second: 2 } }`);
  const of = (key: string) => rules.ofKey(fromText(key)).map(({ rule, length }) => [key.slice(0, length), rule.values]);
  assert.deepEqual(of('/t/a/b/c'), [
    ['/t/', {}],
    ['/t/a/', { bytes: 1024, keys: 5, watchers: 0 }],
  ]);
  assert.deepEqual(of('/t/big/')[1], ['/t/big/', { bytes: 1e6, watchers: 0 }]);
  assert.deepEqual(
    ['/t', '/t/a', '/t/big/k', '/t/*/k'].map((key) => of(key).length),
    [0, 1, 2, 2],
  );
  assert.deepEqual(rules.ofUser('ann')?.values, { 'writes-per-second': 2, watchers: 1 });
  assert.deepEqual(rules.ofUser('bob')?.values, { watchers: 1 });
});

test('the digest depends on the rules, and not on their spelling or order', () => {
  const { digest } = read('prefixes: { a: { bytes: 1KiB }, b: {} }');
  assert.equal(read('prefixes: { b: {}, a: { bytes: 1024 } } # same').digest, digest);
  assert.notEqual(read('prefixes: { b: {}, a: { bytes: 1025 } }').digest, digest);
});

test('a limits file with a mistake or a rule that cannot work is rejected', () => {
  for (const [text, error] of [
    ['# nothing', /is empty/],
    ['prefixes:', /is empty/],
    ['prefix: {}', /did you mean prefixes/],
    ['prefixes: [a]', /name: value/],
    ['prefixes: { a: { byte: 1 } }', /did you mean bytes/],
    ['prefixes: { a: { bytes: } }', /a size such as/],
    ['prefixes: { a: { keys: -1 } }', /a whole number/],
    ['prefixes: { a: { keys: 50,000 } }', /unknown key "000"/],
    ['prefixes: { a: { keys: 1, KEYS: 2 } }', /twice/],
    ['prefixes: { a: {}, a: {} }', /DUPLICATE_KEY/],
    ['prefixes: { /a/*: {} }', /a slash must follow/],
    ['users: { ann: { bytes: 1 } }', /keys have no owner/],
    ['users: { root: {} }', /do not apply to root/],
    ['users: { team-*: {} }', /full user name/],
    ['users:\n  *: { watchers: 1 }', /in quotes/],
  ] as const)
    assert.throws(() => read(text), error, text);
});

test('the old rules stay while the file changes, and while it is empty, invalid or missing', async () => {
  read('users: { a: { watchers: 1 } }');
  let warnings = 0;
  const source = new LimitsFile(file, { info: () => undefined, warn: () => void warnings++, error: () => undefined });
  const after = async (text: string | null, checks: number) => {
    if (text === null) rmSync(file);
    else writeFileSync(file, text);
    for (let n = 0; n < checks; n++) await source.check();
    return [source.rules.ofUser('a')?.values.watchers, source.error !== ''];
  };
  assert.deepEqual(await after('users:\n a:\n  watchers: 2', 1), [1, false]);
  assert.deepEqual(await after('users:\n a:\n  watchers: 200', 2), [200, false]);
  for (const text of ['', 'users: { a: {', null]) assert.deepEqual(await after(text, 4), [200, true]);
  assert.equal(warnings, 3);
  assert.deepEqual(await after('prefixes: {}', 2), [undefined, false]);
});
