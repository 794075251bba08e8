/** Stored checksums and digests must not depend on which implementation of CRC-32C computed them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from '@node-rs/crc32';
import { shortCrc, shortTextCrc } from '../../../store/engine/short-crc.js';
import { makeRandom } from '../random-operations.js';

test('the CRC of short inputs is the native one, at every length and after any bytes', () => {
  const random = makeRandom(1);
  for (let length = 0; length < 300; length++) {
    const bytes = Uint8Array.from({ length }, () => random(256));
    const before = random(2 ** 32);
    assert.deepEqual([shortCrc(bytes), shortCrc(bytes, before)], [crc32c(bytes), crc32c(bytes, before)]);
  }
});

test('a text has the CRC of its UTF-8, whatever its length and its characters', () => {
  for (const text of ['', 'equal mod', '-7587869753155021315', '\0\x7f', 'a\x80', 'Zoë', '🔒', 'x'.repeat(161)]) {
    assert.equal(shortTextCrc(text), crc32c(text), text);
  }
});
