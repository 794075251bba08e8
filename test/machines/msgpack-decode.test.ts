/** The shortcuts for key-value pairs give what the general ways give. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MalformedError, unpack, type Value } from '../../machines/common/formats/msgpack-decode.js';
import { pack } from '../../transport/wire/msgpack-encode.js';
import { writeKeyValue } from '../../machines/common/api/operations/kv-response-codec.js';

const pair = {
  key: Uint8Array.of(1),
  create_revision: 2,
  mod_revision: 2 ** 40,
  version: 4,
  value: new Uint8Array(300),
  lease: -500,
};

test('a pair, and maps that begin like one, come back as they were', () => {
  const { lease, ...rest } = pair;
  const maps: Value[] = [pair, { ...rest, leases: lease }, { lease, ...rest }, rest, { ...pair, more: null }];
  for (const name of Object.keys(pair)) {
    for (const value of [null, false, 'v', -5, [pair], pair, 2n ** 63n, 2n ** 53n, 2 ** 53 - 1]) {
      maps.push({ ...pair, [name]: value });
    }
  }
  assert.deepEqual(unpack(pack(maps)), maps);
});

test('a name that differs from that of a pair in any one byte is kept', () => {
  for (const name of Object.keys(pair)) {
    for (let at = 0; at < name.length; at++) {
      const other = `${name.slice(0, at)}X${name.slice(at + 1)}`;
      const map = Object.fromEntries(Object.entries(pair).map(([own, value]) => [own === name ? other : own, value]));
      assert.deepEqual(unpack(pack(map)), map);
    }
  }
});

test('a pair is written as the map of its fields is', () => {
  for (const lease of [0n, -1n, 2n ** 62n]) {
    assert.deepEqual(pack(writeKeyValue({ ...pair, lease })), pack({ ...pair, lease }));
  }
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
