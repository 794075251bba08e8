/** The MessagePack decoder keeps similar names apart, though it caches them, and refuses what is cut short. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MalformedError, unpack, type Value } from '../../common/decoding/msgpack-decode.js';
import { pack } from '../../transport/wire/encoders/msgpack-encode.js';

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

test('a pair that is cut short is refused', () => {
  const bytes = pack(pair);
  for (let end = 0; end < bytes.length; end++) assert.throws(() => unpack(bytes.subarray(0, end)), MalformedError);
});
