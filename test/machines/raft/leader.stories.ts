/** Leading, event by event: reads, check quorum, handing over, membership, snapshots. */
import assert from 'node:assert/strict';
import type { ProposalId, ReadId, Round, MemberId } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { mark, read, elect } from './events.js';
import { command, effectsOf, members, n1, n2, n3, n4, promised, sent, storybook } from './stage.js';

const { story, stories } = storybook();
export { stories as leaderStories };

const answer = (from: typeof n1, round: number, inTerm = 2) =>
  ({ type: 'heartbeatResponse', from, term: term(inTerm), round: round as Round }) as const;
const answered = (effects: Parameters<typeof effectsOf>[0]) =>
  effectsOf(effects, 'answerRead').map(({ id, index: at }) => [id, at]);

story('a leader gives no read index until its first entry is committed', ({ raftOn }) => {
  const raft = raftOn();
  elect(raft);
  assert.equal(raft.state, 'leader.committingNoOp');
  assert.deepEqual(effectsOf(raft.send(read(1)), 'cancelReads')[0]?.ids, [1]);
  const [relayed] = sent(raft.send({ type: 'readIndex', from: n3, term: term(2), id: 4 as ReadId }));
  assert.ok(relayed?.type === 'readIndexResponse' && relayed.index === null);
});

story('a read waits for the next heartbeat round, and an older round does not confirm it', ({ leaderOn }) => {
  const raft = leaderOn();
  const [beat] = sent(raft.send(read(1)));
  assert.ok(beat?.type === 'heartbeat');
  assert.deepEqual(raft.send(read(2)), []);
  assert.deepEqual(answered(raft.send(answer(n2, beat.round - 1))), []);
  assert.deepEqual(answered(raft.send(answer(n2, beat.round))), [[1, 2]]);
  assert.deepEqual(answered(raft.send(answer(n2, beat.round))), [], 'repeated: it was sent before read 2 was asked');
  assert.deepEqual(answered(raft.send(answer(n3, beat.round + 1))), [[2, 2]]);
});

story('with pipelining each read starts its own round, and no earlier round confirms it', ({ leaderOn }) => {
  const raft = leaderOn({ pipelines: true });
  const [first = 0, second = 0, third = 0] = [1, 2, 3].map((id) => {
    const [beat] = sent(raft.send(read(id)));
    assert.ok(beat?.type === 'heartbeat');
    return beat.round;
  });
  assert.ok(first < second && second < third);
  const effects = raft.send(answer(n2, first));
  assert.deepEqual([answered(effects), sent(effects)], [[[1, 2]], []]);
  assert.deepEqual(answered(raft.send(answer(n3, first))), []);
  assert.deepEqual(answered(raft.send(answer(n3, third))), [
    [2, 2],
    [3, 2],
  ]);
});

story('with pipelining a commit is announced although later entries are in flight', ({ leaderOn }) => {
  const raft = leaderOn({ pipelines: true });
  for (const id of [1, 2])
    raft.send({ type: 'propose', term: term(2), batch: [{ id: id as ProposalId, data: Uint8Array.of(id) }] });
  raft.write();
  const messages = sent(raft.send({ type: 'appendEntriesResponse', from: n2, term: term(2), matchIndex: index(3) }));
  assert.ok(messages.some((message) => message.type === 'appendEntries' && message.leaderCommit === 3));
});

story('a voter that requests a read index counts towards the quorum that confirms the leader', (stages) => {
  const question = { type: 'readIndex', from: n3, term: term(2), id: 4 as ReadId } as const;
  const given = { type: 'readIndexResponse', from: n1, term: 2, id: 4, index: 2 };
  assert.deepEqual(sent(stages.leaderOn().send(question)), [given]);
  assert.deepEqual(
    sent(stages.leaderOn({ configuration: members([n1, n2], [n3]) }).send(question)).map(({ type }) => type),
    ['heartbeat', 'heartbeat'],
    'a learner confirms nobody',
  );
  const raft = stages.leaderOn({ configuration: members([n1, n2, n3, n4, 5n as MemberId]) });
  assert.ok(sent(raft.send(question)).every(({ type }) => type === 'heartbeat'));
  raft.send(answer(n2, raft.context.round));
  assert.deepEqual(sent(raft.send(answer(n4, raft.context.round))), [given]);
});

