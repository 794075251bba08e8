/** What a leader sends to each member and when: windows, resends, late responses, snapshots and changes of members. */
import assert from 'node:assert/strict';
import { limits } from '../../../common/limits.js';
import type { ConfigurationChange, MemberId, ProposalId, ReadId } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { activeConfiguration } from '../../../machines/raft/membership.js';
import { accepted, alive, appendsTo, elect, heartbeat, lostState, mark, ones, proposed } from './events.js';
import { read, rejected, sentTo, snapshotAt, typesOf } from './events.js';
import { effectsOf, members, n1, n2, n3, n4, n5, sent, type Stage, storybook, trimAt } from './stage.js';

const { story, stories } = storybook();
export { stories as progressStories };

const withLearner = members([n1, n2, n3], [n4]);
const progressOf = (raft: Stage, id: MemberId) => raft.context.progress.get(id) ?? assert.fail(`n${id} is no member`);

/** The appends that the member is sent if it responds to a heartbeat after `ticks` ticks. */
function resentAfter(raft: Stage, ticks: number, id = n2): readonly string[] {
  raft.tick(ticks);
  return appendsTo(id, raft.send(alive(id)));
}

/* ---- limits ------------------------------------------------------------------------------------------------------ */

const appendsInWindow = limits.bytes_in_flight_max / limits.bytes_per_append_max;

/** Proposes entries that fill an append each, four more than the window holds. Returns the index of the last sent. */
function overfillWindow(raft: Stage): number {
  const appends = appendsTo(n2, raft.send(proposed(appendsInWindow + 4, limits.bytes_per_append_max)));
  assert.equal(appends.length, appendsInWindow);
  return 2 + appendsInWindow;
}

story('an append holds a limited number of entries, written or not', ({ leaderOn }) => {
  const most = limits.entries_per_append_max;
  const raft = leaderOn({ configuration: withLearner });
  assert.deepEqual(appendsTo(n2, raft.send(proposed(most + 5))), [`${most} after 2`, `5 after ${most + 2}`]);
  raft.write();
  assert.deepEqual(appendsTo(n4, raft.send(accepted(n4, 2))), [`${most} after 2`, `5 after ${most + 2}`]);
});

story('an append ends with the entry that reaches its limit of bytes', ({ leaderOn }) => {
  const effects = leaderOn().send(proposed(3, limits.bytes_per_append_max / 2));
  assert.deepEqual(appendsTo(n2, effects), ['2 after 2', '1 after 4']);
});

story('an acknowledgement frees exactly the acknowledged bytes of a full window', ({ leaderOn }) => {
  const raft = leaderOn();
  const lastSent = overfillWindow(raft);
  assert.deepEqual(appendsTo(n2, raft.send(accepted(n2, 3))), [`1 after ${lastSent}`]);
});

story('an acknowledgement of part of an append frees nothing in the window', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(proposed(2));
  raft.send(accepted(n2, 3));
  assert.deepEqual(progressOf(raft, n2).inflights, [{ last: 4, bytes: 66 }]);
});

story('a member that acknowledges more than it was sent is not sent those entries', ({ leaderOn }) => {
  const raft = leaderOn();
  const lastSent = overfillWindow(raft);
  assert.deepEqual(appendsTo(n2, raft.send(accepted(n2, lastSent + 3))), [`1 after ${lastSent + 3}`]);
});

story('uncommitted entries may reach their limit exactly, and count until they are committed', ({ leaderOn }) => {
  const raft = leaderOn();
  const rest = limits.uncommitted_bytes_max - 33;
  raft.send(proposed());
  assert.equal(effectsOf(raft.send(proposed(1, rest)), 'confirmAppended').length, 1);
  raft.write();
  raft.send(accepted(n2, 3));
  assert.deepEqual(raft.context.uncommitted, [{ last: 4, bytes: rest }]);
});

/* ---- the commit index -------------------------------------------------------------------------------------------- */

story('a heartbeat does not commit an entry that only its receiver has acknowledged', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(proposed());
  raft.send(accepted(n2, 3));
  const [beat] = sentTo(n2, raft.tick(2));
  assert.ok(beat?.type === 'heartbeat');
  assert.equal(beat.leaderCommit, 2);
});

story('a commit index that was sent with entries is not sent again in an empty append', ({ leaderOn }) => {
  const raft = leaderOn({ configuration: members([n1, n2, n3, n4, n5]) });
  raft.send(proposed());
  raft.write();
  for (const from of [n3, n4]) raft.send(accepted(from, 3));
  raft.send(proposed());
  assert.deepEqual(appendsTo(n2, raft.send(accepted(n2, 4))), []);
});

