/** A backup has every acknowledged write, and the variants without that rule are caught. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backupVariants, playBackupApart } from './variants/backup-variants.js';
import { hunt } from './variants/hunt.js';

test('a member that is cut off gives no stale backup', async () => {
  assert.equal((await playBackupApart(1))?.message, undefined);
});

for (const variant of backupVariants) {
  test(`broken variant is caught: ${variant.name}`, async () => {
    assert.equal((await hunt(variant)).caught?.check, 'a backup has every acknowledged write');
  });
}
