/** Elections, event by event (Raft §5.2, §5.4.1; thesis §9.6). */
import assert from 'node:assert/strict';
import { index, term, type MemberId, type Round } from '../../../common/raft-types.js';
import { mark } from './events.js';
import { effectsOf, members, n1, n2, n3, n4, promised, sent, storybook } from './stage.js';

const { story, stories } = storybook();
export { stories as electionStories };

const asked = (inTerm: number, last = mark(1, 1), transfer = false) =>
  ({
    type: 'requestVote',
    from: n3,
    term: term(inTerm),
    lastLog: last,
    campaign: 1,
    leaderTransfer: transfer,
  }) as const;
const preAsked = (inTerm: number, last = mark(1, 1)) =>
  ({ type: 'preVote', from: n3, term: term(inTerm), lastLog: last, campaign: 1 }) as const;

story('a member campaigns after one to two election timeouts, and keeps its term during the pre-vote', ({ raftOn }) => {
  const raft = raftOn();
  raft.tick(9);
  assert.equal(raft.role, 'follower');
  raft.tick(11);
  assert.equal(raft.role, 'preCandidate');
  assert.equal(raft.context.hardState.currentTerm, 1);
});

story('a member votes for one candidate per term, and persists the vote before it responds', ({ raftOn }) => {
  const raft = raftOn();
  const effects = raft.send(asked(2));
  assert.deepEqual(sent(effects), []);
  assert.equal(promised(effects)[0]?.type, 'requestVoteResponse');
  assert.equal(effectsOf(effects, 'persist').at(-1)?.hardState.votedFor, n3);
  const rival = raft.send({ ...asked(2), from: n2 });
  assert.deepEqual(sent(rival), [{ type: 'requestVoteResponse', from: n1, term: 2, campaign: 1, voteGranted: false }]);
  assert.equal(promised(raft.send(asked(2))).length, 1, 'the same candidate gets it again');
});

story('a vote is rejected if the candidate’s log ends in an older term, or earlier in the same term', ({ raftOn }) => {
  for (const last of [mark(9, 1), mark(2, 2)]) {
    const raft = raftOn({ terms: [1, 2, 2], term: 2 });
    const answer = sent(raft.send(asked(3, last)))[0];
    assert.ok(answer?.type === 'requestVoteResponse' && !answer.voteGranted);
    assert.equal(raft.context.hardState.currentTerm, 3, 'the term is adopted all the same');
  }
});

story(
  'a follower with a live leader ignores votes and pre-votes, except for a leadership transfer',
  ({ followerOn }) => {
    const raft = followerOn();
    assert.deepEqual(raft.send(asked(5)), []);
    assert.deepEqual(raft.send(preAsked(5)), []);
    assert.equal(raft.context.hardState.currentTerm, 1);
    assert.equal(promised(raft.send(asked(5, mark(1, 1), true))).length, 1);
  },
);

story('granting a pre-vote changes neither the hard state nor the election timer', ({ raftOn }) => {
  const raft = raftOn();
  const before = raft.context;
  const [answer] = sent(raft.send(preAsked(2)));
  assert.deepEqual(answer, { type: 'preVoteResponse', from: n1, term: 2, campaign: 1, voteGranted: true });
  assert.deepEqual(raft.context.hardState, before.hardState);
  assert.equal(raft.context.election_reset_tick, before.election_reset_tick);
});

story('a candidate requests votes only after it has persisted its own vote', ({ raftOn }) => {
  const raft = raftOn();
  raft.campaign();
  const effects = raft.send({ type: 'preVoteResponse', from: n2, term: term(2), campaign: 1, voteGranted: true });
  assert.equal(raft.role, 'candidate');
  assert.deepEqual(sent(effects), []);
  assert.deepEqual(
    promised(effects).map((message) => message.type),
    ['requestVote', 'requestVote'],
  );
  assert.deepEqual(effectsOf(effects, 'persist')[0]?.hardState, { currentTerm: 2, votedFor: n1, commitIndex: 1 });
});

