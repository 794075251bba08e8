/** Behaviour of single states: learners, members that install a snapshot, candidates, leaders and removed members. */
import assert from 'node:assert/strict';
import type { Entry, EventOf, ProposalId, ReadId, Round, MemberId } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { append, mark } from './events.js';
import { effectsOf, members, n1, n2, n3, promised, sent, storybook } from './stage.js';
import type { Stage, Stages } from './stage.js';
import { messages, pending, snapshot, stagesByState } from './states.js';

const { story, stories } = storybook();
export { stories as rolesStories };

const on = (stages: Stages, name: string): Stage => {
  const setUp = stagesByState[name];
  if (setUp === undefined) throw new Error(`no state is called ${name}`);
  return setUp(stages);
};
const asked = (transfer: boolean, inTerm = 4, last = mark(9, 4)): EventOf<'requestVote'> => ({
  type: 'requestVote',
  from: n3,
  term: term(inTerm),
  lastLog: last,
  campaign: 7,
  leaderTransfer: transfer,
});
const preAsked = (inTerm: number, last = mark(9, 4)): EventOf<'preVote'> => ({
  type: 'preVote',
  from: n3,
  term: term(inTerm),
  lastLog: last,
  campaign: 7,
});
const refusal = [{ voteGranted: false, term: 4 }];
const votes = (outgoing: readonly object[]) =>
  outgoing.flatMap((message) => ('voteGranted' in message && 'term' in message ? [message] : []));
const granted = (outgoing: readonly object[]) =>
  votes(outgoing).map(({ voteGranted: yes, term: t }) => ({ voteGranted: yes, term: t }));
const offer = (at: number): EventOf<'installSnapshot'> => ({
  type: 'installSnapshot',
  from: n2,
  term: term(4),
  snapshot: { ...snapshot, index: index(at) },
});
const heartbeat = (stage: Stage) => messages['heartbeat'](stage, n2, 4);

/* ---- a snapshot is installed ------------------------------------------------------------------------------------- */