story('the commit index recorded as sent to a member is capped at the entries sent to it', ({ leaderOn }) => {
  const most = limits.entries_per_append_max;
  const raft = leaderOn({ configuration: withLearner, terms: ones(most + 9) });
  raft.send(rejected(n4, most + 9, mark(1, 1)));
  assert.equal(progressOf(raft, n4).sentCommit, most + 1);
  raft.send(rejected(n4, 1, mark(0, 0)));
  assert.equal(progressOf(raft, n4).sentCommit, most + 1, 'and an earlier probe takes nothing back');
});

story('a lone member is elected and answers a read without any message', ({ raftOn }) => {
  const raft = raftOn({ configuration: members([n1]) });
  assert.deepEqual(sent(raft.take()), []);
  raft.write();
  raft.write();
  assert.deepEqual(raft.send(read(1)), [{ type: 'answerRead', id: 1, index: 2 }]);
});

/* ---- resending --------------------------------------------------------------------------------------------------- */

story('entries are resent two heartbeats after the first was sent, even if more were sent since', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.tick(5);
  raft.send(proposed());
  assert.deepEqual(resentAfter(raft, 3), []);
  raft.send(proposed());
  assert.deepEqual(resentAfter(raft, 1), ['2 after 2']);
});

story('an acknowledgement postpones the resend, but a repeated one does not', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(proposed());
  raft.send(proposed());
  raft.tick(3);
  raft.send(accepted(n2, 3));
  assert.deepEqual(resentAfter(raft, 3), []);
  raft.send(accepted(n2, 3));
  assert.deepEqual(resentAfter(raft, 1), ['1 after 3']);
});

story('a probe is sent again only two heartbeats after it has left the link', ({ leaderOn }) => {
  const raft = leaderOn({ configuration: withLearner });
  raft.tick(4);
  assert.deepEqual(raft.send({ ...alive(n4), inTransitAfter: index(1) }), []);
  assert.deepEqual(resentAfter(raft, 3, n4), []);
  assert.deepEqual(resentAfter(raft, 1, n4), ['1 after 1']);
});

story('up to 32 KiB of entries are resent without first checking that they are missing', ({ leaderOn }) => {
  const resent = (bytes: number): readonly string[] => {
    const raft = leaderOn();
    raft.send(proposed(1, bytes));
    return resentAfter(raft, 4);
  };
  assert.deepEqual([resent(32 * 1024), resent(32 * 1024 + 1)], [['1 after 2'], ['0 after 3']]);
});

story('a member whose overdue entries were trimmed gets a snapshot', ({ leaderOn }) => {
  const raft = leaderOn();
  const lastSent = overfillWindow(raft);
  raft.write();
  raft.send(accepted(n3, lastSent + 4));
  trimAt(raft.log, lastSent + 1);
  raft.tick(4);
  assert.deepEqual(raft.send(alive(n2)), [{ type: 'prepareSnapshot', to: n2 }]);
});

/* ---- late and stray responses ------------------------------------------------------------------------------------ */

story('a late acknowledgement neither lowers the match index nor ends probing', ({ leaderOn }) => {
  const raft = leaderOn();
  const known = () => [progressOf(raft, n2).state, progressOf(raft, n2).matchIndex];
  raft.send(proposed());
  raft.send(accepted(n2, 1));
  assert.deepEqual(known(), ['replicate', 2]);
  resentAfter(raft, 4);
  raft.send(accepted(n2, 1));
  assert.deepEqual(known(), ['probe', 2]);
  raft.send(accepted(n2, 2));
  assert.deepEqual(known(), ['replicate', 2]);
});

story('a rejection never makes the leader resend entries that the member has acknowledged', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(proposed());
  assert.deepEqual(raft.send(rejected(n2, 2, mark(1, 1))), []);
  assert.deepEqual(appendsTo(n2, raft.send(rejected(n2, 3, mark(0, 0)))), ['1 after 2']);
});

story('only the rejection of the latest probe counts, and the next probe always starts earlier', ({ leaderOn }) => {
  const raft = leaderOn({ configuration: withLearner, terms: ones(5) });
  assert.deepEqual(raft.send(rejected(n4, 3, mark(1, 1))), []);
  assert.deepEqual(appendsTo(n4, raft.send(rejected(n4, 5, mark(9, 2)))), ['2 after 4']);
});

