/** Edge cases of the protocol, one story each. A handler could get them wrong without failing any other test. */
import assert from 'node:assert/strict';
import type { ConfigurationChange, Entry, ProposalId, ReadId, Round } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { limits } from '../../../common/limits.js';
import { accepted, mark, elect } from './events.js';
import { command, effectsOf, members, n1, n2, n3, n4, n5, promised, sent, storybook } from './stage.js';
import type { Stage, StageOptions, Stages } from './stage.js';

const { story, stories } = storybook();
export { stories as cornersStories };

const heartbeat = (inTerm: number) =>
  ({ type: 'heartbeat', from: n2, term: term(inTerm), leaderCommit: index(0), round: 3 as Round }) as const;
const preAsked = { type: 'preVote', from: n3, term: term(9), lastLog: mark(99, 9), campaign: 7 } as const;
const asked = { ...preAsked, type: 'requestVote', leaderTransfer: false } as const;
const proposed = (id: number, bytes = 1) =>
  ({ type: 'propose', term: term(2), batch: [{ id: id as ProposalId, data: new Uint8Array(bytes) }] }) as const;

/* ---- elections --------------------------------------------------------------------------------------------------- */

story('the only voter campaigns even with a connection down, because no other member could lead', ({ raftOn }) => {
  const raft = raftOn({ configuration: members([n1]) });
  raft.send({ type: 'link.down', link: 'bulk' });
  raft.campaign();
  assert.equal(raft.role, 'candidate');
});

story('a member that is no longer a voter does not campaign, even before its removal is committed', ({ raftOn }) => {
  const removal: Entry = { ...mark(2, 1), kind: 'configuration', configuration: members([n2, n3]) };
  const raft = raftOn({ more: [removal] });
  raft.tick(60);
  assert.equal(raft.role, 'follower');
});

story('a follower ignores vote requests while its leader is in contact, however long it has led', ({ followerOn }) => {
  const raft = followerOn();
  for (let i = 0; i < 6; i++) {
    raft.send(heartbeat(1));
    raft.tick(9);
  }
  assert.deepEqual(raft.send(preAsked), []);
  assert.deepEqual(raft.send(asked), []);
});

story('granting a vote resets the election timer', ({ raftOn }) => {
  const raft = raftOn();
  raft.tick(9);
  raft.send({ ...asked, term: term(2) });
  raft.tick(9);
  assert.equal(raft.role, 'follower');
});

story('a pre-vote for an earlier campaign does not count in the current one', ({ raftOn }) => {
  const raft = raftOn({ configuration: members([n1, n2, n3, n4, n5]) });
  raft.campaign();
  const { campaign } = raft.context;
  const grant = { type: 'preVoteResponse', term: term(2), voteGranted: true } as const;
  raft.send({ ...grant, from: n2, campaign: campaign - 1 });
  raft.send({ ...grant, from: n3, campaign });
  assert.equal(raft.role, 'preCandidate');
});

story('the response to a request of an older term has the current term and every other field', ({ raftOn }) => {
  const raft = raftOn({ terms: [1, 3, 3], term: 4 });
  const late = { from: n2, term: term(2) } as const;
  const own = { from: n1, term: 4 };
  const snapshot = { ...mark(9, 2), configuration: members([n1, n2, n3]), id: 's1', size_bytes: 10 };
  const append = { ...late, prevLog: mark(1, 1), entries: [], leaderCommit: index(1) } as const;
  assert.deepEqual(
    [
      ...sent(raft.send({ ...preAsked, ...late })),
      ...sent(raft.send({ ...asked, ...late })),
      ...sent(raft.send({ type: 'appendEntries', ...append })),
      ...sent(raft.send({ ...heartbeat(2), ...late })),
      ...sent(raft.send({ type: 'installSnapshot', ...late, snapshot })),
      ...sent(raft.send({ type: 'readIndex', ...late, id: 8 as ReadId })),
    ],
    [
      { type: 'preVoteResponse', ...own, campaign: 7, voteGranted: false },
      { type: 'requestVoteResponse', ...own, campaign: 7, voteGranted: false },
      { type: 'appendEntriesRejection', ...own, prevLogIndex: 1, hint: mark(3, 3), needsSnapshot: false },
      { type: 'heartbeatResponse', ...own, round: 0 },
      { type: 'installSnapshotRejection', ...own, index: 9, reason: 'offered in an older term' },
      { type: 'readIndexResponse', ...own, id: 8, index: null },
    ],
  );
});