story('two responses from one member count once towards the quorum of a read', ({ leaderOn }) => {
  const raft = leaderOn({ configuration: members([n1, n2, n3, n4, 5n as MemberId]) });
  raft.send(read(1));
  const round = raft.context.round;
  assert.deepEqual(answered(raft.send(answer(n2, round))), []);
  assert.deepEqual(answered(raft.send(answer(n2, round))), []);
  assert.equal(answered(raft.send(answer(n3, round))).length, 1);
});

story('a late response to an older round does not undo a member’s confirmation', ({ leaderOn }) => {
  const raft = leaderOn({ configuration: members([n1, n2, n3, n4, 5n as MemberId]) });
  raft.send(read(1));
  const { round } = raft.context;
  raft.send(answer(n2, round));
  raft.send(answer(n2, round - 1));
  assert.equal(answered(raft.send(answer(n3, round))).length, 1);
});

story('stepping down cancels reads and stops serving clients', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(read(1));
  const effects = raft.send(answer(n2, 1, 9));
  assert.deepEqual(effectsOf(effects, 'cancelReads')[0]?.ids, [1]);
  assert.deepEqual(effectsOf(effects, 'stopServing'), [{ type: 'stopServing', term: 2 }]);
});

story('a follower forwards a read to its leader, and cancels it when the leader changes', ({ followerOn }) => {
  const raft = followerOn();
  assert.deepEqual(sent(raft.send(read(5))), [{ type: 'readIndex', from: n1, term: 1, id: 5 }]);
  const late = { type: 'readIndexResponse', term: term(1), id: 5 as ReadId, index: index(1) } as const;
  assert.deepEqual(raft.send({ ...late, from: n3 }), [], 'not the leader');
  raft.send(read(6));
  assert.deepEqual(answered(raft.send({ ...late, from: n2 })), [[5, 1]]);
  const effects = raft.send({ type: 'heartbeat', from: n3, term: term(2), leaderCommit: index(0), round: 1 as Round });
  assert.deepEqual(effectsOf(effects, 'cancelReads')[0]?.ids, [6]);
  assert.deepEqual(effectsOf(raft.tick(11), 'cancelReads'), [], 'a read is voided once');
});

story(
  'a leader that reaches no quorum for an election timeout steps down; a learner does not count',
  ({ leaderOn }) => {
    const raft = leaderOn({ configuration: members([n1, n2, n3], [n4]) });
    for (let i = 0; i < 11; i++) {
      raft.send(answer(n4, raft.context.round));
      raft.tick(1);
    }
    assert.equal(raft.state, 'follower.leaderless');
  },
);

story('a leader stays while its log is slow but makes progress', ({ leaderOn }) => {
  const raft = leaderOn();
  for (let i = 0; i < 6; i++) {
    raft.send({ type: 'propose', term: term(2), batch: [{ id: i as ProposalId, data: Uint8Array.of(i) }] });
    raft.tick(8);
    raft.write();
    raft.send({ type: 'appendEntriesResponse', from: n2, term: term(2), matchIndex: index(3 + i) });
    raft.send(answer(n3, raft.context.round));
    assert.equal(raft.role, 'leader');
  }
});

story('a membership change takes effect when it is appended, and only one may be in progress', ({ leaderOn }) => {
  const raft = leaderOn();
  const add = (id: number) =>
    ({
      type: 'proposeConfChange',
      id: id as ProposalId,
      term: term(2),
      change: { type: 'addLearner', member: { id: n4, name: 'n4' } },
    }) as const;
  const effects = raft.send(add(1));
  assert.equal(effectsOf(effects, 'reportStatus')[0]?.configuration.learners.length, 1);
  assert.ok(raft.context.progress.has(n4));
  assert.equal(effectsOf(raft.send(add(2)), 'rejectProposals')[0]?.reason, 'changeInProgress');
});

