/** Which writes share a round of raft, and which reads wait with them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RoundDelay, RoundOverlap } from '../../../actors/requests/rounds/rounds.js';
import { PendingWrites } from '../../../actors/requests/writes/pending-writes.js';
import { newCounts } from '../../../actors/shared/services/metric-counters.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { index, revision, term, type Term } from '../../../common/raft-types.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import { eagerClock, rangeRequest } from '../../store/kv-steps.js';
import { testParts, testPorts } from '../test-ports.js';

const overlap = new RoundOverlap(eagerClock, () => undefined);
const isRoundDue = (writes: PendingWrites): boolean =>
  new RoundDelay(eagerClock, overlap, () => undefined).isDue(writes);
const ignored = { timeout_ms: 1_000, done: () => undefined };
const gather = (writes: PendingWrites, count: number, inTerm: Term): void => {
  for (let n = 0; n < count; n++) writes.gather(ignored, inTerm, new Uint8Array(1), 0);
};

/** Proposes what was gathered, and has it appended from `first` on; answers how many there were. */
function propose(writes: PendingWrites, first: number): number {
  const ids = [...writes.takeGathered(0).values()].flat().map(({ id }) => id);
  writes.appended(ids, index(first));
  return ids.length;
}

const decide = (writes: PendingWrites, from: number, count: number, inTerm: Term): void =>
  writes.applied(
    index(from + count - 1),
    Array.from({ length: count }, (_, n) => ({
      index: index(from + n),
      term: inTerm,
      revision: revision(1),
      events: [],
      result: null,
      leases: [],
    })),
  );

test('a round is due once as many writes are gathered as are in flight', () => {
  const writes = new PendingWrites(newCounts());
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

test('writes of an earlier term that have no outcome do not delay a round of the next', () => {
  const writes = new PendingWrites(newCounts());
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

test("[safety] a read that follows a write in one message waits for that write's round", () => {
  const answer = (): void => undefined;
  const request = { op: 'kv.range', body: rangeRequest('a') } as const;
  const submit: PendingRequest = { request, principal: ANONYMOUS, id: null, timeout_ms: 1_000, term: null, answer };
  const { reads, writes } = testParts(testPorts());
  reads.addLinearizable(submit, 0, writes.gather(ignored, term(1), new Uint8Array(1), 0));
  assert.equal(reads.takeGathered(0, true), null, 'it waits with the write');
  reads.addLinearizable(submit, 0, null);
  const first = reads.takeGathered(0, true);
  assert.notEqual(first, null);
  assert.deepEqual([reads.gathered, reads.size], [1, 2], 'only the other read has left');
  const second = reads.takeGathered(0, false);
  assert.ok(second !== null && second !== first);
  assert.deepEqual([reads.gathered, reads.size], [0, 2]);
});