/* ---- following --------------------------------------------------------------------------------------------------- */

story('a forwarded read is not cancelled early, however long the leader has led', ({ followerOn }) => {
  const raft = followerOn();
  const beat = (): void => {
    raft.tick(9);
    raft.send(heartbeat(1));
  };
  for (let i = 0; i < 4; i++) beat();
  raft.send({ type: 'clientRead', id: 5 as ReadId });
  assert.deepEqual(effectsOf(raft.tick(1), 'cancelReads'), []);
});

story('an append that starts before the start of the log persists only its new entries', ({ followerOn }) => {
  const raft = followerOn({ terms: Array.from({ length: 12 }, () => 1), commit: 8 });
  raft.log.trim({ ...mark(5, 1), configuration: members([n1, n2, n3]) });
  const entries = Array.from({ length: 10 }, (_, i) => command(4 + i, 1));
  const append = { from: n2, term: term(1), prevLog: mark(3, 1), entries, leaderCommit: index(8) } as const;
  const effects = raft.send({ type: 'appendEntries', ...append });
  assert.deepEqual(
    effectsOf(effects, 'persist').map((effect) => effect.entries.map((entry) => entry.index)),
    [[13]],
  );
  assert.deepEqual(promised(effects), [{ type: 'appendEntriesResponse', from: n1, term: 1, matchIndex: 13 }]);
});

story('a late log.persisted does not lower the persisted index', ({ followerOn }) => {
  const raft = followerOn({ terms: [1, 1, 1] });
  raft.send({ type: 'log.persisted', term: term(1), lastLog: mark(2, 1) });
  assert.equal(raft.context.persistedIndex, 3);
});

story('a late state.flushed does not lower the flushed index', ({ followerOn }) => {
  const raft = followerOn({ terms: [1, 1, 1], commit: 3 });
  raft.send({ type: 'state.flushed', index: index(3) });
  raft.send({ type: 'state.flushed', index: index(2) });
  assert.equal(raft.context.flushedIndex, 3);
});

story('a member that needs a snapshot still responds to heartbeats, which its leader relies on', ({ raftOn }) => {
  const raft = raftOn({ behind: true });
  assert.deepEqual(sent(raft.send(heartbeat(1)))[0], { type: 'heartbeatResponse', from: n1, term: 1, round: 3 });
});

/* ---- leading ----------------------------------------------------------------------------------------------------- */

const change = (id: number, what: ConfigurationChange) =>
  ({ type: 'proposeConfChange', id: id as ProposalId, term: term(2), change: what }) as const;

story('adding a voter with an empty log does not lower the commit index', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(proposed(1));
  raft.send(proposed(2));
  raft.write();
  raft.send(accepted(n2, 4));
  assert.equal(raft.context.hardState.commitIndex, 4);
  raft.send(change(3, { type: 'addVoter', member: { id: n4, name: 'n4' } }));
  raft.send(accepted(n2, 5));
  assert.equal(raft.error, null);
  assert.equal(raft.context.hardState.commitIndex, 4, 'a quorum of four is three');
});

story('adding an existing member, promoting a non-learner or removing a non-member is rejected', ({ leaderOn }) => {
  const member = (id: typeof n1) => ({ id, name: `n${id}` });
  const meaningless: readonly ConfigurationChange[] = [
    { type: 'addLearner', member: member(n2) },
    { type: 'addVoter', member: member(n4) },
    { type: 'promote', member: n2 },
    { type: 'promote', member: n5 },
    { type: 'remove', member: n5 },
  ];
  for (const what of meaningless) {
    const effects = leaderOn({ configuration: members([n1, n2, n3], [n4]) }).send(change(1, what));
    assert.equal(effectsOf(effects, 'rejectProposals').length, 1, `${what.type}`);
  }
});