for (const role of ['follower', 'learner']) {
  story(`${role}: a member that installs a snapshot still votes, based on its log`, (stages) => {
    for (const name of [`${role}.installingSnapshot`, `${role}.installingSnapshot, behind`]) {
      const stage = on(stages, name);
      stage.tick(21);
      assert.deepEqual(granted(sent(stage.send(preAsked(5)))), [{ voteGranted: true, term: 5 }], name);
      assert.deepEqual(granted(promised(stage.send(asked(false)))), [{ voteGranted: true, term: 4 }], name);
      assert.equal(stage.context.hardState.votedFor, n3);
      assert.deepEqual(granted(sent(stage.send(preAsked(5, mark(1, 1))))), refusal, `${name}: a shorter log`);
      assert.equal(stage.state, `${role}.installingSnapshot`);
    }
  });

  story(`${role}: a member that installs a snapshot grants no vote while its leader is live`, (stages) => {
    const stage = on(stages, `${role}.installingSnapshot`);
    for (const message of [asked(false), preAsked(5)]) assert.deepEqual(stage.send(message), []);
    assert.deepEqual(granted(sent(stage.send(asked(true)))), refusal, 'it follows the leader of this term');
  });

  story(`${role}: a newer term abandons a snapshot only if one is being fetched`, (stages) => {
    const given = (stage: Stage): number => {
      const effects = stage.send(messages['heartbeat'](stage, n3, 9));
      return effectsOf(effects, 'abandonSnapshot').length;
    };
    assert.equal(given(on(stages, `${role}.installingSnapshot`)), 1);
    assert.equal(given(on(stages, `${role}.installingSnapshot, behind`)), 0, 'it waits for an offer');
    assert.equal(given(on(stages, role === 'follower' ? 'follower.following' : 'learner.replicating')), 0);
  });

  story(`${role}: an append during a snapshot install counts as contact, but is not accepted`, (stages) => {
    const busy = on(stages, `${role}.installingSnapshot`);
    busy.tick(3);
    assert.deepEqual(busy.send(messages['appendEntries'](busy, n2, 4)), []);
    assert.equal(busy.context.election_reset_tick, busy.context.ticks);
    const behind = on(stages, `${role}.installingSnapshot, behind`);
    const [answer] = sent(behind.send(messages['appendEntries'](behind, n2, 4)));
    assert.ok(
      answer?.type === 'appendEntriesRejection' && answer.needsSnapshot,
      'its state is gone: it asks for a snapshot',
    );
    assert.equal(behind.context.leader, n2);
  });

  story(`${role}: a member that lost its store requests a snapshot at each heartbeat until it gets one`, (stages) => {
    const behind = on(stages, `${role}.installingSnapshot, behind`);
    const kinds = () => sent(behind.send(messages['heartbeat'](behind, n2, 4))).map(({ type }) => type);
    assert.deepEqual(kinds(), ['heartbeatResponse', 'appendEntriesRejection'], 'where nobody writes no append comes');
    behind.send(offer(9));
    assert.deepEqual(kinds(), ['heartbeatResponse'], 'it fetches one');
    const whole = on(stages, `${role}.installingSnapshot`);
    assert.equal(sent(whole.send(messages['heartbeat'](whole, n2, 4))).length, 1);
  });

  story(`${role}: a useful snapshot offer is accepted once, and one that is too old is rejected`, (stages) => {
    const behind = on(stages, `${role}.installingSnapshot, behind`);
    assert.equal(effectsOf(behind.send(offer(9)), 'fetchSnapshot').length, 1);
    behind.tick(3);
    assert.deepEqual(behind.send(offer(12)), [], 'one is being installed');
    assert.equal(behind.context.election_reset_tick, behind.context.ticks, 'its leader is in contact all the same');
    const configuration = role === 'learner' ? members([n2, n3], [n1]) : members([n1, n2, n3]);
    const cut = stages.raftOn({ configuration, terms: [1, 3, 3], term: 4, commit: 3, behind: true });
    cut.log.trim({ ...mark(3, 3), configuration });
    const [answer] = sent(cut.send(offer(2)));
    assert.ok(
      answer?.type === 'installSnapshotRejection' && answer.index === 2,
      'it does not reach the log that is here',
    );
    assert.equal(cut.state, `${role}.installingSnapshot`);
  });

  story(`${role}: a failed install is reported, and a member that lost its store awaits the next offer`, (stages) => {
    const failed = { type: 'snapshot.failed', index: index(9), reason: 'a piece is damaged' } as const;
    const busy = on(stages, `${role}.installingSnapshot`);
    const [outgoing] = sent(busy.send(failed));
    assert.ok(outgoing?.type === 'installSnapshotRejection' && outgoing.reason === failed.reason);
    assert.match(busy.state, /following|replicating/);
    assert.equal(busy.context.incomingSnapshot, null);
    const behind = on(stages, `${role}.installingSnapshot, behind`);
    behind.send(offer(9));
    behind.send(failed);
    assert.equal(behind.state, `${role}.installingSnapshot`);
    assert.equal(effectsOf(behind.send(offer(9)), 'fetchSnapshot').length, 1);
  });

  story(`${role}: a snapshot of entries that are already committed is acknowledged but not fetched`, (stages) => {
    const stage = on(stages, role === 'follower' ? 'follower.following' : 'learner.replicating');
    const effects = stage.send(offer(1));
    assert.deepEqual(sent(effects), [{ type: 'appendEntriesResponse', from: n1, term: 4, matchIndex: 2 }]);
  });
}

/** Ticks until the member has forgotten its leader. */
function forgotten(stage: Stage): Stage {
  stage.tick(21);
  assert.equal(stage.context.leader, null);
  return stage;
}

story('follower: a snapshot is still adopted if the leader timed out during the install', (stages) => {
  const stage = forgotten(on(stages, 'follower.installingSnapshot'));
  stage.log.install(snapshot);
  const effects = stage.send({ type: 'snapshot.installed', lastIncluded: snapshot });
  assert.deepEqual(
    [stage.state, stage.context.lastApplied, stage.context.incomingSnapshot],
    ['follower.leaderless', 9, null],
  );
  assert.deepEqual(promised(effects), [], 'there is no leader to acknowledge to');
  const failing = forgotten(on(stages, 'follower.installingSnapshot'));
  const failed = { type: 'snapshot.failed', index: index(9), reason: 'nobody answers' } as const;
  assert.deepEqual(sent(failing.send(failed)), []);
  assert.deepEqual([failing.state, failing.context.incomingSnapshot], ['follower.leaderless', null]);
});

