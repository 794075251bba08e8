/** A TransientMap behaves as a Map across its renewals. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TransientMap } from '../../machines/common/base/transient-map.js';

test('entries outlive renewals, and an iteration skips those that were deleted across one', () => {
  const map = new TransientMap<number, string>();
  for (let n = 0; n < 1_000; n++) map.set(n, `v${n}`);
  const seen: string[] = [];
  for (const [key, value] of map) {
    seen.push(value);
    for (let n = key + 1; n < key + 300; n++) map.delete(n);
    map.set(-1, 'added');
  }
  assert.deepEqual(seen, ['v0', 'v300', 'v600', 'v900']);
  assert.deepEqual([...map.values()], [...seen, 'added']);
  assert.deepEqual([map.size, map.get(600), map.get(601)], [5, 'v600', undefined]);
});
