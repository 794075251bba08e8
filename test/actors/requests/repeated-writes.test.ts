/** Large writes that their clients send again while they are on their way, and writes whose entries never come. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ProposalResult } from '../../../actors/shared/messages/proposals.js';
import { index, type Term } from '../../../common/raft-types.js';
import type { AppliedEntry } from '../../../store/ports.js';
import { PendingWrites } from '../../../actors/requests/writes/pending-writes.js';

const term = 1 as Term;

function gathering() {
  const writes = new PendingWrites({ proposals_failed: 0 });
  const reported: string[] = [];
  const gather = (who: string, data: Uint8Array, within = term) => {
    const done = (outcome: ProposalResult): void => void reported.push(`${who} ${outcome.ok ? 'done' : 'failed'}`);
    return writes.gatherOnce({ timeout_ms: 1_000, done }, within, data, 0);
  };
  const proposed = () => [...writes.takeGathered(0).values()].flat();
  return { writes, reported, gather, proposed };
}

const large = (first: number): Uint8Array => new Uint8Array(100_000).fill(first, 0, 1);

test('a large write that is sent again while pending is proposed once, and every attempt gets its outcome', () => {
  const { writes, reported, gather, proposed } = gathering();
  const write = gather('first', large(1));
  const proposals = proposed();
  assert.equal(gather('again', large(1)), write);
  writes.appended([write.id], index(5));
  assert.equal(gather('once more', large(1)), write);
  assert.deepEqual([proposals.length, proposed().length], [1, 0]);
  writes.applied(index(5), [{ index: index(5), term } as AppliedEntry]);
  assert.deepEqual(reported, ['first done', 'again done', 'once more done']);
  assert.equal(writes.size, 0);
  gather('later', large(1));
  assert.equal(proposed().length, 1, 'what is decided is for the store to know');
});

test('writes that are small, or differ in their bytes or term, are each proposed', () => {
  const { gather, proposed } = gathering();
  gather('one', large(1));
  gather('another', large(2));
  gather('in a later term', large(1), 2 as Term);
  gather('small', new Uint8Array(10));
  gather('small', new Uint8Array(10));
  assert.equal(proposed().length, 5);
});

for (const [how, last] of Object.entries({ applied: { index: 5, term }, replaced: { index: 4, term: 2 } })) {
  test(`a write that has timed out keeps its reservation until its entry is ${how}, and its retry keeps none`, () => {
    const { writes, proposed } = gathering();
    const released: string[] = [];
    const gather = (who: string) => {
      const writer = { timeout_ms: 1_000, done: () => undefined, release: () => void released.push(who) };
      return writes.gatherOnce(writer, term, large(1), 0);
    };
    const { id } = gather('first');
    gather('retry');
    proposed();
    writes.appended([id], index(5));
    writes.expire(1_000);
    writes.applied(index(3), [{ index: index(3), term } as AppliedEntry]);
    assert.deepEqual([released, writes.unapplied_bytes], [['retry'], 100_000]);
    writes.applied(index(last.index), [last as AppliedEntry]);
    assert.deepEqual([released, writes.unapplied_bytes], [['retry', 'first'], 0]);
  });
}

const passes = {
  'a snapshot': (writes: PendingWrites) => writes.applied(index(5), []),
  "a later leader's entry": (writes: PendingWrites) =>
    writes.applied(index(4), [{ index: 4, term: 2 } as AppliedEntry]),
};
for (const [what, pass] of Object.entries(passes)) {
  test(`a write whose entry cannot come after ${what} fails at once, so that its client can send it again`, () => {
    const { writes, reported, gather, proposed } = gathering();
    const { id } = gather('write', large(1));
    proposed();
    writes.appended([id], index(5));
    writes.applied(index(2), [{ index: 2, term } as AppliedEntry]);
    writes.applied(index(3), []);
    assert.deepEqual(reported, []);
    pass(writes);
    assert.deepEqual(
      [reported, writes.unapplied, writes.unapplied_bytes, writes.inFlight],
      [['write failed'], 0, 0, 0],
    );
  });
}