story('a learner that a snapshot promotes becomes a follower, even if its leader has timed out', (stages) => {
  const stage = forgotten(on(stages, 'learner.installingSnapshot'));
  stage.log.install(snapshot);
  stage.send({ type: 'snapshot.installed', lastIncluded: snapshot });
  assert.equal(stage.state, 'follower.leaderless');
});

/* ---- learners ---------------------------------------------------------------------------------------------------- */

story('a learner grants and rejects votes by the same rules as a follower', (stages) => {
  const stage = on(stages, 'learner.replicating');
  assert.deepEqual(stage.send(asked(false)), [], 'its leader is in contact');
  assert.deepEqual(stage.send(preAsked(5)), []);
  assert.deepEqual(granted(sent(stage.send(asked(true)))), refusal, 'it follows the leader of this term');
  const quiet = stages.raftOn({ configuration: members([n2, n3], [n1]), terms: [1, 3, 3], term: 4, seed: 1 });
  quiet.send(heartbeat(quiet));
  quiet.tick(10);
  assert.equal(quiet.context.leader, n2, 'silent for an election timeout, and not forgotten yet');
  assert.deepEqual(granted(sent(quiet.send(asked(false)))), refusal, 'it follows the leader of this term');
  const free = on(stages, 'learner.replicating, leaderless');
  assert.deepEqual(granted(sent(free.send(preAsked(5, mark(1, 1))))), refusal, 'its log is further');
  assert.deepEqual(granted(sent(free.send(preAsked(5)))), [{ voteGranted: true, term: 5 }]);
  assert.deepEqual(granted(sent(free.send(asked(false, 4, mark(1, 1))))), refusal, 'its log is further');
  assert.deepEqual(granted(promised(free.send(asked(false)))), [{ voteGranted: true, term: 4 }]);
});

story('a learner rejects an append after a gap', (stages) => {
  const stage = on(stages, 'learner.replicating');
  const gap = { ...messages['appendEntries'](stage, n2, 4), prevLog: mark(7, 4) };
  const [answer] = sent(stage.send(gap));
  assert.ok(answer?.type === 'appendEntriesRejection' && answer.hint.index === 4);
});

/* ---- candidates -------------------------------------------------------------------------------------------------- */

story('a candidate that a quorum rejects becomes a follower', (stages) => {
  const stage = on(stages, 'candidate');
  const refused = { ...messages['requestVoteResponse'](stage, n2, 4), voteGranted: false };
  stage.send(refused);
  stage.send({ ...refused, from: n3 });
  assert.equal(stage.state, 'follower.leaderless');
});

story('a candidate whose election times out starts again with a pre-vote', (stages) => {
  const stage = on(stages, 'candidate');
  for (let i = 0; stage.role === 'candidate' && i < 20; i++) stage.tick(1);
  assert.deepEqual([stage.role, stage.context.hardState.currentTerm], ['preCandidate', 4]);
});

story('a candidate grants and rejects pre-votes by the same rules as a follower', (stages) => {
  const stage = on(stages, 'candidate');
  assert.deepEqual(granted(sent(stage.send(preAsked(5)))), [{ voteGranted: true, term: 5 }]);
  assert.deepEqual(granted(sent(stage.send(preAsked(5, mark(1, 1))))), refusal);
});

story('a pre-candidate can vote for a rival, and then becomes a follower', (stages) => {
  const stage = on(stages, 'preCandidate');
  assert.deepEqual(granted(sent(stage.send(asked(false, 4, mark(1, 1))))), refusal);
  assert.equal(stage.role, 'preCandidate');
  assert.deepEqual(granted(promised(stage.send(asked(false)))), [{ voteGranted: true, term: 4 }]);
  assert.deepEqual([stage.role, stage.context.hardState.votedFor], ['follower', n3]);
});

