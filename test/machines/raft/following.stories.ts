/** Edge cases of a follower's log and snapshots, and the inputs that must stop a member. */
import assert from 'node:assert/strict';
import { LostDataError } from '../../../common/base/invariant.js';
import { type Effect, index, type ReadId, type SnapshotMark, term } from '../../../common/raft-types.js';
import { lastIndex } from '../../../machines/raft/unstable-log.js';
import { append, changeAt, heartbeat, mark, offer, ones, proposed, read } from './events.js';
import { sentTo, snapshotAt, typesOf, voteRequest } from './events.js';
import { command, effectsOf, members, n1, n2, n3, n4, promised, sent, type Stage, storybook, trimAt } from './stage.js';

const { story, stories } = storybook();
export { stories as followingStories };

const applied = (effects: readonly Effect[]): readonly number[] =>
  effectsOf(effects, 'apply').flatMap(({ entries }) => entries.map((entry) => entry.index));

const acknowledgement = (matchIndex: number) => ({ type: 'appendEntriesResponse', from: n1, term: 1, matchIndex });

const changesOf = (raft: Stage): readonly number[] => raft.context.configurations.map((each) => each.index);

/* ---- starting ---------------------------------------------------------------------------------------------------- */

story('a member starts by applying what is committed and reporting its status', ({ raftOn }) => {
  assert.deepEqual(typesOf(raftOn().take()), ['apply', 'reportStatus']);
});

story('a member does not start on a log that contradicts its other data', ({ raftOn }) => {
  assert.match(String(raftOn({ commit: 2 }).error), /what was committed is in the log/);
  assert.match(String(raftOn({ input: { configurations: [] } }).error), /the membership at the start of the log/);
  assert.match(String(raftOn({ terms: ones(5), start: 3, applied: 2 }).error), /is replaced by a snapshot/);
});

/* ---- appends and heartbeats -------------------------------------------------------------------------------------- */

story('a heartbeat commits what the follower has acknowledged', ({ followerOn }) => {
  assert.deepEqual(applied(followerOn({ terms: ones(4) }).send(heartbeat(3))), [2, 3]);
});

story('a heartbeat that commits beyond the end of the log stops the member with LostDataError', ({ followerOn }) => {
  const raft = followerOn();
  raft.send(heartbeat(2));
  assert.ok(raft.error instanceof LostDataError);
  assert.match(raft.error.message, /the data directory is an old copy/);
});

story('an append that begins in the trimmed part of the log adds its new entries', ({ followerOn }) => {
  const raft = followerOn({ terms: ones(5), start: 5 });
  const entries = [3, 4, 5, 6].map((at) => command(at, 1));
  assert.deepEqual(effectsOf(raft.send(append(mark(2, 1), entries)), 'persist')[0]?.entries, [command(6, 1)]);
});

story('a late append is acknowledged up to the commit index', ({ followerOn }) => {
  const raft = followerOn({ terms: ones(5), commit: 4 });
  assert.deepEqual(sent(raft.send(append(mark(1, 1), [command(2, 1)]))), [acknowledgement(4)]);
});

story('a repeated append still waits for its write when another append came in between', ({ followerOn }) => {
  const raft = followerOn();
  const first = append(mark(1, 1), [command(2, 1)]);
  raft.send(first);
  raft.send(append(mark(2, 1), [command(3, 1)]));
  const effects = raft.send(first);
  assert.deepEqual([sent(effects), promised(effects)], [[], [acknowledgement(2)]]);
});

story('a conflict among unwritten entries replaces them from the conflicting index on', ({ followerOn }) => {
  const raft = followerOn();
  raft.send(append(mark(1, 1), [command(2, 1), command(3, 1), command(4, 1)]));
  raft.send(append(mark(2, 1), [command(3, 2)], 1, 2));
  assert.deepEqual(raft.context.unstable, { first: 2, entries: [command(2, 1), command(3, 2)] });
});

story('an append beyond the end of the log is rejected with the last entry as its hint', ({ followerOn }) => {
  const [rejection] = sent(followerOn({ terms: [1, 3, 3], term: 4 }).send(append(mark(9, 2), [], 1, 4)));
  assert.ok(rejection?.type === 'appendEntriesRejection');
  assert.deepEqual(rejection.hint, mark(3, 3));
});

story('an append with a gap between its entries stops the member', ({ followerOn }) => {
  const raft = followerOn();
  raft.send(append(mark(1, 1), [command(3, 1)]));
  assert.match(String(raft.error), /the log has no holes/);
});

story('a log that loses entries outside a snapshot stops the member', ({ followerOn }) => {
  const trimmed = followerOn({ terms: ones(5) });
  trimAt(trimmed.log, 3);
  trimmed.send(heartbeat(5));
  assert.match(String(trimmed.error), /entries are applied in order/);
  const replaced = followerOn();
  replaced.log.install(snapshotAt(9));
  replaced.send(voteRequest(n3, 2, mark(9, 1)));
  assert.match(String(replaced.error), /a position lies within the log/);
});

story('a log that returns other entries than were asked for stops the member', ({ followerOn }) => {
  const raft = followerOn({ terms: ones(3) });
  raft.log.slice = () => [command(3, 1)];
  raft.send(heartbeat(3));
  assert.match(String(raft.error), /entries are applied in order/);
});

story('a read index response with an unknown id is ignored', ({ followerOn }) => {
  const raft = followerOn();
  raft.send(read(2));
  const response = { type: 'readIndexResponse', from: n2, term: term(1), id: 1 as ReadId, index: index(1) } as const;
  assert.deepEqual(raft.send(response), []);
});

