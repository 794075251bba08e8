/** Which writes share a round of raft, and which reads wait with them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addRead, takeReads } from '../../actors/requests/reads/reads.js';
import {
  answerWrites,
  gatherWrite,
  type Group,
  markAppended,
  openWrites,
  takeWrites,
  type Writes,
} from '../../actors/requests/writes.js';
import { index, revision, type Term, term } from '../../common/raft-types.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import { stillVitals } from '../../test-kit/testing/simulated/still-vitals.js';
import { eagerClock, rangeRequest } from '../store/kv-steps.js';
import { testPorts, testReads } from './test-ports.js';
import { RoundDelay } from '../../actors/requests/round-delay.js';
import { RoundOverlap } from '../../actors/requests/round-overlap.js';

const overlap = new RoundOverlap(eagerClock, () => undefined);
const isRoundDue = (writes: Writes): boolean => new RoundDelay(eagerClock, overlap, () => undefined).isDue(writes);
const ignored = { timeout_ms: 1_000, done: () => undefined };
const gather = (writes: Writes, count: number, inTerm: Term): void => {
  for (let n = 0; n < count; n++) gatherWrite(writes, ignored, inTerm, new Uint8Array(1), 0);
};

/** Proposes what was gathered, and has it appended from `first` on; answers how many there were. */
function propose(writes: Writes, first: number): number {
  const ids = [...takeWrites(writes, 0).values()].flat().map(({ id }) => id);
  markAppended(writes, ids, index(first));
  return ids.length;
}

const decide = (writes: Writes, from: number, count: number, inTerm: Term): void =>
  answerWrites(
    writes,
    Array.from({ length: count }, (_, n) => ({
      index: index(from + n),
      term: inTerm,
      revision: revision(1),
      events: [],
      result: null,
      leases: [],
    })),
  );

test('a round begins when none is under way, or when as much has come as is', () => {
  const writes = openWrites(stillVitals.counts);
  gather(writes, 1, term(1));
  assert.ok(isRoundDue(writes), 'one writer never waits');
  assert.equal(propose(writes, 1), 1);
  gather(writes, 1, term(1));
  assert.ok(isRoundDue(writes));
  assert.equal(propose(writes, 2), 1);
  gather(writes, 1, term(1));
  assert.ok(!isRoundDue(writes), 'two are under way');
  gather(writes, 1, term(1));
  assert.ok(isRoundDue(writes));
  assert.equal(propose(writes, 3), 2);
  gather(writes, 1, term(1));
  assert.ok(!isRoundDue(writes));
  decide(writes, 1, 3, term(1));
  assert.ok(isRoundDue(writes), 'as much as is still under way');
});

test('what an earlier term left without an outcome holds nothing up', () => {
  const writes = openWrites(stillVitals.counts);
  gather(writes, 10, term(1));
  propose(writes, 1);
  gather(writes, 1, term(2));
  assert.ok(isRoundDue(writes));
  propose(writes, 20);
  // Decided late, by the next leader.
  decide(writes, 1, 10, term(1));
  gather(writes, 1, term(2));
  assert.ok(isRoundDue(writes));
  propose(writes, 21);
  gather(writes, 1, term(2));
  assert.ok(!isRoundDue(writes));
});

test('[safety] a read that came behind a write in one message does not leave before it', () => {
  const answer = (): void => undefined;
  const request = { op: 'kv.range', body: rangeRequest('a') } as const;
  const submit: PendingRequest = { request, principal: ANONYMOUS, id: null, timeout_ms: 1_000, term: null, answer };
  const reads = testReads(testPorts());
  const writes = openWrites(stillVitals.counts);
  const behind: Group = { last: gatherWrite(writes, ignored, term(1), new Uint8Array(1), 0) };
  addRead(reads, submit, 'readIndex', 0, behind);
  assert.equal(takeReads(reads, 0, true), null, 'it waits with the write');
  addRead(reads, submit, 'readIndex', 0, { last: null });
  const alone = takeReads(reads, 0, true);
  assert.ok(alone !== null);
  assert.equal(reads.inFlight.get(alone)?.length, 1);
  const both = takeReads(reads, 0, false);
  assert.ok(both !== null && both !== alone);
  assert.equal(reads.inFlight.get(both)?.length, 1);
});