story('a membership change affects one member and leaves the others unchanged', ({ leaderOn }) => {
  const after = (what: ConfigurationChange): unknown => {
    const effects = leaderOn({ configuration: members([n1, n2, n3], [n4]) }).send(change(1, what));
    const { configuration } = effectsOf(effects, 'reportStatus').at(-1) ?? { configuration: members([]) };
    return [configuration.voters.map(({ id }) => id), configuration.learners.map(({ id }) => id)];
  };
  assert.deepEqual(after({ type: 'addLearner', member: { id: n5, name: 'n5' } }), [
    [n1, n2, n3],
    [n4, n5],
  ]);
  assert.deepEqual(after({ type: 'addVoter', member: { id: n5, name: 'n5' } }), [[n1, n2, n3, n5], [n4]]);
  assert.deepEqual(after({ type: 'promote', member: n4 }), [[n1, n2, n3, n4], []]);
  assert.deepEqual(after({ type: 'remove', member: n3 }), [[n1, n2], [n4]]);
  assert.deepEqual(after({ type: 'remove', member: n4 }), [[n1, n2, n3], []]);
});

story('a commit frees exactly its own bytes of the limit on uncommitted entries', ({ leaderOn }) => {
  const raft = leaderOn();
  const third = Math.floor(limits.uncommitted_bytes_max / 3);
  const refused = (id: number): number => effectsOf(raft.send(proposed(id, third)), 'rejectProposals').length;
  assert.deepEqual([refused(1), refused(2), refused(3)], [0, 0, 1]);
  raft.write();
  raft.send(accepted(n2, 3));
  assert.equal(raft.context.hardState.commitIndex, 3);
  assert.deepEqual([refused(4), refused(5)], [0, 1]);
});

/* ---- a leader that cannot make progress -------------------------------------------------------------------------- */

/** A member that has just won its election. Its first entry is neither written nor acknowledged yet. */
function elected({ raftOn }: Stages, options: StageOptions = {}): Stage {
  const raft = raftOn(options);
  elect(raft);
  assert.equal(raft.state, 'leader.committingNoOp');
  return raft;
}
/** Ticks `ticks` times or until the leader steps down, while `active` respond to every heartbeat. */
function leadOn(raft: Stage, active: readonly (typeof n1)[], ticks: number): void {
  for (let i = 0; i < ticks && raft.role === 'leader'; i++) {
    for (const from of active) {
      raft.send({ type: 'heartbeatResponse', from, term: term(2), round: raft.context.round });
    }
    raft.tick(1);
  }
}

story('a leader steps down if its first log write never completes', (stages) => {
  const raft = elected(stages);
  raft.send(accepted(n2, 2));
  raft.send(accepted(n3, 2));
  leadOn(raft, [n2, n3], 12);
  assert.equal(raft.role, 'follower');
});

story('a leader steps down if no follower accepts its first entry, although all respond', (stages) => {
  const raft = elected(stages);
  raft.write();
  leadOn(raft, [n2, n3], 12);
  assert.equal(raft.role, 'follower');
});

/** Proposes one entry a tick and persists it at once, while `active` respond to heartbeats. */
function writeOn(raft: Stage, active: readonly (typeof n1)[], ticks: number, meanwhile = (_tick: number) => {}): void {
  for (let i = 1; i <= ticks && raft.role === 'leader'; i++) {
    raft.send(proposed(i));
    raft.write();
    meanwhile(i);
    leadOn(raft, active, 1);
  }
}

story('a leader that commits nothing steps down, even if its own log keeps growing', ({ leaderOn }) => {
  const raft = leaderOn();
  writeOn(raft, [n2, n3], 12);
  assert.equal(raft.role, 'follower');
});

story('a leader of five steps down if only one follower accepts its entries', ({ leaderOn }) => {
  const raft = leaderOn({ configuration: members([n1, n2, n3, n4, n5]) });
  writeOn(raft, [n2, n3, n4, n5], 12, () => raft.send(accepted(n2, raft.context.persistedIndex)));
  assert.equal(raft.role, 'follower');
});

story('a leader stays while its quorum is catching up, although nothing is committed yet', (stages) => {
  const raft = elected(stages, { terms: Array.from({ length: 20 }, () => 1) });
  raft.write();
  for (let held = 1; held < 20; held += 3) {
    leadOn(raft, [n2], 8);
    raft.send(accepted(n2, held));
  }
  assert.equal(raft.state, 'leader.committingNoOp');
});

story('a leader stays if each of its writes takes most of an election timeout', ({ leaderOn }) => {
  const raft = leaderOn();
  for (let i = 1; i < 6; i++) {
    raft.send(proposed(i));
    leadOn(raft, [n2], 8);
    raft.write();
    raft.send(accepted(n2, raft.context.persistedIndex));
  }
  assert.equal(raft.role, 'leader');
});