story('an empty batch has no effect in any role', ({ followerOn, leaderOn }) => {
  for (const raft of [followerOn(), leaderOn()]) assert.deepEqual([raft.send(proposed(0)), raft.error], [[], null]);
});

/* ---- membership -------------------------------------------------------------------------------------------------- */

story('a membership change is reported once, and reverted when its entry is overwritten', ({ followerOn }) => {
  const raft = followerOn();
  const reported = (effects: readonly Effect[]) => effectsOf(effects, 'reportStatus').map((each) => each.configuration);
  const larger = members([n1, n2, n3], [n4]);
  assert.deepEqual(reported(raft.send(append(mark(1, 1), [changeAt(2, larger)]))), [larger]);
  raft.send(heartbeat(0, 2));
  assert.deepEqual(reported(raft.send(append(mark(1, 1), [command(2, 2)], 1, 2))), [members([n1, n2, n3])]);
  assert.deepEqual(changesOf(raft), [0, 1]);
});

story('a member that joined later leaves when its removal is committed', ({ followerOn }) => {
  const others = members([n2, n3]);
  const raft = followerOn({ configuration: others, more: [changeAt(2, members([n1, n2, n3])), changeAt(3, others)] });
  raft.send(heartbeat(3));
  assert.equal(raft.role, 'removed');
});

/* ---- snapshots --------------------------------------------------------------------------------------------------- */

function install(raft: Stage, lastIncluded: SnapshotMark): readonly Effect[] {
  raft.log.install(lastIncluded);
  return raft.send({ type: 'snapshot.installed', lastIncluded });
}

story('a member that lost its store responds to a heartbeat by requesting a snapshot', ({ raftOn }) => {
  const [, request] = sentTo(n2, raftOn({ behind: true }).send(heartbeat()));
  assert.ok(request?.type === 'appendEntriesRejection' && request.needsSnapshot);
});

story('a member that lost its store accepts a snapshot at the start of its log, but no older one', ({ raftOn }) => {
  const raft = raftOn({ terms: ones(5), start: 3, behind: true });
  const reason = 'the log here begins after index 3';
  assert.deepEqual(sent(raft.send(offer(2))), [
    { type: 'installSnapshotRejection', from: n1, term: 1, index: 2, reason },
  ]);
  assert.deepEqual(typesOf(raft.send(offer(3))), ['fetchSnapshot']);
});

story('an unneeded snapshot offer is acknowledged only up to the persisted index', ({ followerOn }) => {
  const raft = followerOn();
  raft.send(append(mark(1, 1), [command(2, 1)], 2));
  assert.deepEqual(sent(raft.send(offer(2))), [acknowledgement(1)]);
});

story('a learner acknowledges an unneeded snapshot offer that is its leader’s first message', ({ raftOn }) => {
  const raft = raftOn({ configuration: members([n2, n3], [n1]) });
  assert.deepEqual(sentTo(n2, raft.send(offer(1))), [acknowledgement(1)]);
});

story('while a snapshot is fetched, committed entries are applied once they are written', ({ followerOn }) => {
  const raft = followerOn({ start: 1 });
  raft.send(append(mark(1, 1), [command(2, 1)], 2));
  raft.send(offer(9));
  raft.write();
  assert.deepEqual(applied(raft.take()), [2]);
});

story('while a snapshot is fetched, unwritten entries still count against a candidate’s log', ({ followerOn }) => {
  const raft = followerOn();
  raft.send(append(mark(1, 1), [command(2, 1)]));
  raft.send(offer(9));
  raft.send(voteRequest(n3, 2, mark(1, 1)));
  assert.deepEqual(raft.context.hardState, { currentTerm: 2, votedFor: null, commitIndex: 1 });
});

story('installing a snapshot advances the flushed index, the trimmed index and the term', ({ followerOn }) => {
  const raft = followerOn();
  raft.send(offer(9));
  install(raft, snapshotAt(9, 3));
  const { flushedIndex, trimmedIndex, hardState } = raft.context;
  assert.deepEqual([flushedIndex, trimmedIndex, hardState.currentTerm], [9, 9, 3]);
});

story('membership changes after a snapshot are kept only if their entries are kept', ({ followerOn }) => {
  const more = [changeAt(2, members([n1, n2, n3])), changeAt(3, members([n1, n2, n3], [n4]))];
  const changesAfter = (snapshot: SnapshotMark): readonly number[] => {
    const raft = followerOn({ more, term: 2 });
    raft.send({ ...offer(2), term: term(2) });
    install(raft, snapshot);
    return changesOf(raft);
  };
  assert.deepEqual(changesAfter(snapshotAt(2, 1)), [2, 3]);
  assert.deepEqual(changesAfter(snapshotAt(2, 2)), [2]);
});

story('snapshot.installed for an index that is already committed leaves the log unchanged', ({ followerOn }) => {
  const raft = followerOn({ terms: ones(5), commit: 3 });
  raft.send(offer(9));
  assert.deepEqual(sent(raft.send({ type: 'snapshot.installed', lastIncluded: snapshotAt(3) })), [acknowledgement(3)]);
  assert.deepEqual([raft.state, lastIndex(raft.context), raft.error], ['follower.following', 5, null]);
});

story('a member stops if its log does not start at the snapshot that it installed', ({ followerOn }) => {
  for (const isCutInOtherTerm of [false, true]) {
    const raft = followerOn({ terms: ones(5) });
    raft.send(offer(3));
    if (isCutInOtherTerm) raft.log.install(snapshotAt(3, 2));
    raft.send({ type: 'snapshot.installed', lastIncluded: snapshotAt(3) });
    assert.match(String(raft.error), /the log begins at the snapshot/);
  }
});