story('starting a campaign cancels the reads that were forwarded to the leader', (stages) => {
  const due = on(stages, 'follower.following');
  for (let i = 0; due.context.ticks + 1 - due.context.election_reset_tick < due.context.timeout_ticks && i < 20; i++)
    due.tick(1);
  due.send({ type: 'clientRead', id: 6 as ReadId });
  assert.deepEqual(effectsOf(due.tick(1), 'cancelReads').at(-1)?.ids, [pending, 6]);
  assert.equal(due.role, 'preCandidate');
  const invited = on(stages, 'follower.following');
  const effects = invited.send({ type: 'timeoutNow', from: n2, term: term(4) });
  assert.deepEqual(effectsOf(effects, 'cancelReads')[0]?.ids, [pending]);
  assert.equal(invited.role, 'candidate');
});

/* ---- leaders ----------------------------------------------------------------------------------------------------- */

const change = (inTerm: number): EventOf<'proposeConfChange'> => ({
  type: 'proposeConfChange',
  id: 3 as ProposalId,
  term: term(inTerm),
  change: { type: 'remove', member: n3 },
});
const batch = [{ id: 3 as ProposalId, data: Uint8Array.of(3) }];
const reason = (effects: Parameters<typeof effectsOf>[0]) => effectsOf(effects, 'rejectProposals')[0]?.reason;

story('a membership change is rejected in a stale term, before the no-op commits, and during a handover', (stages) => {
  for (const name of ['leader.committingNoOp', 'leader.serving', 'leader.transferringLeadership']) {
    assert.equal(reason(on(stages, name).send(change(3))), 'staleTerm', name);
    assert.equal(reason(on(stages, name).send({ type: 'propose', term: term(3), batch })), 'staleTerm', name);
  }
  assert.equal(reason(on(stages, 'leader.committingNoOp').send(change(4))), 'changeInProgress');
  const leaving = on(stages, 'leader.transferringLeadership');
  assert.equal(reason(leaving.send(change(4))), 'transferringLeadership');
  assert.equal(reason(leaving.send({ type: 'propose', term: term(4), batch })), 'transferringLeadership');
});

story('a leader stops with an invariant error on any message from another leader of its term', (stages) => {
  for (const kind of ['appendEntries', 'heartbeat', 'installSnapshot', 'timeoutNow'] as const) {
    const stage = on(stages, 'leader.serving');
    stage.send(messages[kind](stage, n2, 4));
    assert.match(String(stage.error), /a term has one leader/, kind);
  }
});

story('a leader that reaches a quorum ignores a candidate of a newer term', (stages) => {
  const stage = on(stages, 'leader.serving');
  assert.deepEqual(stage.send(asked(false, 9)), []);
  assert.deepEqual([stage.role, stage.context.hardState.currentTerm], ['leader', 4]);
});

story('a member whose offered snapshot was dropped is probed again when it next responds', (stages) => {
  const stage = on(stages, 'leader.serving');
  stage.send({ type: 'snapshot.dropped', to: n3 });
  assert.equal(stage.context.progress.get(n3)?.state, 'probe');
  stage.tick(4);
  const again = sent(stage.send({ ...messages['heartbeatResponse'](stage, n3, 4), round: 0 as Round }));
  assert.equal(again[0]?.type, 'appendEntries');
});

story('if the leader’s own write completes a quorum, the new commit index is sent at once', (stages) => {
  const stage = on(stages, 'leader.committingNoOp');
  stage.send({ type: 'appendEntriesResponse', from: n2, term: term(4), matchIndex: index(5) });
  assert.equal(stage.context.hardState.commitIndex, 2, 'the own log is not written yet');
  stage.write();
  const outgoing = sent(stage.take()).filter(({ type }) => type === 'appendEntries');
  assert.equal(stage.context.hardState.commitIndex, 5);
  assert.deepEqual(
    outgoing.map((message) => message.type === 'appendEntries' && message.leaderCommit),
    [5],
  );
});

story('a leader with a connection down steps down and sends timeoutNow to a successor', (stages) => {
  const stage = on(stages, 'leader.serving');
  stage.send({ type: 'link.down', link: 'bulk' });
  const { ticks } = stage.context;
  const effects = stage.tick(1);
  assert.deepEqual([stage.role, stage.context.ticks], ['follower', ticks + 1]);
  assert.equal(sent(effects).find((message) => message.type === 'timeoutNow')?.term, 4);
});