story('a probe skips entries whose term is newer than the hint’s', ({ leaderOn }) => {
  const raft = leaderOn({ configuration: withLearner, terms: [1, 1, 3, 3] });
  assert.deepEqual(appendsTo(n4, raft.send({ ...rejected(n4, 4, mark(3, 2)), term: term(4) })), ['3 after 2']);
});

story('a response to a round that was not sent yet confirms no read', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(read(1));
  assert.deepEqual(raft.send(alive(n2, raft.context.round + 1)), []);
});

const failedSnapshot = (from: MemberId, at: number) =>
  ({ type: 'installSnapshotRejection', from, term: term(2), index: index(at), reason: 'no space' }) as const;

story('responses from a node that is not a member are ignored', ({ leaderOn }) => {
  const raft = leaderOn();
  for (const event of [accepted(n5, 2), lostState(n5), alive(n5), failedSnapshot(n5, 2)]) {
    assert.deepEqual([raft.send(event), raft.error], [[], null], event.type);
  }
});

story('a read index request of an older term is rejected under its id', ({ leaderOn }) => {
  const effects = leaderOn().send({ type: 'readIndex', from: n2, term: term(1), id: 7 as ReadId });
  assert.deepEqual(sent(effects), [{ type: 'readIndexResponse', from: n1, term: 2, id: 7, index: null }]);
});

/* ---- snapshots --------------------------------------------------------------------------------------------------- */

const prepared = { type: 'snapshot.prepared', to: n2, snapshot: snapshotAt(2, 2) } as const;
const dropped = { type: 'snapshot.dropped', to: n2 } as const;

function offering(raft: Stage): Stage {
  raft.send(lostState(n2));
  raft.send(prepared);
  return raft;
}

story('a member that needs no snapshot is not offered one, nor probed when one is dropped', ({ leaderOn }) => {
  const raft = leaderOn();
  assert.deepEqual(raft.send(prepared), [{ type: 'dropSnapshot', to: n2 }]);
  raft.send(dropped);
  assert.equal(progressOf(raft, n2).state, 'replicate');
});

story('a snapshot offer is repeated after two heartbeats, however long it took to prepare', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(lostState(n2));
  raft.tick(4);
  raft.send(prepared);
  raft.tick(3);
  assert.deepEqual(raft.send(alive(n2)), []);
  raft.tick(1);
  assert.deepEqual(typesOf(sent(raft.send(alive(n2)))), ['installSnapshot']);
});

story('late responses neither end a snapshot nor begin a second one', ({ leaderOn }) => {
  const raft = offering(leaderOn());
  trimAt(raft.log, 2);
  for (const event of [accepted(n2, 1), lostState(n2), failedSnapshot(n2, 1)]) {
    assert.deepEqual([raft.send(event), raft.error], [[], null], event.type);
  }
  assert.deepEqual(progressOf(raft, n2).pendingSnapshot, prepared.snapshot);
});

story('after a failed snapshot, the leader waits two heartbeats and then probes the member', ({ leaderOn }) => {
  for (const failure of [dropped, failedSnapshot(n2, 2)]) {
    const raft = offering(leaderOn());
    raft.tick(3);
    raft.send(failure);
    assert.deepEqual(appendsTo(n2, raft.send(accepted(n3, 2))), []);
    assert.deepEqual(resentAfter(raft, 3), []);
    assert.deepEqual(resentAfter(raft, 1), ['0 after 2']);
  }
});

story('every kind of response shows that its sender is active', ({ leaderOn }) => {
  for (const response of [accepted(n2, 2), lostState(n2), failedSnapshot(n2, 2)]) {
    const raft = offering(leaderOn());
    raft.tick(6);
    raft.send(response);
    raft.tick(6);
    assert.equal(raft.role, 'leader', response.type);
  }
});

story('a member’s progress is reset when it changes between probe, replicate and snapshot', ({ leaderOn }) => {
  const cleared = { inflights: [], bytes_in_flight: 0, probeSent: false, pendingSnapshot: null };
  const raft = leaderOn();
  const after = (event: Parameters<Stage['send']>[0], expected: object): void => {
    raft.tick(1);
    raft.send(event);
    const progress = progressOf(raft, n2);
    assert.deepEqual(progress, { ...progress, ...cleared, advanced_tick: raft.context.ticks, ...expected });
  };
  raft.send(proposed());
  after(rejected(n2, 3, mark(2, 2)), { state: 'probe', probeSent: true });
  after(accepted(n2, 3), { state: 'replicate' });
  raft.send(proposed());
  after(lostState(n2), { state: 'snapshot' });
  raft.send(prepared);
  after(dropped, { state: 'probe', probeSent: true });
  after(lostState(n2), { state: 'snapshot' });
  raft.send(prepared);
  after(accepted(n2, 4), { state: 'replicate' });
});

