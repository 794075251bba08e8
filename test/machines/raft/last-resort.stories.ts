/** A member that lost its store leads if no other member can, until an intact member has its log. */
import assert from 'node:assert/strict';
import type { Effect, MemberId, ProposalId, ReadId } from '../../../common/raft-types.js';
import { term } from '../../../common/raft-types.js';
import { accepted, mark, rejected } from './events.js';
import { effectsOf, members, n1, n2, n3, n4, n5, sent, storybook } from './stage.js';
import type { Stage, StageOptions, Stages } from './stage.js';
import { messages, snapshot, stagesByState } from './states.js';

const { story, stories } = storybook();
export { stories as lastResortStories };

const five = members([n1, n2, n3, n4, n5]);
const refused = (from: MemberId, previous: number, hint: number, needsSnapshot: boolean) =>
  ({ ...rejected(from, previous, mark(hint, 1)), needsSnapshot }) as const;
const invited = (effects: readonly Effect[]): readonly MemberId[] =>
  effectsOf(effects, 'send').flatMap(({ messages: all }) =>
    all.flatMap(({ to, message }) => (message.type === 'timeoutNow' && to !== 'self' ? [to] : [])),
  );

function waitForCampaign(stage: Stage): number {
  for (let ticks = 1; ticks <= 60; ticks++) {
    stage.tick(1);
    if (stage.role === 'preCandidate') return ticks;
  }
  return Infinity;
}

/** A leader of term 2 that lost its store. Its log holds entries 3 to 6, and the no-op entry 7 of its term. */
function caretaker({ raftOn }: Stages, options: StageOptions = {}): Stage {
  const configuration = options.configuration ?? members([n1, n2, n3]);
  const stage = raftOn({ terms: [1, 1, 1, 1, 1, 1], commit: 4, behind: true, ...options });
  stage.log.trim({ ...mark(2, 1), configuration });
  assert.ok(waitForCampaign(stage) < Infinity);
  const voters = configuration.voters.filter(({ id }) => id !== n1);
  const { campaign } = stage.context;
  for (const { id: from } of voters) {
    stage.send({ type: 'preVoteResponse', from, term: term(2), campaign, voteGranted: true });
  }
  stage.write();
  for (const { id: from } of voters) {
    stage.send({ type: 'requestVoteResponse', from, term: term(2), campaign: campaign + 1, voteGranted: true });
  }
  stage.write();
  assert.deepEqual([stage.state, stage.context.persistedIndex], ['leader.replicatingOnly', 7]);
  stage.take();
  return stage;
}

story('a member that lost its store campaigns after three election timeouts without a leader', (stages) => {
  const waited = waitForCampaign(stages.raftOn({ behind: true }));
  assert.ok(waited >= 30 && waited < 45, `${waited} ticks`);
  const following = stages.raftOn({ behind: true });
  following.tick(25);
  following.send(messages['heartbeat'](following, n2, 1));
  assert.ok(waitForCampaign(following) >= 30, 'counted from the last leader on');
});

story('a member does not campaign while it fetches a snapshot, nor does a learner that lost its store', (stages) => {
  const fetching = stages.raftOn({ behind: true });
  fetching.send({ type: 'installSnapshot', from: n2, term: term(1), snapshot: { ...snapshot, ...mark(9, 1) } });
  const learner = stages.raftOn({ behind: true, configuration: members([n2, n3], [n1]) });
  const whole = stages.raftOn();
  whole.send({ type: 'installSnapshot', from: n2, term: term(1), snapshot: { ...snapshot, ...mark(9, 1) } });
  for (const stage of [fetching, learner, whole]) {
    assert.equal(waitForCampaign(stage), Infinity);
    assert.match(stage.state, /installing/);
  }
});

