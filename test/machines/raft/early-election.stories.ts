/** When members start together or their leader is gone, one of them campaigns before any election timeout. */
import assert from 'node:assert/strict';
import type { MemberId, Round } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { mark } from './events.js';
import { members, n1, n2, n3, sent, storybook } from './stage.js';
import type { Stage } from './stage.js';

const { story, stories } = storybook();
export { stories as earlyElectionStories };

/** Another member sends a pre-vote request, with a log that ends at `last`. */
const seeks = (raft: Stage, from: MemberId, last = mark(1, 1)) =>
  raft.send({ type: 'preVote', from, term: term(9), lastLog: last, campaign: 1 });

story('leader discovery asks all other members, and their responses do not count in a later campaign', ({ raftOn }) => {
  const raft = raftOn();
  const asked = sent(raft.send({ type: 'discoverLeader' }));
  const question = { type: 'preVote', from: n1, term: 2, lastLog: mark(1, 1), campaign: 0 };
  assert.deepEqual(asked, [question, question]);
  assert.equal(raft.role, 'follower');
  raft.campaign();
  for (const from of [n2, n3]) {
    raft.send({ type: 'preVoteResponse', from, term: term(2), campaign: 0, voteGranted: true });
  }
  assert.equal(raft.role, 'preCandidate');
});

story('a member campaigns early once all others have asked for pre-votes, and starts with a pre-vote', ({ raftOn }) => {
  const raft = raftOn();
  const [answer] = sent(seeks(raft, n2));
  assert.ok(answer?.type === 'preVoteResponse' && answer.voteGranted);
  seeks(raft, n2);
  assert.equal(raft.role, 'follower', 'one of them may lead the others');
  const effects = sent(seeks(raft, n3));
  assert.equal(raft.role, 'preCandidate');
  assert.deepEqual(raft.context.cause, { why: 'noLeader', by: null });
  assert.deepEqual(
    effects.map((message) => [message.type, 'campaign' in message && message.campaign]),
    [
      ['preVoteResponse', 1],
      ['preVote', 1],
      ['preVote', 1],
    ],
  );
  assert.equal(raft.context.hardState.currentTerm, 1);
});

story('a member campaigns early only if no other voter has a more up-to-date log', ({ raftOn }) => {
  const options = { terms: [1, 2, 2], term: 2 };
  const roleAfter = (...others: readonly (readonly [MemberId, ReturnType<typeof mark>])[]): string => {
    const raft = raftOn(options);
    for (const [id, last] of others) seeks(raft, id, last);
    return raft.role;
  };
  assert.equal(roleAfter([n2, mark(3, 2)], [n3, mark(3, 2)]), 'preCandidate');
  assert.equal(roleAfter([n2, mark(2, 2)], [n3, mark(9, 1)]), 'preCandidate');
  assert.equal(roleAfter([n2, mark(3, 2)], [n3, mark(4, 2)]), 'follower');
  assert.equal(roleAfter([n2, mark(1, 3)], [n3, mark(3, 2)]), 'follower');
  assert.equal(roleAfter([n2, mark(3, 2)], [0n as MemberId, mark(3, 2)]), 'follower', 'a stranger is no voter');
});

story('with equal logs, the member with the higher id leaves the early campaign to the other', ({ raftOn }) => {
  const raft = raftOn({ configuration: members([0n as MemberId, n1]) });
  seeks(raft, 0n as MemberId);
  assert.equal(raft.role, 'follower');
});

story('pre-vote requests from before the last leader do not count towards an early campaign', ({ raftOn }) => {
  const raft = raftOn();
  seeks(raft, n2);
  raft.send({ type: 'heartbeat', from: n2, term: term(1), leaderCommit: index(0), round: 1 as Round });
  assert.deepEqual(raft.send({ type: 'discoverLeader' }), [], 'it has found one');
  raft.send({ type: 'heartbeatResponse', from: n2, term: term(2), round: 0 as Round });
  assert.equal(raft.state, 'follower.leaderless');
  seeks(raft, n3);
  assert.equal(raft.role, 'follower');
  seeks(raft, n2);
  assert.equal(raft.role, 'preCandidate');
});

story('a member with a connection down does not campaign early', ({ raftOn }) => {
  const raft = raftOn();
  raft.send({ type: 'link.down', link: 'bulk' });
  for (const id of [n2, n3]) seeks(raft, id);
  assert.equal(raft.role, 'follower');
});

story('a lone voter becomes leader at once', ({ raftOn }) => {
  const raft = raftOn({ configuration: members([n1]) });
  raft.write();
  assert.equal(raft.role, 'leader');
});

const heartbeat = { type: 'heartbeat', from: n2, term: term(1), leaderCommit: index(0), round: 1 as Round } as const;
const gone = { type: 'leader.gone', leader: n2, term: term(1) } as const;

story('a hint that the leader is gone is discarded when that leader sends a heartbeat', ({ raftOn }) => {
  const raft = raftOn();
  raft.send(heartbeat);
  raft.send(gone);
  raft.send(heartbeat);
  raft.campaign();
  for (const from of [n2, n3]) {
    raft.send({ type: 'preVoteResponse', from, term: term(1), campaign: 1, voteGranted: false });
  }
  seeks(raft, n3);
  assert.equal(raft.state, 'follower.leaderless', 'n2 has not asked, and may lead');
});

story('a member that rejects a candidate with a shorter log campaigns after two ticks', ({ raftOn }) => {
  const raft = raftOn({ terms: [1, 1] });
  const request = { type: 'requestVote', from: n3, term: term(2), campaign: 1, leaderTransfer: false } as const;
  const [answer] = sent(raft.send({ ...request, lastLog: mark(1, 1) }));
  assert.ok(answer?.type === 'requestVoteResponse' && !answer.voteGranted);
  raft.send({ type: 'tick', now_ms: 0 });
  assert.equal(raft.role, 'follower');
  raft.send({ type: 'tick', now_ms: 0 });
  assert.equal(raft.role, 'preCandidate');
});

story('the best candidate of a quorum waits four hints for a voter that may be down', ({ raftOn }) => {
  const [n4, n5] = [4n as MemberId, 5n as MemberId];
  const raft = raftOn({ configuration: members([n1, n2, n3, n4, n5]) });
  assert.deepEqual(raft.send(gone), [], 'it never followed that leader');
  raft.send(heartbeat);
  raft.send(gone);
  for (const id of [n3, n4]) seeks(raft, id);
  raft.send(gone);
  raft.send(gone);
  raft.send({ ...gone, leader: n5 });
  assert.equal(raft.role, 'follower');
  raft.send(gone);
  assert.equal(raft.role, 'preCandidate');
  assert.deepEqual(raft.context.cause, { why: 'leaderGone', by: n2 });
});