story('a leader stays while a member that it needs for a quorum waits for a snapshot', ({ leaderOn }) => {
  const raft = leaderOn();
  const needs = { prevLogIndex: index(2), hint: mark(1, 1), needsSnapshot: true };
  raft.send({ type: 'appendEntriesRejection', from: n2, term: term(2), ...needs });
  raft.send(proposed(1));
  raft.write();
  leadOn(raft, [n2], 40);
  assert.equal(raft.role, 'leader');
});

story('the only voter stays leader with a connection down, because no other member could lead', ({ raftOn }) => {
  const raft = raftOn({ configuration: members([n1], [n2]) });
  raft.campaign();
  raft.write();
  raft.write();
  raft.send({ type: 'link.down', link: 'client' });
  raft.tick(40);
  assert.equal(raft.state, 'leader.serving');
});

story('leadership is transferred to the reachable voter with the longest log', ({ leaderOn }) => {
  const successor = (raft: Stage): unknown => {
    raft.send({ type: 'transferLeadership', target: null });
    return raft.context.leaderTransferee?.id;
  };
  const configuration = members([n1, n2, n3], [n4]);
  const furthest = leaderOn({ configuration });
  furthest.send(proposed(1));
  furthest.send(accepted(n4, 3));
  furthest.send(accepted(n3, 3));
  assert.equal(successor(furthest), n3, 'not the learner, though it holds as much');
  const active = leaderOn({ configuration });
  active.send(proposed(1));
  active.write();
  active.send(accepted(n3, 3));
  leadOn(active, [n2], 12);
  assert.equal(successor(active), n2, 'n3 is not in contact any more');
  const able = leaderOn({ configuration });
  const needs = { prevLogIndex: index(2), hint: mark(1, 1), needsSnapshot: true };
  able.send({ type: 'appendEntriesRejection', from: n2, term: term(2), ...needs });
  able.send({ type: 'appendEntriesRejection', from: n3, term: term(2), ...needs });
  assert.equal(successor(able), undefined, 'nobody could lead: both install a snapshot');
});

/* ---- trimming ---------------------------------------------------------------------------------------------------- */

/** Leads a log of 3,001 entries; n2 holds all of it. */
function longLog({ raftOn }: Stages, options: StageOptions = {}): Stage {
  const raft = raftOn({ terms: Array.from({ length: 3000 }, () => 1), commit: 3000, applied: 3000, ...options });
  elect(raft);
  raft.write();
  raft.send(accepted(n2, 3001));
  assert.equal(raft.state, 'leader.serving');
  return raft;
}
const applied = { type: 'state.flushed', index: index(3001) } as const;
const trims = (stage: Stage) => effectsOf(stage.send(applied), 'trimLog').map((effect) => effect.lastIncluded.index);

story('a leader keeps the entries that a reachable member needs, and requests each trim once', (stages) => {
  const raft = longLog(stages);
  raft.send(accepted(n3, 2000));
  assert.deepEqual(trims(raft), [2000]);
  raft.send(proposed(1));
  raft.write();
  raft.send(accepted(n2, 3002));
  assert.deepEqual(effectsOf(raft.send({ type: 'state.flushed', index: index(3002) }), 'trimLog'), []);
});

story('trimming does not wait for a member that is not in contact', (stages) => {
  const raft = longLog(stages);
  raft.send(accepted(n3, 2000));
  for (let i = 0; i < 20; i++) {
    raft.send({ type: 'heartbeatResponse', from: n2, term: term(2), round: raft.context.round });
    raft.tick(1);
  }
  assert.deepEqual(trims(raft), [2501]);
});

story('a leader keeps the entries that follow a snapshot that it is preparing or sending', (stages) => {
  const needs = { prevLogIndex: index(3000), hint: mark(1, 1), needsSnapshot: true };
  const raft = longLog(stages);
  raft.send({ type: 'appendEntriesRejection', from: n3, term: term(2), ...needs });
  const snapshot = { ...mark(1500, 1), configuration: members([n1, n2, n3]), id: 's1', size_bytes: 10 };
  raft.send({ type: 'snapshot.prepared', to: n3, snapshot });
  assert.deepEqual(trims(raft), [1500]);
  const preparing = longLog(stages);
  preparing.send({ type: 'appendEntriesRejection', from: n3, term: term(2), ...needs });
  assert.deepEqual(trims(preparing), [], 'nobody knows yet where it will begin');
});
