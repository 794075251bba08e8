/** The log, event by event: appending, persisting, committing, applying and trimming (Raft §5.3, §5.4). */
import assert from 'node:assert/strict';
import type { ProposalId, MemberId, Round } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { limits } from '../../../common/limits.js';
import { lastIndex } from '../../../machines/raft/unstable-log.js';
import { appendsTo, elect, rejected, accepted, mark, append } from './events.js';
import { command, effectsOf, members, n1, n2, n3, n4, promised, sent, storybook } from './stage.js';

const { story, stories } = storybook();
export { stories as logStories };

const proposed = (inTerm: number, ...ids: number[]) =>
  ({
    type: 'propose',
    term: term(inTerm),
    batch: ids.map((id) => ({ id: id as ProposalId, data: Uint8Array.of(id) })),
  }) as const;

story('an append is acknowledged only once it is persisted, even if the leader repeats it', ({ followerOn }) => {
  const raft = followerOn();
  const message = append(mark(1, 1), [command(2, 1)]);
  const first = raft.send(message);
  assert.deepEqual(sent(first), []);
  assert.deepEqual(promised(first), [{ type: 'appendEntriesResponse', from: n1, term: 1, matchIndex: 2 }]);
  const again = raft.send(message);
  assert.deepEqual(sent(again), [], 'it is not durable yet');
  assert.equal(promised(again).length, 1);
  raft.write();
  assert.deepEqual(sent(raft.send(message)), [{ type: 'appendEntriesResponse', from: n1, term: 1, matchIndex: 2 }]);
});

story('a late append whose entries are already in the log truncates nothing', ({ followerOn }) => {
  const raft = followerOn({ terms: [1, 1, 1, 1], term: 1 });
  raft.send(append(mark(1, 1), [command(2, 1)]));
  assert.equal(lastIndex(raft.context), 4);
});

story('a conflicting append overwrites the log from there on, and lowers the persisted index', ({ followerOn }) => {
  const raft = followerOn({ terms: [1, 2, 2, 2], term: 3 });
  const effects = raft.send(append(mark(2, 2), [command(3, 3)], 1, 3));
  assert.deepEqual(
    effectsOf(effects, 'persist')[0]?.entries.map((entry) => entry.index),
    [3],
  );
  assert.equal(lastIndex(raft.context), 3);
  assert.equal(raft.context.persistedIndex, 2);
});

story('an append after a gap or a conflict is rejected with a hint of where the logs may match', ({ followerOn }) => {
  const raft = followerOn({ terms: [1, 2, 2, 2], term: 5 });
  const [gap] = sent(raft.send(append(mark(9, 5), [], 1, 5)));
  assert.ok(gap?.type === 'appendEntriesRejection');
  assert.deepEqual(gap.hint, mark(4, 2));
  const [conflict] = sent(raft.send(append(mark(4, 1), [], 1, 5)));
  assert.ok(conflict?.type === 'appendEntriesRejection');
  assert.deepEqual(conflict.hint, mark(1, 1), 'all of term 2 is skipped at once');
});

story('an append that is read from the stored log stops before entries not yet reported as persisted', ({ raftOn }) => {
  const raft = elect(raftOn({ terms: [1, 1, 1] }));
  raft.log.write({ hardState: raft.context.hardState, entries: raft.context.unstable.entries });
  assert.deepEqual(appendsTo(n2, raft.send(rejected(n2, 3, mark(1, 1)))), ['2 after 1']);
});

story('a follower commits only up to the last entry that the append has matched', ({ followerOn }) => {
  const raft = followerOn({ terms: [1, 1, 1, 1], term: 1 });
  raft.send(append(mark(1, 1), [command(2, 1)], 4));
  assert.equal(raft.context.hardState.commitIndex, 2);
});

story('a committed entry is applied only after the local log has persisted it', ({ followerOn }) => {
  const raft = followerOn();
  const effects = raft.send(append(mark(1, 1), [command(2, 1)], 2));
  assert.equal(raft.context.hardState.commitIndex, 2);
  assert.deepEqual(effectsOf(effects, 'apply'), []);
  raft.write();
  assert.deepEqual(
    effectsOf(raft.take(), 'apply').flatMap((effect) => effect.entries.map((entry) => entry.index)),
    [2],
  );
});