story('pre-votes for another campaign, duplicates and non-members do not count towards a quorum', ({ raftOn }) => {
  const raft = raftOn({ configuration: members([n1, n2, n3, n4, 5n as MemberId]) });
  raft.campaign();
  const grant = { type: 'preVoteResponse', term: term(2), voteGranted: true } as const;
  raft.send({ ...grant, from: n3, campaign: 0 });
  raft.send({ ...grant, from: n2, campaign: 1 });
  raft.send({ ...grant, from: n2, campaign: 1 });
  raft.send({ ...grant, from: 9n as MemberId, campaign: 1 });
  assert.equal(raft.role, 'preCandidate');
  raft.send({ ...grant, from: n4, campaign: 1 });
  assert.equal(raft.role, 'candidate');
});

story('a pre-candidate that a quorum rejects becomes a follower', ({ raftOn }) => {
  const raft = raftOn();
  raft.campaign();
  const refusal = { type: 'preVoteResponse', term: term(1), campaign: 1, voteGranted: false } as const;
  raft.send({ ...refusal, from: n2 });
  assert.equal(raft.role, 'preCandidate');
  raft.send({ ...refusal, from: n3 });
  assert.equal(raft.role, 'follower');
});

story('a leader that sees a newer term persists it, stops serving and becomes a follower', ({ leaderOn }) => {
  const raft = leaderOn();
  const effects = raft.send({ type: 'heartbeatResponse', from: n2, term: term(7), round: 0 as Round });
  assert.equal(raft.state, 'follower.leaderless');
  assert.deepEqual(effectsOf(effects, 'persist')[0]?.hardState, { currentTerm: 7, votedFor: null, commitIndex: 2 });
  assert.equal(effectsOf(effects, 'stopServing')[0]?.term, 2);
});

story('a request of an older term gets the current term back, and such a response is ignored', ({ raftOn }) => {
  const raft = raftOn({ term: 4 });
  const late = { from: n2, term: term(3) };
  const [refused] = sent(
    raft.send({ type: 'appendEntries', ...late, prevLog: mark(1, 1), entries: [], leaderCommit: index(1) }),
  );
  assert.equal(refused?.type, 'appendEntriesRejection');
  assert.equal(refused?.term, 4);
  const [answered] = sent(raft.send({ type: 'heartbeat', ...late, leaderCommit: index(1), round: 1 as Round }));
  assert.equal(answered?.term, 4);
  assert.deepEqual(raft.send({ type: 'appendEntriesResponse', ...late, matchIndex: index(1) }), []);
});

story('a leader stops with an invariant error if its term has a second leader', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send({ type: 'heartbeat', from: n2, term: term(2), leaderCommit: index(1), round: 1 as Round });
  assert.match(String(raft.error), /a term has one leader/);
});

story('timeoutNow is accepted only from the current leader, and skips the pre-vote', ({ followerOn }) => {
  const raft = followerOn();
  assert.deepEqual(raft.send({ type: 'timeoutNow', from: n3, term: term(1) }), []);
  const effects = raft.send({ type: 'timeoutNow', from: n2, term: term(1) });
  assert.equal(raft.role, 'candidate');
  const [question] = promised(effects);
  assert.ok(question?.type === 'requestVote' && question.leaderTransfer);
});

story('a learner does not campaign, but responds to vote requests like a voter', ({ raftOn }) => {
  const raft = raftOn({ configuration: members([n2, n3], [n1]) });
  raft.tick(60);
  assert.equal(raft.role, 'learner');
  const answer = promised(raft.send(asked(2)))[0];
  assert.ok(answer?.type === 'requestVoteResponse' && answer.voteGranted);
});

story('a member does not campaign while one of its connections is down', ({ raftOn }) => {
  const raft = raftOn();
  raft.send({ type: 'link.down', link: 'bulk' });
  raft.tick(60);
  assert.equal(raft.role, 'follower');
  raft.send({ type: 'link.up', link: 'bulk' });
  raft.tick(20);
  assert.equal(raft.role, 'preCandidate');
});
