/** The cause that a member announces with its role, for the operator's log. */
import assert from 'node:assert/strict';
import type { Effect, Entry } from '../../../common/raft-types.js';
import { term } from '../../../common/raft-types.js';
import { append, changeAt, mark } from './events.js';
import { effectsOf, members, n1, n2, n3, storybook } from './stage.js';
import type { Stage } from './stage.js';
import { messages } from './states.js';

const { story, stories } = storybook();
export { stories as causesStories };

/** One line for each status report: the role, the cause, and the member that caused it. */
const causesOf = (effects: readonly Effect[]): readonly string[] =>
  effectsOf(effects, 'reportStatus').map(({ role, cause }) => `${role}: ${cause.why} ${cause.by ?? '-'}`);

const until = (stage: Stage, role: string): readonly string[] => {
  const words: string[] = [];
  for (let i = 0; stage.role !== role && i < 40; i++) words.push(...causesOf(stage.tick(1)));
  assert.equal(stage.role, role);
  return words;
};

const preVote = (stage: Stage, granted: boolean, from = n2) =>
  stage.send({
    type: 'preVoteResponse',
    from,
    term: term(stage.context.hardState.currentTerm + (granted ? 1 : 0)),
    campaign: stage.context.campaign,
    voteGranted: granted,
  });
const vote = (stage: Stage, granted: boolean, from = n2) => {
  const { hardState, campaign } = stage.context;
  return stage.send({ type: 'requestVoteResponse', from, term: hardState.currentTerm, campaign, voteGranted: granted });
};

story('each step of an election is reported with its cause', ({ raftOn }) => {
  const stage = raftOn();
  assert.deepEqual(causesOf(stage.take()), ['follower: started -']);
  assert.deepEqual(until(stage, 'preCandidate'), ['preCandidate: electionTimeout -']);
  assert.deepEqual(causesOf(preVote(stage, true)), ['candidate: preVoteWon -']);
  stage.write();
  assert.deepEqual(causesOf(vote(stage, true)), ['leader: electionWon -']);
});

story('a member that loses a pre-vote or a vote reports a lost election', ({ raftOn }) => {
  const stage = raftOn();
  until(stage, 'preCandidate');
  assert.deepEqual(
    [...causesOf(preVote(stage, false)), ...causesOf(preVote(stage, false, n3))],
    ['follower: electionLost -'],
  );
  until(stage, 'preCandidate');
  preVote(stage, true);
  stage.write();
  assert.deepEqual(
    [...causesOf(vote(stage, false)), ...causesOf(vote(stage, false, n3))],
    ['follower: electionLost -'],
  );
});

story('a member that stops campaigning reports the leader it found or the rival it voted for', ({ raftOn }) => {
  for (const type of ['appendEntries', 'heartbeat', 'installSnapshot'] as const) {
    const preCandidate = raftOn();
    until(preCandidate, 'preCandidate');
    const candidate = raftOn();
    until(candidate, 'preCandidate');
    preVote(candidate, true);
    candidate.take();
    for (const stage of [preCandidate, candidate]) {
      const words = causesOf(stage.send(messages[type](stage, n2, stage.context.hardState.currentTerm)));
      assert.equal(words[0], 'follower: leaderDiscovered 2', type);
    }
  }
  const generous = raftOn();
  until(generous, 'preCandidate');
  const asked = { type: 'requestVote', from: n3, lastLog: mark(1, 1), campaign: 1, leaderTransfer: false } as const;
  assert.deepEqual(causesOf(generous.send({ ...asked, term: generous.context.hardState.currentTerm })), [
    'follower: voteGranted 3',
  ]);
});

story('a newer term is reported with its sender, whatever the type of the message', ({ raftOn, leaderOn }) => {
  const stage = raftOn();
  until(stage, 'preCandidate');
  assert.equal(causesOf(stage.send(messages['appendEntries'](stage, n2, 7)))[0], 'follower: newerTerm 2');
  const leader = leaderOn();
  assert.deepEqual(causesOf(leader.send(messages['appendEntriesResponse'](leader, n3, 9))), ['follower: newerTerm 3']);
});

story('a leader that steps down reports whether it lost its quorum or stalled', ({ leaderOn }) => {
  assert.deepEqual(until(leaderOn(), 'follower'), ['follower: quorumLost -']);
  const deaf = leaderOn();
  deaf.send({ type: 'link.down', link: 'client' });
  assert.deepEqual(until(deaf, 'follower'), ['follower: stalled -']);
});

story('a member that campaigns on timeoutNow reports that as the cause', ({ followerOn }) => {
  const stage = followerOn();
  const asked = { type: 'timeoutNow', from: n2, term: stage.context.hardState.currentTerm } as const;
  assert.deepEqual(causesOf(stage.send(asked)), ['candidate: timeoutNow 2']);
});

const replicate = (stage: Stage, entry: Entry, commit: number) =>
  stage.send(append(mark(1, 1), [entry], commit, stage.context.hardState.currentTerm));

story('a role change that follows from a membership change is reported with that cause', ({ raftOn, followerOn }) => {
  const learning = raftOn({ configuration: members([n2, n3], [n1]) });
  assert.deepEqual(causesOf(learning.take()), ['learner: membershipChanged -']);
  // Sets another cause first, so that the check below cannot pass on the old one.
  learning.send(messages['heartbeat'](learning, n2, 5));
  assert.equal(
    causesOf(replicate(learning, changeAt(2, members([n1, n2, n3])), 1))[0],
    'follower: membershipChanged -',
  );
  const demoted = followerOn();
  assert.equal(
    causesOf(replicate(demoted, changeAt(2, members([n2, n3], [n1])), 1))[0],
    'learner: membershipChanged -',
  );
  const removed = followerOn();
  assert.equal(causesOf(replicate(removed, changeAt(2, members([n2, n3])), 2)).at(-1), 'removed: removalCommitted -');
});

story('a learner that is promoted while it knows no leader also reports the membership change', ({ raftOn }) => {
  const stage = raftOn({ configuration: members([n2, n3], [n1]) });
  const beat = messages['heartbeat'](stage, n2, stage.context.hardState.currentTerm);
  stage.send(beat);
  stage.tick(25);
  assert.equal(stage.context.leader, null);
  const snapshot = { ...mark(5, 1), configuration: members([n1, n2, n3]) };
  stage.send({
    type: 'installSnapshot',
    from: n2,
    term: beat.term,
    snapshot: { ...snapshot, id: 's', size_bytes: 1 },
  });
  stage.tick(25);
  stage.log.install(snapshot);
  const effects = stage.send({ type: 'snapshot.installed', lastIncluded: snapshot });
  assert.equal(stage.state, 'follower.leaderless');
  assert.equal(causesOf(effects)[0], 'follower: membershipChanged -');
});
