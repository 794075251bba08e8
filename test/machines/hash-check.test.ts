/** What each member concludes from comparing the members' state hashes. */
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

test('[safety] a member is judged corrupt only if its hash differs from that of a majority of all voters', () => {
  assert.deepEqual(findings([7, 7, 7, 8, 7]), ['agreed', 'agreed', 'agreed', 'wrong', 'agreed']);
  // Two matching hashes prove nothing about a third while the other voters have not responded.
  assert.deepEqual(findings([7, 7, 8]), ['open', 'open', 'open', 'open', 'open']);
  assert.deepEqual(findings([7, 7, 8, 8, 9]), ['split', 'split', 'split', 'split', 'split']);
  assert.deepEqual(findings([7, 8], voters.slice(0, 2)), ['split', 'split']);
  assert.deepEqual(findings([7, 8, 8], voters.slice(0, 3)), ['wrong', 'agreed', 'agreed']);
});

test('hashes are compared only if they have the same revision and the same compacted revision', () => {
  const first = comparisonOf([7, 7]);
  const [third] = [voters[2] as MemberId];
  assert.deepEqual(receiveHash(first, third, { revision: 8, compact_revision: -1, hash: 8 }), first);
  assert.equal(receiveHash(first, third, { revision: 10, compact_revision: -1, hash: 8 }).hashes.size, 1);
  assert.equal(receiveHash(first, third, { revision: 9, compact_revision: 3, hash: 8 }).hashes.size, 1);
  assert.equal(receiveHash(first, third, { revision: 9, compact_revision: -1, hash: 8 }).hashes.size, 3);
});
