/** Differences between values: JSON by field, text by line, and bytes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { editsBetween } from '../../../client/history/edits.js';
import { diffValues } from '../../../client/index.js';
import { chanceFrom } from '../../common/codec-values.js';

function fields(old: string, next: string): string[] {
  const difference = diffValues(old, next);
  if (difference.kind === 'same') return [];
  assert.ok(difference.kind === 'json');
  return difference.changes.map(({ path, before, after }) => `${path} ${before ?? '-'} ${after ?? '-'}`);
}

const jsonCases: readonly (readonly [name: string, before: string, after: string, ...changes: string[]])[] = [
  ['fields', '{"a":{"b":1},"c":null}', '{"a":{"b":2},"d":[ 1 ]}', '.a.b 1 2', '.c null -', '.d - [1]'],
  ['big numbers', '[9007199254740992]', '[9007199254740993]', '.[0] 9007199254740992 9007199254740993'],
  ['numbers as written', '[1e999,1]', '[2e999,1.0]', '.[0] 1e999 2e999', '.[1] 1 1.0'],
  ['inherited names', '{"__proto__":{"x":1}}', '{"__proto__":{},"toString":1}', '.__proto__.x 1 -', '.toString - 1'],
  ['other names', '{"a.b":{"":1}}', '{"a.b":{"":"1"}}', '.["a.b"][""] 1 "1"'],
  ['formatting', '{"a":"é","b":[]}', ' {\r\n\t"b": [ ], "\\u0061": "\\u00e9"}\n'],
  ['white space in strings', '["\\" ]"]', '["\\"]"]', '.[0] "\\" ]" "\\"]"'],
  ['an insertion and a removal', '[1,{"a":2},3]', '[0,1,{"a":2}]', '.[0] - 0', '.[2] 3 -'],
  ['punctuation in strings', '{"a:b":"\\\\","c":"\\":"}', '{"a:b":"\\\\","c":":"}', '.c "\\":" ":"'],
  ['a whole object', '[]', '[{"a": [1, "\\u0062"], "b": {}}]', '.[0] - {"a":[1,"\\u0062"],"b":{}}'],
  ['another type', '{}', '[]', '. {} []'],
];
for (const [name, before, after, ...changes] of jsonCases) {
  test(`JSON: ${name}`, () => assert.deepEqual(fields(before, after), changes));
}

test('JSON is compared by line if it repeats a name, is too deep, or has too many values or too long paths', () => {
  const nested = (depth: number, inner: number): string => '['.repeat(depth) + inner + ']'.repeat(depth);
  assert.deepEqual(fields(nested(64, 1), nested(64, 2)), [`.${'[0]'.repeat(64)} 1 2`]);
  for (const depth of [65, 50_000]) assert.equal(diffValues(nested(depth, 1), nested(depth, 2)).kind, 'text');
  assert.equal(diffValues('[{"a":1,"a":2}]', '[{"a":2}]').kind, 'text');
  assert.equal(diffValues('[]', `[${'0,'.repeat(300_000)}0]`).kind, 'text');
  const named = (item: number): string => JSON.stringify({ ['n'.repeat(100_000)]: Array(1_000).fill(item) });
  assert.equal(diffValues(named(1), named(2)).kind, 'text');
});

test('random JSON has changes exactly when its parsed values differ', () => {
  const { below, pick } = chanceFrom(1);
  const draw = (depth: number): unknown => {
    if (below(depth) === 0) return pick([0, '0', null, '\\', ' ,']);
    const items = Array.from({ length: below(3) }, () => draw(depth - 1));
    return pick([items, Object.fromEntries(items.map((item) => [pick(['a', '"']), item]))]);
  };
  for (let n = 0; n < 2_000; n++) {
    const [a, b] = [[draw(3)], [draw(3)]];
    assert.equal(fields(JSON.stringify(a), JSON.stringify(b, null, 1)).length === 0, isDeepStrictEqual(a, b));
  }
});

test('the hunks of random texts lead from one to the other', () => {
  const { below, pick } = chanceFrom(2);
  const line = (): string => pick(['a\n', 'a\r\n', '\n', `${below(30)}\n`]);
  for (let n = 0; n < 500; n++) {
    const lines = Array.from({ length: below(40) }, line);
    const after = lines.map((each) => (below(8) > 0 ? each : pick(['', line(), each + line()]))).join('') + 'end';
    const difference = diffValues(lines.join(''), after);
    assert.ok(difference.kind === 'text');
    const before = [...lines];
    for (const hunk of difference.hunks) {
      const without = (other: string) => hunk.lines.filter(({ type }) => type !== other).map(({ text }) => text);
      const old = without('added');
      assert.deepEqual(before.slice(hunk.beforeLine - 1).slice(0, old.length), old);
      assert.deepEqual(lines.splice(hunk.afterLine - 1, old.length, ...without('removed')), old);
    }
    assert.equal(lines.join(''), after);
  }
});

test('the search stops at its budget with edits that are correct', () => {
  const [before, after] = [
    [0, 1, 2, 3, 4],
    [0, 4, 1, 2, 3],
  ];
  assert.deepEqual(editsBetween(before, after, { comparisons: 100 }), [
    { before: 1, after: 1, removed: 0, added: 1 },
    { before: 4, after: 5, removed: 1, added: 0 },
  ]);
  assert.deepEqual(editsBetween(before, after, { comparisons: 3 }), [{ before: 1, after: 1, removed: 4, added: 4 }]);
});

test('binary values give the bytes that differ', () => {
  const changesOf = (a: Uint8Array, b: Uint8Array): string[] => {
    const difference = diffValues(a, b);
    assert.ok(difference.kind === 'binary');
    return difference.changes.map(({ offset, before, after }) => `${offset}: ${before.join()} > ${after.join()}`);
  };
  const zeros = new Uint8Array(40);
  assert.deepEqual(changesOf(zeros, zeros.with(1, 7).with(3, 8).with(39, 9)), ['1: 0,0,0 > 7,0,8', '39: 0 > 9']);
  assert.deepEqual(changesOf(zeros, new Uint8Array(41)), ['40:  > 0']);
  assert.deepEqual(changesOf(Uint8Array.of(255, 1, 2, 3), Uint8Array.of(255, 3)), ['1: 1,2 > ']);
});

test('an absent key differs from an empty value, and broken JSON is text', () => {
  const kinds = [diffValues(null, null), diffValues('', ''), diffValues(null, ''), diffValues('{}', '{')];
  assert.deepEqual(
    kinds.map(({ kind }) => kind),
    ['same', 'same', 'text', 'text'],
  );
});
