/** The decoder's shortcut for key-value pairs gives what the general way gives. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MalformedError, unpack, type Value } from '../../machines/common/codec/msgpack-decode.js';
import { pack } from '../../transport/wire/msgpack-encode.js';

const pair = { key: Uint8Array.of(1), create_revision: 2, mod_revision: 2 ** 40, version: 4, value: 'v', lease: -5 };

test('a pair, and maps that begin like one, come back as they were', () => {
  const { lease, ...rest } = pair;
  const maps: Value[] = [pair, { ...rest, leases: lease }, { lease, ...rest }, rest, { ...pair, more: null }];
  for (const name of Object.keys(pair)) {
    for (const value of [null, false, [pair], pair, 2n ** 63n, 2n ** 53n, 2 ** 53 - 1]) {
      maps.push({ ...pair, [name]: value });
    }
  }
  assert.deepEqual(unpack(pack(maps)), maps);
});

test('a pair that is cut short is refused', () => {
  const bytes = pack(pair);
  for (let end = 0; end < bytes.length; end++) assert.throws(() => unpack(bytes.subarray(0, end)), MalformedError);
});

test('nested maps that differ from a pair in their last name are read once, not twice at each level', () => {
  const { lease, ...rest } = pair;
  let nested: Value = null;
  for (let level = 0; level < 100; level++) nested = { ...rest, key: nested, other: lease };
  assert.deepEqual(unpack(pack(nested)), nested);
});