/* ---- stepping down ----------------------------------------------------------------------------------------------- */

story('a leader that steps down clears its leader state, and restarts its rounds if re-elected', ({ leaderOn }) => {
  const raft = leaderOn();
  for (const event of [proposed(), read(1), read(2)]) raft.send(event);
  raft.send({ type: 'transferLeadership', target: n2 });
  raft.send(heartbeat(0, 3));
  const reads = { readRound: null, queuedReads: [] };
  const idle = { ...reads, isServing: false, leaderTransferee: null, uncommitted: [], uncommitted_bytes: 0 };
  assert.deepEqual(raft.context, { ...raft.context, ...idle });
  const [beat] = sent(elect(raft).tick(2));
  assert.ok(beat?.type === 'heartbeat');
  assert.equal(beat.round, 1);
});

story('a leader that stalls before it serves hands over to a voter, and emits no stopServing', (stages) => {
  const raft = elect(stages.raftOn());
  raft.send({ type: 'link.down', link: 'client' });
  const effects = raft.tick(1);
  assert.deepEqual(effectsOf(effects, 'stopServing'), []);
  assert.deepEqual(typesOf(sentTo(n2, effects)), ['timeoutNow']);
});

story('a stalled leader steps down without a handover if no voter can succeed it', ({ leaderOn }) => {
  const raft = leaderOn();
  for (const from of [n2, n3]) raft.send(lostState(from));
  raft.send({ type: 'link.down', link: 'client' });
  assert.deepEqual([sent(raft.tick(1)), raft.role], [[], 'follower']);
});

/* ---- changes of the membership ----------------------------------------------------------------------------------- */

const changed = (change: ConfigurationChange) =>
  ({ type: 'proposeConfChange', id: 1 as ProposalId, term: term(2), change }) as const;
const history = { removed: [], requests: [{ request: 'r1', member: n3 }] };
const addLearner = { type: 'addLearner', member: { id: n4, name: 'n4' } } as const;

story('a membership change is rejected if it is based on an outdated configuration', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send({ ...changed(addLearner), base: index(1) });
  raft.write();
  raft.send(accepted(n2, 3));
  const promotion = changed({ type: 'promote', member: n4 });
  assert.deepEqual(typesOf(raft.send({ ...promotion, base: index(1) })), ['rejectProposals']);
  assert.ok(typesOf(raft.send({ ...promotion, base: index(3) })).includes('confirmAppended'));
});

story('a membership change can replace the configuration’s history', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send({ ...changed(addLearner), history });
  assert.deepEqual(activeConfiguration(raft.context), { ...withLearner, history });
});

story('each kind of membership change keeps the history and the other members', ({ leaderOn }) => {
  const before = members([n1, n2], [n3, n4]);
  const after = (change: ConfigurationChange) => {
    const raft = leaderOn({ configuration: { ...before, history } });
    raft.send(changed(change));
    const { history: kept, voters, learners } = activeConfiguration(raft.context);
    assert.equal(kept, history);
    return [voters, learners].map((group) => group.map(({ name }) => name).join(' ')).join(' | ');
  };
  const member = { id: n5, name: 'n5' };
  assert.equal(after({ type: 'addLearner', member }), 'n1 n2 | n3 n4 n5');
  assert.equal(after({ type: 'addVoter', member }), 'n1 n2 n5 | n3 n4');
  assert.equal(after({ type: 'promote', member: n3 }), 'n1 n2 n3 | n4');
  assert.equal(after({ type: 'remove', member: n3 }), 'n1 n2 | n4');
  assert.equal(after({ type: 'update', member: { id: n2, name: 'new' } }), 'n1 new | n3 n4');
  assert.equal(after({ type: 'update', member: { id: n4, name: 'new' } }), 'n1 n2 | n3 new');
});

story('updating a non-member or removing the last voter is rejected', ({ raftOn }) => {
  const raft = raftOn({ configuration: members([n1], [n2]) });
  raft.write();
  raft.write();
  assert.equal(raft.state, 'leader.serving');
  assert.deepEqual(typesOf(raft.send(changed({ ...addLearner, type: 'update' }))), ['rejectProposals']);
  assert.deepEqual(typesOf(raft.send(changed({ type: 'remove', member: n1 }))), ['rejectProposals']);
});
