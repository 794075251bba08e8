/** The parts of `npm run mutate` whose failure would let a missing test pass unnoticed. They need no Stryker. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { compile } from './load.js';
import { parseRecords, problemsOf } from './records.js';

test('a survivor needs a record, and a record needs a survivor', () => {
  const records = parseRecords('# A reason\nrecorded\ncaught now\n\n# Another\ngone\nnot run\n');
  const results = new Map(Object.entries({ recorded: null, missed: null, caught: 'a story', 'caught now': 'a story' }));
  const existing = new Map([...results.keys(), 'not run'].map((name) => [name, 'commit.ts:1']));
  assert.deepEqual(problemsOf(records, results, existing), [
    'No test catches this mutant of commit.ts:1:\nmissed',
    'Remove this record, since "a story" fails:\ncaught now',
    'This record matches no mutant:\ngone',
  ]);
});

test('every record has a reason', () => {
  assert.throws(() => parseRecords('# A reason\none\n\ntwo\n'), /no reason above it: two/);
  assert.ok(parseRecords(readFileSync('test/mutation/equivalent.txt', 'utf8')).size > 0);
});

test('each turn of a loop is counted', () => {
  let turns = 0;
  const module = compile('for (let i = 0; i < 2; i++) {}\nlet left = 3;\nwhile (left > 0) left--;');
  module({}, assert.fail, () => (turns += 1));
  assert.equal(turns, 5);
});
