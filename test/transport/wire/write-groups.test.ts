/** The header that names the group of each request of a batch. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeGroups, encodeGroups } from '../../../transport/wire/write-groups.js';

const headerOf = (groups: readonly (number | undefined)[], free_bytes: number): string =>
  encodeGroups(
    groups.map((group) => ({ group })),
    free_bytes,
  );

test('groups are written as runs, and read back', () => {
  const groups = [undefined, 0, 0, 7, undefined, undefined, 0];
  assert.equal(headerOf(groups, 0), '1:,2:0,1:7,2:,1:0');
  assert.deepEqual(decodeGroups(headerOf(groups, 0), groups.length), groups);
  assert.equal(headerOf([undefined], 0), '');
});

test('a header that would be too long names the first groups', () => {
  const groups = Array.from({ length: 4_096 }, (_, n) => n);
  for (const [free_bytes, bytes_max] of [[-1, 64] as const, [1e6, 4_096] as const]) {
    const header = headerOf(groups, free_bytes);
    const read = decodeGroups(header, groups.length);
    assert.ok(header.length <= bytes_max && read.length > 0);
    assert.deepEqual(read, groups.slice(0, read.length));
  }
});

test('a malformed header names no more requests than the batch has', () => {
  assert.deepEqual(decodeGroups('x,-1:3,99999999999999999999:5,1:6', 2), [5, 5]);
});