story('[safety] a leader that lost its store serves and applies nothing, even once its log is committed', (stages) => {
  const stage = caretaker(stages, { configuration: members([n1, n2], [n3]) });
  const batch = [{ id: 1 as ProposalId, data: Uint8Array.of(1) }];
  const change = { type: 'remove', member: n3 } as const;
  const reasons = (effects: readonly Effect[]) => effectsOf(effects, 'rejectProposals').map(({ reason }) => reason);
  for (const [inTerm, reason] of [
    [1, 'staleTerm'],
    [2, 'transferringLeadership'],
  ] as const) {
    assert.deepEqual(reasons(stage.send({ type: 'propose', term: term(inTerm), batch })), [reason]);
    const proposal = { type: 'proposeConfChange', id: 2 as ProposalId, term: term(inTerm), change } as const;
    assert.deepEqual(reasons(stage.send(proposal)), [reason]);
  }
  assert.deepEqual(stage.send({ type: 'clientRead', id: 1 as ReadId }), [{ type: 'cancelReads', ids: [1] }]);
  const [answer] = sent(stage.send(messages['readIndex'](stage, n2, 2)));
  assert.ok(answer?.type === 'readIndexResponse' && answer.index === null);
  const effects = stage.send(accepted(n2, 7));
  assert.deepEqual([stage.context.hardState.commitIndex, stage.context.lastApplied], [7, 4]);
  assert.deepEqual([...effectsOf(effects, 'apply'), ...effectsOf(effects, 'startServing')], []);
});

story('a leader that lost its store offers no snapshots', (stages) => {
  const stage = caretaker(stages);
  assert.deepEqual(stage.send(refused(n2, 6, 6, true)), []);
  stage.tick(4);
  assert.deepEqual(stage.send(messages['heartbeatResponse'](stage, n2, 2)), []);
  assert.equal(stage.state, 'leader.replicatingOnly');
});

story('a leader that lost its store hands over to the first intact voter that has its whole log', (stages) => {
  const stage = caretaker(stages, { configuration: { ...five, learners: [{ id: 6n as MemberId, name: 'n6' }] } });
  for (const damaged of [n2, n3, n4]) stage.send(refused(damaged, 6, 6, true));
  stage.send(accepted(6n as MemberId, 7));
  stage.send(accepted(n5, 6));
  assert.equal(stage.state, 'leader.replicatingOnly', 'a learner has it, and a voter a part of it');
  const effects = stage.send(accepted(n5, 7));
  assert.deepEqual(invited(effects), [n5]);
  assert.deepEqual([stage.state, stage.context.hardState.commitIndex], ['follower.installingSnapshot', 4]);
  assert.ok(waitForCampaign(stage) >= 30, 'the one it asked has its chance');
});

story('a leader that lost its store steps down if an intact voter needs entries that it has trimmed', (stages) => {
  const stage = caretaker(stages, { configuration: { ...members([n1, n2, n3]), learners: [{ id: n4, name: 'n4' }] } });
  assert.deepEqual(effectsOf(stage.send(refused(n4, 6, 1, false)), 'prepareSnapshot'), []);
  assert.equal(stage.state, 'leader.replicatingOnly', 'a learner cannot lead');
  const effects = stage.send(refused(n3, 6, 1, false));
  assert.equal(stage.state, 'follower.installingSnapshot');
  assert.deepEqual([...invited(effects), ...effectsOf(effects, 'prepareSnapshot')], []);
});

story('a leader that lost its store steps down if a voter acknowledges an index before its log', (stages) => {
  const stage = caretaker(stages);
  stage.send(accepted(n3, 2));
  assert.equal(stage.state, 'leader.replicatingOnly', 'its log has all that follows');
  stage.send(accepted(n2, 1));
  assert.equal(stage.state, 'follower.installingSnapshot');
});

story('a member that lost its store installs a snapshot, then applies each later committed entry once', (stages) => {
  const stage = caretaker(stages);
  stage.send(accepted(n3, 7));
  assert.equal(stage.context.hardState.commitIndex, 7);
  stage.send(messages['heartbeat'](stage, n3, 3));
  const at = { ...mark(5, 1), configuration: members([n1, n2, n3]) };
  stage.send({ type: 'installSnapshot', from: n3, term: term(3), snapshot: { ...snapshot, ...at } });
  stage.log.install(at);
  const effects = stage.send({ type: 'snapshot.installed', lastIncluded: at });
  const applied = effectsOf(effects, 'apply').flatMap(({ entries }) => entries.map((entry) => entry.index));
  assert.deepEqual([stage.state, applied], ['follower.following', [6, 7]]);
});

story('a leader that lost its store still steps down without a quorum', (stages) => {
  const stage = stagesByState['leader.replicatingOnly']?.(stages);
  stage?.tick(11);
  assert.equal(stage?.state, 'follower.installingSnapshot', 'it reaches no quorum');
});