story('a leader still gives read indexes during a handover, once a quorum confirms it', (stages) => {
  const stage = on(stages, 'leader.transferringLeadership');
  const answers = (effects: Parameters<typeof effectsOf>[0]) => [
    ...effectsOf(effects, 'answerRead').map(({ id }) => id),
    ...sent(effects).flatMap((message) =>
      message.type === 'readIndexResponse' && message.index !== null ? [message.id] : [],
    ),
  ];
  assert.deepEqual(answers(stage.send({ type: 'clientRead', id: 6 as ReadId })), [], 'the round is on its way');
  assert.deepEqual(answers(stage.send(messages['readIndex'](stage, n3, 4))), [8], 'who asks confirms it');
  const round = stage.context.round;
  assert.deepEqual(answers(stage.send({ ...messages['heartbeatResponse'](stage, n2, 4), round })), [pending]);
  const next = stage.context.round;
  assert.ok(next > round, 'the next round is for the reads that came meanwhile');
  assert.deepEqual(answers(stage.send({ ...messages['heartbeatResponse'](stage, n2, 4), round: next })), [6]);
});

story('a handover is abandoned if the successor does not catch up in time, and the leader serves again', (stages) => {
  const stage = on(stages, 'leader.transferringLeadership');
  for (let i = 0; i < 10; i++) {
    stage.send(messages['heartbeatResponse'](stage, n2, 4));
    stage.tick(1);
  }
  assert.deepEqual([stage.state, stage.context.leaderTransferee], ['leader.serving', null]);
});

story('a request to transfer leadership to the leader itself, a learner or a non-member is ignored', (stages) => {
  const configuration = members([n1, n2], [n3]);
  for (const target of [n1, n3, 9n as MemberId]) {
    const stage = stages.leaderOn({ configuration });
    assert.deepEqual(stage.send({ type: 'transferLeadership', target }), []);
    assert.equal(stage.state, 'leader.serving', `${target}`);
  }
});

/* ---- removed ----------------------------------------------------------------------------------------------------- */

const removal: Entry = { ...mark(4, 3), kind: 'configuration', configuration: members([n2, n3]) };
const removing = (stage: Stage, commit: number) =>
  stage.send(append(mark(3, 3), [removal], commit, stage.context.hardState.currentTerm));

story('a member leaves the cluster and reports it once its removal is committed', (stages) => {
  for (const configuration of [members([n1, n2, n3]), members([n2, n3], [n1])]) {
    const stage = stages.raftOn({ configuration, terms: [1, 3, 3], term: 4 });
    stage.send(heartbeat(stage));
    removing(stage, 3);
    assert.notEqual(stage.role, 'removed', 'not committed yet');
    const effects = removing(stage, 4);
    assert.equal(stage.role, 'removed');
    assert.deepEqual(
      [effectsOf(effects, 'leaveCluster').length, effectsOf(effects, 'reportStatus').at(-1)?.role],
      [1, 'removed'],
    );
  }
  const restarted = stages.raftOn({ terms: [1, 3, 3], term: 4, more: [removal], commit: 4 });
  assert.equal(restarted.role, 'removed', 'also when it starts again');
});

story('a removed member ignores other members, and rejects proposals and reads', (stages) => {
  const stage = stages.raftOn({ terms: [1, 3, 3], term: 4 });
  removing(stage, 4);
  const { persistedIndex: durable } = stage.context;
  stage.send({ type: 'log.persisted', term: term(3), lastLog: mark(4, 3) });
  assert.equal(stage.context.persistedIndex, durable);
  stage.write();
  assert.equal(stage.context.persistedIndex, 4, 'what was being written counts');
  stage.send({ type: 'state.flushed', index: index(4) });
  assert.equal(stage.context.flushedIndex, 4);
  assert.equal(reason(stage.send({ type: 'propose', term: term(4), batch })), 'notLeader');
  assert.equal(reason(stage.send(change(4))), 'notLeader');
  assert.deepEqual(stage.send({ type: 'clientRead', id: 6 as ReadId }), [{ type: 'cancelReads', ids: [6] }]);
  assert.deepEqual(stage.send({ type: 'snapshot.prepared', to: n3, snapshot }), [{ type: 'dropSnapshot', to: n3 }]);
  for (const message of [asked(true), preAsked(5), heartbeat(stage)]) assert.deepEqual(stage.send(message), []);
});