story('a member that lost its store votes, but acknowledges nothing until it installs a snapshot', ({ raftOn }) => {
  const raft = raftOn({ behind: true });
  assert.equal(raft.state, 'follower.installingSnapshot');
  raft.tick(29);
  assert.equal(raft.state, 'follower.installingSnapshot', 'it leaves campaigning to others');
  const question = { from: n3, term: term(1), lastLog: mark(9, 1), campaign: 1 };
  const [vote] = promised(raft.send({ type: 'requestVote', ...question, leaderTransfer: true }));
  assert.ok(vote?.type === 'requestVoteResponse' && vote.voteGranted);
  const append = { from: n2, term: term(1), prevLog: mark(1, 1), entries: [], leaderCommit: index(1) };
  const [refusal] = sent(raft.send({ type: 'appendEntries', ...append }));
  assert.ok(refusal?.type === 'appendEntriesRejection' && refusal.needsSnapshot);
  const snapshot = { ...mark(7, 1), configuration: members([n1, n2, n3]), id: 's1', size_bytes: 10 };
  const offer = { type: 'installSnapshot', from: n2, term: term(1), snapshot } as const;
  assert.equal(effectsOf(raft.send(offer), 'fetchSnapshot').length, 1);
  assert.deepEqual(raft.send(offer), [], 'a repeated offer begins nothing anew');
  raft.log.install(snapshot);
  const effects = raft.send({ type: 'snapshot.installed', lastIncluded: snapshot });
  assert.equal(raft.state, 'follower.following');
  assert.deepEqual(promised(effects), [{ type: 'appendEntriesResponse', from: n1, term: 1, matchIndex: 7 }]);
  assert.equal(raft.context.hardState.commitIndex, 7);
  assert.equal(raft.context.lastApplied, 7);
});

story('a member tolerates a log that is cut at the snapshot before snapshot.installed arrives', ({ followerOn }) => {
  const raft = followerOn({ terms: [1, 1, 1] });
  const previous = mark(3, 1);
  raft.send({
    type: 'appendEntries',
    from: n2,
    term: term(1),
    prevLog: previous,
    entries: [command(4, 1)],
    leaderCommit: index(4),
  });
  const snapshot = { ...mark(9, 1), configuration: members([n1, n2, n3]), id: 's1', size_bytes: 10 };
  raft.send({ type: 'installSnapshot', from: n2, term: term(1), snapshot });
  assert.equal(raft.state, 'follower.installingSnapshot');
  // Entry 4 was written together with the snapshot, so its log.persisted arrives after the log has dropped it.
  raft.log.install(snapshot);
  assert.deepEqual(effectsOf(raft.send({ type: 'log.persisted', term: term(1), lastLog: mark(4, 1) }), 'apply'), []);
  const heartbeat = { type: 'heartbeat', from: n3, term: term(2), leaderCommit: index(0), round: 1 as Round } as const;
  const own = effectsOf(raft.send(heartbeat), 'persist')[0]?.messages[0]?.message;
  assert.deepEqual(own, { type: 'log.persisted', term: 2, lastLog: mark(9, 1) });
  assert.deepEqual(effectsOf(raft.send({ type: 'snapshot.installed', lastIncluded: snapshot }), 'apply'), []);
  assert.equal(raft.error, null);
  assert.equal(raft.context.lastApplied, 9);
  assert.equal(raft.context.persistedIndex, 9);
});

story(
  'a follower reports why a snapshot failed, and the leader drops the snapshot and probes again',
  ({ followerOn, leaderOn }) => {
    const raft = followerOn();
    const snapshot = { ...mark(7, 1), configuration: members([n1, n2, n3]), id: 's1', size_bytes: 10 };
    raft.send({ type: 'installSnapshot', from: n2, term: term(1), snapshot });
    const [refusal] = sent(raft.send({ type: 'snapshot.failed', index: index(7), reason: 'a piece is damaged' }));
    assert.ok(refusal?.type === 'installSnapshotRejection' && refusal.reason === 'a piece is damaged');
    assert.equal(raft.state, 'follower.following');
    const leader = leaderOn();
    leader.send({
      type: 'appendEntriesRejection',
      from: n3,
      term: term(2),
      prevLogIndex: index(2),
      hint: mark(1, 1),
      needsSnapshot: true,
    });
    leader.send({ type: 'snapshot.prepared', to: n3, snapshot });
    const effects = leader.send({ ...refusal, from: n3, term: term(2) });
    assert.deepEqual(effectsOf(effects, 'dropSnapshot')[0]?.to, n3);
    assert.equal(leader.context.progress.get(n3)?.state, 'probe');
  },
);
