/** Large writes that their clients send again while they are on their way. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ProposalResult } from '../../actors/shared/messages/proposals.js';
import { index, type Term } from '../../common/raft-types.js';
import type { AppliedEntry } from '../../store/ports.js';
import {
  type Repeats,
  gatherOnce,
  answerWrites,
  expireWrites,
  markAppended,
  openWrites,
  takeWrites,
} from '../../actors/requests/writes.js';

const term = 1 as Term;

function gathering() {
  const writes = openWrites({ proposals_failed: 0 });
  const repeats: Repeats = new Set();
  const reported: string[] = [];
  const gather = (who: string, data: Uint8Array, within = term) => {
    const done = (outcome: ProposalResult): void => void reported.push(`${who} ${outcome.ok ? 'done' : 'failed'}`);
    return gatherOnce(repeats)(writes, { timeout_ms: 1_000, done }, within, data, 0);
  };
  const proposed = () => [...takeWrites(writes, 0).values()].flat();
  return { writes, repeats, told: reported, gather, proposed };
}

const large = (first: number): Uint8Array => new Uint8Array(100_000).fill(first, 0, 1);

test('it is proposed once, and everybody who sent it is answered', () => {
  const { writes, repeats, told: reported, gather, proposed } = gathering();
  const row = gather('first', large(1));
  const proposals = proposed();
  assert.equal(gather('again', large(1)), row);
  markAppended(writes, [row.id], index(5));
  assert.equal(gather('once more', large(1)), row);
  assert.deepEqual([proposals.length, proposed().length], [1, 0]);
  answerWrites(writes, [{ index: index(5), term } as AppliedEntry]);
  assert.deepEqual(reported, ['first done', 'again done', 'once more done']);
  assert.equal(repeats.size, 0);
  gather('later', large(1));
  assert.equal(proposed().length, 1, 'what is decided is for the store to know');
});

test('another request, another term and small ones are proposed on their own', () => {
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
    const { writes, repeats, proposed } = gathering();
    const released: string[] = [];
    const gather = (who: string) => {
      const writer = { timeout_ms: 1_000, done: () => undefined, release: () => void released.push(who) };
      return gatherOnce(repeats)(writes, writer, term, large(1), 0);
    };
    const { id } = gather('first');
    gather('retry');
    proposed();
    markAppended(writes, [id], index(5));
    expireWrites(writes, 1_000);
    answerWrites(writes, [{ index: index(3), term } as AppliedEntry]);
    assert.deepEqual([released, writes.bytes], [['retry'], 100_000]);
    answerWrites(writes, [last as AppliedEntry]);
    assert.deepEqual([released, writes.bytes], [['retry', 'first'], 0]);
  });
}
