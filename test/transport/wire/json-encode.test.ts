/** The JSON encoder writes the same bytes as `JSON.stringify`, whatever is in keys and values. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesAsJson } from '../../../common/base/bytes.js';
import type { Value } from '../../../common/decoding/msgpack-decode.js';
import { encodeInSlices } from '../../../transport/wire/sliced-encoding.js';
import { print } from '../../../transport/wire/values.js';
import { makeRandom } from '../../store/random-operations.js';

function replacer(_name: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString();
  return value instanceof Uint8Array ? bytesAsJson(value) : value;
}

function check(value: Value): void {
  const expected = Buffer.from(JSON.stringify(value, replacer));
  assert.equal(Buffer.from(print(value, 'json')).toString('latin1'), expected.toString('latin1'));
}

test('random mixes of escapes, UTF-8 and other bytes are text or base64, as values and as names', () => {
  const random = makeRandom(1);
  const texts = ['a', 'plain text', ' ', '!', '#', ']', '"', '\\', '\n', '\x7f', 'é', '\u2028', '\ufeff', '😀'];
  const rare = [[0], [0x1f], [0x80], [0xc3], [0xc0, 0xa2], [0xed, 0xa0, 0x80], [0xff]];
  const somePiece = () => (random(30) === 0 ? rare[random(rare.length)] : texts[random(texts.length)]) ?? '';
  for (let round = 0; round < 300; round++) {
    const bytes = Buffer.concat(Array.from({ length: random(30) }, () => Buffer.from(somePiece())));
    check({ value: new Uint8Array(bytes), [bytes.toString()]: round });
  }
});

test('a value whose characters take several bytes is whole when the buffer grows', () => {
  for (const length of [21_840, 21_846, 2_000_000]) check(['before', '€'.repeat(length), 1]);
});

test('numbers, ids, half surrogates and empty values are as from JSON.stringify', () => {
  check([0, -0, -1, 0.1, 1e21, 2 ** 53, NaN, -Infinity, 0n, -(2n ** 63n), 2n ** 64n - 1n, true, false, null]);
  check({ b: '\ud800', 2: [], 1: {}, '': [[], [{}]], absent: undefined as never, empty: new Uint8Array(0), text: '' });
});

test('a Buffer is written as its bytes', () => {
  assert.equal(
    Buffer.from(print([Buffer.from('a"'), Buffer.of(0xff)], 'json')).toString(),
    '["a\\"",{"base64":"/w=="}]',
  );
});

test('an absent field is left out of an answer that is encoded in slices', () => {
  const { value } = encodeInSlices({ header: { absent: undefined as never, revision: 1 } }, 'json', 64, 64).next();
  assert.equal(Buffer.concat(value?.parts ?? []).toString(), '{"header":{"revision":1}}');
});
