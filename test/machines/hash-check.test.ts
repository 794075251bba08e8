/** The finding that each member draws from the members' state hashes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findingOf, noComparison, receiveHash, type Comparison } from '../../machines/hash-check.js';
import type { MemberId } from '../../common/raft-types.js';

const voters = [1n, 2n, 3n, 4n, 5n] as MemberId[];
const comparisonOf = (hashes: readonly number[], revision = 9): Comparison =>
  hashes.reduce(
    (comparison, hash, n) => receiveHash(comparison, voters[n] as MemberId, { revision, compact_revision: -1, hash }),
    noComparison,
  );
const findings = (hashes: readonly number[], members = voters) =>
  members.map((self) => findingOf(comparisonOf(hashes), members, self));

test('[safety] only who differs from a majority of all voters is wrong', () => {
  assert.deepEqual(findings([7, 7, 7, 8, 7]), ['agreed', 'agreed', 'agreed', 'wrong', 'agreed']);
  // Two that agree prove nothing about the third as long as the others are silent.
  assert.deepEqual(findings([7, 7, 8]), ['open', 'open', 'open', 'open', 'open']);
  assert.deepEqual(findings([7, 7, 8, 8, 9]), ['split', 'split', 'split', 'split', 'split']);
  assert.deepEqual(findings([7, 8], voters.slice(0, 2)), ['split', 'split']);
  assert.deepEqual(findings([7, 8, 8], voters.slice(0, 3)), ['wrong', 'agreed', 'agreed']);
});

test('a hash of another revision or after another compaction is no part of the comparison', () => {
  const first = comparisonOf([7, 7]);
  const [third] = [voters[2] as MemberId];
  assert.deepEqual(receiveHash(first, third, { revision: 8, compact_revision: -1, hash: 8 }), first);
  assert.equal(receiveHash(first, third, { revision: 10, compact_revision: -1, hash: 8 }).hashes.size, 1);
  assert.equal(receiveHash(first, third, { revision: 9, compact_revision: 3, hash: 8 }).hashes.size, 1);
  assert.equal(receiveHash(first, third, { revision: 9, compact_revision: -1, hash: 8 }).hashes.size, 3);
});
