/** The tick at which something happens: campaigns, hints, overdue reads, heartbeats, transfers and the stall check. */
import assert from 'node:assert/strict';
import { limits } from '../../../common/limits.js';
import { index, type MemberId, term } from '../../../common/raft-types.js';
import { accepted, alive, elect, heartbeat, leadOn, mark, nominate, proposed, read } from './events.js';
import { typesOf, voteRequest } from './events.js';
import { effectsOf, members, n1, n2, n3, n4, n5, promised, sent, type Stage, storybook } from './stage.js';

const { story, stories } = storybook();
export { stories as timerStories };

/** The number of ticks until the state changes. `beforeTick` runs before each. */
function ticksInState(raft: Stage, beforeTick: () => unknown = () => undefined): number {
  const { state } = raft;
  for (let ticks = 1; ticks <= 50; ticks++) {
    beforeTick();
    raft.tick(1);
    if (raft.state !== state) return ticks;
  }
  return Infinity;
}

/* ---- campaigns --------------------------------------------------------------------------------------------------- */

story('each stage of a campaign has an election timeout of its own', ({ raftOn }) => {
  const raft = raftOn();
  raft.campaign();
  assert.deepEqual(raft.tick(8), []);
  nominate(raft);
  assert.ok(ticksInState(raft) >= 10);
});

story('a campaign after a failed transfer does not carry the transfer flag', ({ followerOn }) => {
  const raft = followerOn();
  raft.send({ type: 'timeoutNow', from: n2, term: term(1) });
  ticksInState(raft);
  const { campaign } = raft.context;
  const [request] = promised(
    raft.send({ type: 'preVoteResponse', from: n2, term: term(3), campaign, voteGranted: true }),
  );
  assert.ok(request?.type === 'requestVote');
  assert.equal(request.leaderTransfer, false);
});

story('a granted vote with a newer term makes the member adopt that term', ({ raftOn }) => {
  const raft = raftOn();
  raft.send({ type: 'requestVoteResponse', from: n2, term: term(5), campaign: 1, voteGranted: true });
  assert.equal(raft.context.hardState.currentTerm, 5);
});

story('a member that may not campaign reports the timeout of its leader', ({ followerOn }) => {
  const raft = followerOn();
  raft.send({ type: 'link.down', link: 'bulk' });
  const causes = effectsOf(raft.tick(15), 'reportStatus').map(({ cause }) => cause.why);
  assert.deepEqual(causes, ['electionTimeout']);
});

story('a member that lost its store campaigns after exactly three election timeouts', ({ raftOn }) => {
  assert.equal(ticksInState(raftOn({ behind: true, settings: { election_ticks: 2 } })), 6);
});

/* ---- rivals and hints -------------------------------------------------------------------------------------------- */

story('a rival speeds up a campaign unless it is stale, ranks higher, or another got the vote', ({ raftOn }) => {
  const ticksAfter = (vote: MemberId | null, request: ReturnType<typeof voteRequest>): number => {
    const raft = raftOn({ terms: [1, 1], term: 3, vote });
    raft.send(request);
    return ticksInState(raft);
  };
  assert.equal(ticksAfter(n1, voteRequest(n2, 3, mark(2, 1))), 2);
  assert.ok(ticksAfter(null, voteRequest(n2, 2, mark(1, 1))) >= 10);
  assert.ok(ticksAfter(n1, voteRequest(n2, 3, mark(2, 2))) >= 10);
  assert.ok(ticksAfter(n3, voteRequest(n2, 3, mark(1, 1))) >= 10);
});

story('a rival does not delay a campaign that is due', ({ raftOn }) => {
  const raft = raftOn({ terms: [1, 1] });
  raft.tick(raft.context.timeout_ticks - 1);
  raft.send(voteRequest(n2, 1, mark(1, 1)));
  assert.equal(ticksInState(raft), 1);
});

