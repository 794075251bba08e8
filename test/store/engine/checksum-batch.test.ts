/** Checksums verified in a batch find what they find one by one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from '@node-rs/crc32';
import { ChecksumBatch } from '../../../store/engine/checksum-batch.js';

test('a batch of intact rows passes, and fails with any bit flipped in its first or last row', () => {
  const rows = Array.from({ length: 40 }, (_, n) => {
    const [key, row] = [Buffer.from(`key${n}`), Buffer.alloc(n % 39 === 0 ? 9 : 4000, n)];
    row.writeUInt32BE(crc32c(row.subarray(0, -4), crc32c(key)), row.length - 4);
    return [key, row] as const;
  });
  const batch = new ChecksumBatch();
  const passes = (): boolean => rows.every(([key, row]) => batch.add(key, row)) && batch.verify();
  for (const bytes of [...rows.slice(0, 1), ...rows.slice(-1)].flat()) {
    for (let bit = 0; bit < bytes.length * 8; bit++) {
      for (const isIntact of [false, true]) {
        bytes.writeUInt8(bytes.readUInt8(bit >> 3) ^ (1 << (bit % 8)), bit >> 3);
        assert.equal(passes(), isIntact);
      }
    }
  }
  assert.equal(batch.add(Buffer.from('no checksum'), Buffer.alloc(3)), false);
});