story('log.persisted is ignored if it has an older term or names an entry that is not in the log', ({ followerOn }) => {
  const raft = followerOn();
  raft.send(append(mark(1, 1), [command(2, 1)]));
  assert.deepEqual(raft.send({ type: 'log.persisted', term: term(1), lastLog: mark(2, 9) }), []);
  assert.equal(raft.context.persistedIndex, 1);
  raft.send({ type: 'heartbeat', from: n2, term: term(2), leaderCommit: index(0), round: 1 as Round });
  raft.send({ type: 'log.persisted', term: term(1), lastLog: mark(2, 1) });
  assert.equal(raft.context.persistedIndex, 1, 'reported in an older term');
  raft.write();
  assert.equal(raft.context.persistedIndex, 2, 'the write of the new term reported it again');
});

story('a batch of proposals is confirmed together, with one write and one append per follower', ({ leaderOn }) => {
  const raft = leaderOn();
  const effects = raft.send(proposed(2, 1, 2, 3));
  assert.deepEqual(
    effects.map((effect) => effect.type),
    ['confirmAppended', 'send', 'persist'],
  );
  const [confirmed] = effectsOf(effects, 'confirmAppended');
  assert.deepEqual([confirmed?.first, confirmed?.term, confirmed?.ids], [3, 2, [1, 2, 3]]);
  assert.equal(sent(effects).length, 2);
});

story('an entry is committed only when a quorum of distinct voters has persisted it', ({ leaderOn }) => {
  const raft = leaderOn({ configuration: members([n1, n2, n3, n4, 5n as MemberId]) });
  raft.send(proposed(2, 1));
  const before = raft.context.hardState.commitIndex;
  raft.send(accepted(n2, 3));
  raft.send(accepted(n2, 3));
  raft.send(accepted(n2, 3));
  assert.equal(raft.context.hardState.commitIndex, before, 'a repeated acknowledgement counts once');
  raft.send(accepted(n3, 3));
  assert.equal(raft.context.hardState.commitIndex, before, 'the own log is not written yet');
  raft.write();
  assert.equal(raft.context.hardState.commitIndex, 3);
});

story('an entry of an older term is not committed by counting replicas (figure 8)', ({ raftOn }) => {
  const raft = raftOn({ terms: [1, 2, 2], term: 2 });
  elect(raft);
  assert.equal(raft.context.noOpIndex, 4);
  raft.send(accepted(n2, 3, 3));
  raft.send(accepted(n3, 3, 3));
  assert.equal(raft.context.hardState.commitIndex, 1, 'entry 3 is on all members, and of term 2');
  raft.write();
  raft.send(accepted(n2, 4, 3));
  assert.equal(raft.context.hardState.commitIndex, 4);
});

story(
  'a proposal is rejected with a reason if its term is stale, it exceeds the limit, or it reaches a follower',
  ({ followerOn, leaderOn }) => {
    const raft = leaderOn();
    assert.equal(effectsOf(raft.send(proposed(1, 7)), 'rejectProposals')[0]?.reason, 'staleTerm');
    const big = { id: 8 as ProposalId, data: new Uint8Array(limits.uncommitted_bytes_max) };
    assert.equal(effectsOf(raft.send({ type: 'propose', term: term(2), batch: [big] }), 'confirmAppended').length, 1);
    assert.equal(effectsOf(raft.send(proposed(2, 9)), 'rejectProposals')[0]?.reason, 'tooManyUncommitted');
    assert.equal(effectsOf(followerOn().send(proposed(1, 7)), 'rejectProposals')[0]?.reason, 'notLeader');
  },
);

story('a slow follower is sent no more appends than its window allows', ({ leaderOn }) => {
  const raft = leaderOn();
  for (let i = 0; i < limits.appends_in_flight_max + 50; i++) raft.send(proposed(2, i));
  const row = raft.context.progress.get(n2);
  assert.equal(row?.inflights.length, limits.appends_in_flight_max);
  const effects = raft.send(accepted(n2, 10));
  assert.ok(sent(effects).length > 0, 'an acknowledgement lets the next appends go');
});

