/** Key ranges: merging, emptiness, and an index that finds the same ranges as a linear search. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyRange } from '../../common/api/watch-types.js';
import { makeRangeIndex } from '../../machines/range-index.js';
import { normalize, spanOf, toName } from '../../common/api/ranges.js';
import { isEmptyRange } from '../../common/base/bytes.js';
import { createChance } from '../../test-kit/testing/simulated/random.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const range = (key: string, range_end = ''): KeyRange => ({ key: bytes(key), range_end: bytes(range_end) });
const shown = (ranges: readonly KeyRange[]) => ranges.map(({ key, range_end }) => [toName(key), toName(range_end)]);

test('overlapping and adjacent ranges are merged, but neighbouring single keys stay separate', () => {
  assert.deepEqual(shown(normalize([range('c', 'e'), range('a', 'c'), range('d', 'f')])), [['a', 'f']]);
  assert.deepEqual(shown(normalize([range('b'), range('a'), range('b')])), [
    ['a', ''],
    ['b', ''],
  ]);
  assert.deepEqual(shown(normalize([range('a', 'c'), range('b')])), [['a', 'c']]);
  assert.deepEqual(shown(normalize([range('a', '\0'), range('x', 'z')])), [['a', '\0']]);
  assert.deepEqual(shown(normalize([range('a'), range('a\0', 'c')])), [['a', 'c']]);
});

test('a range is empty unless it ends after its start, is open-ended or is a single key', () => {
  assert.ok(isEmptyRange(range('b', 'a')));
  assert.ok(isEmptyRange(range('b', 'b')));
  assert.ok(!isEmptyRange(range('b', '\0')));
  assert.ok(!isEmptyRange(range('b')));
});

test('the range index finds the same ranges as a linear search, after random additions and removals', () => {
  const chance = createChance(7);
  const index = makeRangeIndex<number>();
  const known = new Map<number, KeyRange>();
  const key = (): string =>
    String.fromCharCode(97 + chance.below(0, 26)) + String.fromCharCode(97 + chance.below(0, 4));
  for (let step = 0; step < 5_000; step++) {
    if (known.size > 300 || (known.size > 0 && chance.happens(0.4))) {
      const id = chance.pick([...known.keys()]);
      index.remove(known.get(id) as KeyRange, id);
      known.delete(id);
    } else {
      const [from, to] = [key(), key()].sort() as [string, string];
      const made = chance.happens(0.3) ? range(from) : range(from, chance.happens(0.1) ? '\0' : `${to}x`);
      index.add(made, step);
      known.set(step, made);
    }
    const asked = key();
    const found: number[] = [];
    index.find(bytes(asked), (row) => void found.push(row));
    const wanted = [...known]
      .filter(([, each]) => spanOf(each).from <= asked && asked < spanOf(each).to)
      .map(([id]) => id);
    assert.deepEqual(
      found.sort((a, b) => a - b),
      wanted.sort((a, b) => a - b),
    );
    assert.equal(index.isEmpty, known.size === 0);
  }
});
