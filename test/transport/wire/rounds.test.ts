/** The header that names the round of each request of a batch. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readRounds, writeRounds } from '../../../transport/wire/rounds.js';

const headerOf = (rounds: readonly (number | undefined)[], free_bytes: number): string =>
  writeRounds(
    rounds.map((round) => ({ round })),
    free_bytes,
  );

test('rounds are written as runs, and read back', () => {
  const rounds = [undefined, 0, 0, 7, undefined, undefined, 0];
  assert.equal(headerOf(rounds, 0), '1:,2:0,1:7,2:,1:0');
  assert.deepEqual(readRounds(headerOf(rounds, 0), rounds.length), rounds);
  assert.equal(headerOf([undefined], 0), '');
});

test('a header that would be too long names the first rounds', () => {
  const rounds = Array.from({ length: 4_096 }, (_, n) => n);
  for (const [free_bytes, bytes_max] of [[-1, 64] as const, [1e6, 4_096] as const]) {
    const header = headerOf(rounds, free_bytes);
    const read = readRounds(header, rounds.length);
    assert.ok(header.length <= bytes_max && read.length > 0);
    assert.deepEqual(read, rounds.slice(0, read.length));
  }
});

test('a malformed header names no more requests than the batch has', () => {
  assert.deepEqual(readRounds('x,-1:3,99999999999999999999:5,1:6', 2), [5, 5]);
});
