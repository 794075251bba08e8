/** When appends take long, a leader distinguishes a slow link from a lost message and from a slow disk. */
import assert from 'node:assert/strict';
import { index, type MemberId, type ProposalId, term } from '../../../common/raft-types.js';
import { members, n1, n2, n3, n4, sent, type Stage, storybook } from './stage.js';

const { story, stories } = storybook();
export { stories as slowLinkStories };

/** The entry gets index 3. */
function proposeLarge(raft: Stage): Stage {
  raft.send({ type: 'propose', term: term(2), batch: [{ id: 1 as ProposalId, data: new Uint8Array(40_000) }] });
  raft.write();
  return raft;
}

const respond = (raft: Stage, from: MemberId, inTransitAfter?: number) =>
  sent(
    raft.send({
      type: 'heartbeatResponse',
      from,
      term: term(2),
      round: raft.context.round,
      ...(inTransitAfter !== undefined && { inTransitAfter: index(inTransitAfter) }),
    }),
  );

story('entries in transit on a slow link are not resent, and the leader does not step down', ({ leaderOn }) => {
  const raft = proposeLarge(leaderOn());
  for (let beats = 0; beats < 5; beats++) {
    raft.tick(5);
    assert.deepEqual(respond(raft, n2, 2), []);
  }
  assert.equal(raft.role, 'leader');
});

story('a leader steps down if the entries in transit cannot lead to a commit', ({ leaderOn }) => {
  const raft = proposeLarge(leaderOn({ configuration: members([n1, n2, n3], [n4]) }));
  for (let beats = 0; beats < 3; beats++) {
    raft.tick(5);
    // The voter n2 has received entry 3 but does not persist it. n4 is a learner.
    respond(raft, n2, 3);
    respond(raft, n4, 0);
  }
  assert.equal(raft.role, 'follower');
});

story('a large append is sent again only after the member has reported it missing', ({ leaderOn }) => {
  const raft = proposeLarge(leaderOn());
  raft.tick(4);
  const [check] = respond(raft, n2);
  assert.ok(check?.type === 'appendEntries');
  assert.deepEqual([check.prevLog.index, check.entries], [3, []]);
  const missing = { prevLogIndex: index(3), hint: { index: index(2), term: term(2) }, needsSnapshot: false };
  const [again] = sent(raft.send({ type: 'appendEntriesRejection', from: n2, term: term(2), ...missing }));
  assert.ok(again?.type === 'appendEntries');
  assert.deepEqual([again.prevLog.index, again.entries.length], [2, 1]);
  raft.tick(4);
  assert.deepEqual(respond(raft, n2), [{ ...again, entries: [] }]);
});
