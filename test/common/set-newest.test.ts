/** The bound on maps of recent entries. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setNewest } from '../../common/base/set-newest.js';

test('a full map drops the key that was set longest ago', () => {
  const map = new Map<string, number>();
  ['a', 'b', 'a', 'c'].forEach((key, position) => setNewest(map, key, position, 2));
  assert.deepEqual(Object.fromEntries(map), { a: 2, c: 3 });
});
