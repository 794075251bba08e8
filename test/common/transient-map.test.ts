/** A TransientMap behaves as a Map across its renewals, which let deleted values die young. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { TransientMap } from '../../common/base/transient-map.js';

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

test('minor collections free deleted values, also once the map is in the old generation', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
  const map = new TransientMap<number, number[]>();
  const [calls, open, value_bytes] = [10_000, 10, 4_000];
  collect();
  collect();
  const before_bytes = process.memoryUsage().heapUsed;
  for (let n = 0; n < calls; n++) {
    map.set(n, new Array<number>(value_bytes / 8).fill(n));
    map.delete(n - open);
  }
  collect({ type: 'minor' });
  const kept_bytes = process.memoryUsage().heapUsed - before_bytes;
  assert.ok(kept_bytes < (calls * value_bytes) / 10, `${kept_bytes} bytes are kept`);
});
