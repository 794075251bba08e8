/** A commit notice is dropped when an append follows it, and sent otherwise. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CommitNotices,
  REPEAT_MS,
  WaitingReports,
  WATCHING_INTERVAL_MS,
} from '../../../actors/peers/commit-notices.js';
import type { Outgoing } from '../../../transport/ports/peers.js';
import { type AppendEntries, index, memberId, type ReadId, term } from '../../../common/raft-types.js';
import { limits } from '../../../common/limits.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { manualClock } from '../../client/manual-clock.js';
import { forSeeds } from '../../support/seeds.js';
import { statusReport } from '../test-ports.js';

const append = (to: bigint, commit: number, entries: number): Outgoing => {
  const message: AppendEntries = {
    type: 'appendEntries',
    from: memberId(1n),
    term: term(1),
    prevLog: { index: index(7), term: term(1) },
    entries: Array.from({ length: entries }, (_, i) => ({ index: index(8 + i), term: term(1), kind: 'empty' })),
    leaderCommit: index(commit),
  };
  return { to: memberId(to), message };
};

const ack = (inTerm: number, matchIndex: number): Outgoing => ({
  to: memberId(2n),
  message: { type: 'appendEntriesResponse', from: memberId(1n), term: term(inTerm), matchIndex: index(matchIndex) },
});

/** `fire` lets time pass beyond that for which a notice is held. */
function openNotices() {
  const sent: Outgoing[] = [];
  const clock = manualClock();
  const notices = new CommitNotices(clock, (messages) => void sent.push(...messages));
  return { notices, sent, clock, fire: () => clock.stall(100) };
}

test('an append with entries takes the place of the notice that waits, for its own member only', () => {
  const { notices, sent, fire } = openNotices();
  assert.deepEqual(notices.takeSendable([append(2n, 5, 0), append(3n, 5, 0)]), []);
  const carrying = append(2n, 6, 1);
  assert.deepEqual(notices.takeSendable([carrying]), [carrying]);
  fire();
  assert.deepEqual(sent, [append(3n, 5, 0)]);
});

test('of several commit notices, only the last is sent', () => {
  const { notices, sent, fire } = openNotices();
  for (const commit of [5, 6, 7]) assert.deepEqual(notices.takeSendable([append(2n, commit, 0)]), []);
  fire();
  fire();
  assert.deepEqual(sent, [append(2n, 7, 0)]);
});

test('other messages are sent at once and in order', () => {
  const { notices } = openNotices();
  const messages = [ack(1, 8), append(2n, 5, 1), ack(1, 9), ack(2, 9)];
  assert.deepEqual(notices.takeSendable(messages), messages);
});

test('a repeated acknowledgement is dropped, but not for ever: the first may have been lost', () => {
  const { notices, clock } = openNotices();
  assert.deepEqual(notices.takeSendable([ack(1, 8), ack(1, 8)]), [ack(1, 8)]);
  clock.stall(REPEAT_MS - 1);
  assert.deepEqual(notices.takeSendable([ack(1, 8)]), []);
  clock.stall(1);
  assert.deepEqual(notices.takeSendable([ack(1, 8)]), [ack(1, 8)]);
});

test('a read index is sent together with the commit notice that its read needs', () => {
  const { notices, sent, fire } = openNotices();
  notices.takeSendable([append(2n, 5, 0), append(3n, 5, 0)]);
  const answer: Outgoing = {
    to: memberId(2n),
    message: { type: 'readIndexResponse', from: memberId(1n), term: term(1), id: 1 as ReadId, index: index(5) },
  };
  assert.deepEqual(notices.takeSendable([answer]), [append(2n, 5, 0), answer]);
  fire();
  assert.deepEqual(sent, [append(3n, 5, 0)]);
});

test('a member gets its notices at once for as long as it reports watchers', () => {
  const { notices, sent, clock } = openNotices();
  notices.takeSendable([append(2n, 5, 0)]);
  notices.markWatching(memberId(2n));
  assert.deepEqual(sent, [append(2n, 5, 0)]);
  assert.deepEqual(notices.takeSendable([append(2n, 6, 0), append(3n, 6, 0)]), [append(2n, 6, 0)]);
  clock.stall(2 * WATCHING_INTERVAL_MS);
  assert.deepEqual(notices.takeSendable([append(2n, 7, 0)]), []);
});

test('a member reports that it waits once an interval, at once to a new leader, and never to itself or nobody', () => {
  const clock = manualClock();
  const reports = new WaitingReports(memberId(1n), clock);
  const announce = (leader: bigint | null) =>
    reports.statusChanged(statusReport({ leader: leader === null ? null : memberId(leader) }));
  const take = () => reports.take().map(({ to }) => to);
  announce(2n);
  assert.deepEqual([take(), take()], [[2n], []]);
  clock.stall(WATCHING_INTERVAL_MS);
  assert.deepEqual(take(), [2n]);
  announce(3n);
  assert.deepEqual(take(), [3n]);
  for (const leader of [1n, null]) {
    announce(leader);
    assert.deepEqual(take(), []);
  }
});

test('in any order of appends, notices and watchers, each member soon learns the latest commit index', () =>
  forSeeds(10, (seed) => {
    const chance = createChance(seed);
    const { notices, sent, clock } = openNotices();
    const latest = new Map<bigint, Outgoing>();
    for (let commit = 1; commit <= 100; commit++) {
      const to = chance.pick([2n, 3n]);
      const outgoing = append(to, commit, chance.pick([0, 1]));
      latest.set(to, outgoing);
      sent.push(...notices.takeSendable([outgoing]));
      if (chance.happens(0.02)) notices.markWatching(memberId(to));
      if (chance.happens(0.7)) continue;
      clock.stall(chance.pick([limits.commit_notice_ms, WATCHING_INTERVAL_MS]));
      for (const [id, last] of latest)
        assert.equal(
          sent.findLast((each) => each.to === id),
          last,
        );
    }
  }));
