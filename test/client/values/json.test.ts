/** The warning about what JSON drops or changes: for which values it comes, and that it comes once. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { runInNewContext } from 'node:vm';
import { toJson } from '../../../client/recipes/records.js';

function warningsOf(t: TestContext): string[] {
  const warnings: string[] = [];
  t.mock.method(process, 'emitWarning', (text: string) => warnings.push(text));
  return warnings;
}

class Money {
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

class Point {
  readonly x = 1;
}

const LOSSES: readonly (readonly [unknown, string])[] = [
  [new Map([[1, 2]]), 'it is of type Map'],
  [{ deep: [{ ids: new Set([1]) }] }, '"ids" is of type Set'],
  [runInNewContext('({ other: new WeakMap() })'), '"other" is of type WeakMap'],
  [[1, undefined], '"1" is undefined'],
  [{ ratio: NaN }, '"ratio" is NaN'],
  [{ limit: -Infinity }, '"limit" is -Infinity'],
  [{ run: () => 1 }, '"run" is a function'],
  [{ kind: Symbol('x') }, '"kind" is a symbol'],
  [{ error: new Error('x') }, '"error" is of type Error'],
  [{ pattern: /x/ }, '"pattern" is of type RegExp'],
  [{ user: Promise.resolve() }, '"user" is of type Promise'],
  [{ body: Buffer.from('x') }, '"body" is binary data'],
  [{ at: new Date(NaN) }, '"at" is an invalid Date'],
  [{ price: new Money() }, '"price" is an instance of Money without public fields'],
];

test('each loss is named once, with its place and a remedy, and the text is that of JSON.stringify', (t) => {
  const warnings = warningsOf(t);
  for (const [value, reason] of LOSSES) {
    assert.equal(toJson(value, 'the parcel'), JSON.stringify(value));
    toJson(value, 'the parcel');
    const [warning = '', ...more] = warnings.splice(0);
    assert.ok(warning.startsWith(`quorate: the parcel is not stored as it was given: ${reason},`), warning || reason);
    assert.match(warning, /toJSON/);
    assert.deepEqual(more, []);
  }
});

test('what programs commonly store causes no warning', (t) => {
  const warnings = warningsOf(t);
  const harmless: unknown[] = [
    undefined,
    null,
    0,
    '',
    [],
    {},
    Object.create(null),
    runInNewContext('({ a: {}, b: [] })'),
  ];
  harmless.push({ absent: undefined }, new Date(0), new URL('nats://a'), new Point(), { constructor: { name: 'x' } });
  harmless.push(Object.assign(new Map(), { toJSON: () => [] }));
  for (const value of harmless) assert.equal(toJson(value, 'the letter'), JSON.stringify(value));
  assert.deepEqual(warnings, []);
});