story('a rejection makes the leader resend from where the logs match, and a late one is ignored', ({ leaderOn }) => {
  const raft = leaderOn({ terms: [1, 1, 1, 1], term: 1 });
  const refusal = { type: 'appendEntriesRejection', from: n3, term: term(2), needsSnapshot: false } as const;
  raft.send(proposed(2, 1));
  assert.deepEqual(
    sent(raft.send({ ...refusal, prevLogIndex: index(4), hint: mark(2, 1) })),
    [],
    'acknowledged before',
  );
  const [again] = sent(raft.send({ ...refusal, prevLogIndex: index(6), hint: mark(5, 2) }));
  assert.ok(again?.type === 'appendEntries');
  assert.deepEqual(again.prevLog, mark(5, 2));
});

story('a heartbeat’s commit index is capped at what the follower has acknowledged in this term', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(proposed(2, 1));
  raft.write();
  raft.send(accepted(n2, 3));
  assert.equal(raft.context.hardState.commitIndex, 3);
  const beats = sent(raft.tick(2)).flatMap((m) => (m.type === 'heartbeat' ? [m.leaderCommit] : []));
  assert.deepEqual(beats, [3, 2]);
});

story('an acknowledgement beyond the leader’s log stops the leader with an invariant error', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(accepted(n2, 99));
  assert.match(String(raft.error), /nobody acknowledges what its leader does not hold/);
});

story('a flush beyond the commit index stops the member with an invariant error', ({ followerOn }) => {
  const raft = followerOn({ terms: [1, 1, 1], commit: 2 });
  raft.send({ type: 'state.flushed', index: index(3) });
  assert.match(String(raft.error), /only what is committed is applied/);
});

story('a log with few but large entries is trimmed by its size in bytes', ({ raftOn }) => {
  const raft = raftOn({ terms: Array.from({ length: 100 }, () => 1), commit: 100, text: 'x'.repeat(1024 * 1024) });
  const [trim] = effectsOf(raft.send({ type: 'state.flushed', index: index(90) }), 'trimLog');
  assert.ok(trim, 'a hundred MiB are more than a log may hold');
  const kept_bytes = (90 - trim.lastIncluded.index) * 1024 * 1024;
  assert.ok(kept_bytes <= limits.log_bytes_before_trim / 2, `${kept_bytes} bytes stay`);
  assert.ok(kept_bytes > 0, 'a follower close behind is still served');
});

story('a leader keeps entries for a slow follower only until the log reaches its memory limit', ({ leaderOn }) => {
  const raft = leaderOn();
  const data = new Uint8Array(10 * 1024 * 1024);
  const trimAfter = (count: number): number => {
    for (let id = 0; id < count; id++) {
      raft.send({ type: 'propose', term: term(2), batch: [{ id: id as ProposalId, data }] });
      raft.write();
      raft.send(accepted(n2, raft.log.last));
    }
    const [trim] = effectsOf(raft.send({ type: 'state.flushed', index: raft.log.last }), 'trimLog');
    assert.ok(trim);
    raft.log.trim(trim.lastIncluded);
    return trim.lastIncluded.index;
  };
  assert.equal(trimAfter(7), 2);
  assert.ok(trimAfter(2) > 2);
});

story('a flush trims the log once, and the trim records the membership at that point', ({ followerOn }) => {
  const raft = followerOn({ terms: Array.from({ length: 1200 }, () => 1), commit: 1200 });
  const [trim] = effectsOf(raft.send({ type: 'state.flushed', index: index(1200) }), 'trimLog');
  assert.deepEqual([trim?.lastIncluded.index, trim?.lastIncluded.term], [700, 1]);
  assert.equal(trim?.lastIncluded.configuration.voters.length, 3);
  assert.deepEqual(raft.send({ type: 'state.flushed', index: index(1200) }), []);
});

story('a trim records the membership at the trim point, not a later one', ({ followerOn }) => {
  const raft = followerOn({ terms: Array.from({ length: 1200 }, () => 1), commit: 1200 });
  const later = { index: index(1201), term: term(1), kind: 'configuration', configuration: members([n1, n2]) } as const;
  const previous = { index: index(1200), term: term(1) };
  raft.send({
    type: 'appendEntries',
    from: n2,
    term: term(1),
    prevLog: previous,
    entries: [later],
    leaderCommit: index(1200),
  });
  assert.equal(raft.context.configurations.at(-1)?.index, 1201);
  const [trim] = effectsOf(raft.send({ type: 'state.flushed', index: index(1200) }), 'trimLog');
  assert.deepEqual([trim?.lastIncluded.index, trim?.lastIncluded.configuration.voters.length], [700, 3]);
});