const gone = (leader: MemberId, inTerm: number) => ({ type: 'leader.gone', leader, term: term(inTerm) }) as const;

story('a hint that the leader is gone counts only in its own term, and is reported as the cause', ({ followerOn }) => {
  const raft = followerOn({ term: 2 });
  assert.deepEqual(raft.send(gone(n2, 1)), []);
  assert.deepEqual(effectsOf(raft.send(gone(n2, 2)), 'reportStatus')[0]?.cause, { why: 'leaderGone', by: n2 });
  assert.deepEqual(raft.send(gone(n2, 1)), []);
});

story('a hint about the next leader is ignored for one election timeout after the first hint', ({ followerOn }) => {
  const raft = followerOn();
  raft.tick(5);
  raft.send(gone(n2, 1));
  const stateAfter = (ticks: number): string => {
    raft.send(heartbeat(0, 2, n3));
    raft.tick(ticks);
    raft.send(gone(n3, 2));
    return raft.state;
  };
  assert.deepEqual([stateAfter(9), stateAfter(1)], ['follower.following', 'follower.leaderless']);
});

/* ---- reads ------------------------------------------------------------------------------------------------------- */

story('each forwarded read is cancelled an election timeout after it was sent', ({ followerOn }) => {
  const raft = followerOn();
  const cancelledIn = (ticks: number) => {
    raft.send(heartbeat());
    return effectsOf(raft.tick(ticks), 'cancelReads').flatMap(({ ids }) => ids);
  };
  raft.send(read(1));
  assert.deepEqual(cancelledIn(5), []);
  raft.send(read(2));
  assert.deepEqual([cancelledIn(4), cancelledIn(1), cancelledIn(4), cancelledIn(1)], [[], [1], [], [2]]);
});

/* ---- leading ----------------------------------------------------------------------------------------------------- */

story('the heartbeat interval starts when the leader is elected', ({ raftOn }) => {
  const raft = raftOn({ settings: { heartbeat_ticks: 3 } });
  nominate(raft);
  raft.tick(1);
  assert.deepEqual(elect(raft).tick(2), []);
  assert.deepEqual(typesOf(sent(raft.tick(1))), ['heartbeat', 'heartbeat']);
});

story('a leadership transfer times out at its own limit, however long the election timeout is', ({ leaderOn }) => {
  const raft = leaderOn({ settings: { election_ticks: limits.transfer_ticks_max + 5 } });
  raft.send({ type: 'transferLeadership', target: n2 });
  assert.equal(ticksInState(raft), limits.transfer_ticks_max);
});

story('a leader steps down if its write takes over an election timeout, even with entries in transit', ({ raftOn }) => {
  const raft = elect(raftOn());
  const inTransit = () => raft.send({ ...alive(n2), inTransitAfter: index(1) });
  assert.equal(ticksInState(raft, inTransit), 11);
});

story('entries in transit are not progress if their voter already has the next entry to commit', ({ leaderOn }) => {
  const raft = leaderOn({ configuration: members([n1, n2, n3, n4, n5]) });
  raft.send(proposed(2));
  raft.write();
  raft.send(accepted(n2, 3));
  const respond = (): void => {
    raft.send({ ...alive(n2), inTransitAfter: index(3) });
    raft.send(alive(n3));
  };
  assert.equal(ticksInState(raft, respond), 12);
});

story('the leader’s own write counts as progress towards a commit', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(proposed());
  leadOn(raft, [n2], 8);
  raft.write();
  leadOn(raft, [n2], 8);
  assert.equal(raft.role, 'leader');
});

story('a commit counts as progress, even if the next entry is already waiting', ({ leaderOn }) => {
  const raft = leaderOn();
  raft.send(proposed());
  raft.write();
  leadOn(raft, [n2], 8);
  raft.send(proposed());
  raft.send(accepted(n2, 3));
  leadOn(raft, [n2], 8);
  assert.equal(raft.role, 'leader');
});
