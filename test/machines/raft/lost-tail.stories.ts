/** A member that may have lost the end of its log helps to elect no log that lacks what it has acknowledged. */
import assert from 'node:assert/strict';
import type { MemberId } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { lastPosition } from '../../../machines/raft/unstable-log.js';
import { mark } from './events.js';
import { command, effectsOf, members, n1, n2, n3, sent, storybook } from './stage.js';
import type { Stage, StageOptions, Stages } from './stage.js';
import { stagesByState } from './states.js';

const { story, stories } = storybook();
export { stories as lostTailStories };

const BOOT = 7;

/** Its log ends with entry 3 of term 2, which is also its current term. */
function inDoubt({ raftOn }: Stages, options: StageOptions = {}): Stage {
  const hardState = { currentTerm: term(2), votedFor: null, commitIndex: index(1), mayLackEntries: true } as const;
  return raftOn({ terms: [1, 2, 2], input: { hardState, campaign: BOOT }, ...options });
}

const answer = (from: MemberId, last: number, more = {}) =>
  ({
    type: 'logEndResponse',
    from,
    term: term(2),
    boot: BOOT,
    lastLog: mark(last, 2),
    isLeader: false,
    ...more,
  }) as const;

function wouldVoteFor(stage: Stage, last: number, inTerm = 2): boolean {
  const request = { type: 'preVote', from: n3, term: term(9), lastLog: mark(last, inTerm), campaign: 1 } as const;
  return sent(stage.send(request)).some((message) => message.type === 'preVoteResponse' && message.voteGranted);
}

function isInDoubt(stage: Stage): boolean {
  stage.write();
  return stage.context.hardState.mayLackEntries === true;
}

for (const [name, setUp] of Object.entries(stagesByState)) {
  if (name === 'removed') continue;
  story(`a member tells where its log ends, whatever the asker's term is (${name})`, (stages) => {
    const stage = setUp(stages);
    const own = { from: n1, term: stage.context.hardState.currentTerm, lastLog: lastPosition(stage.context) };
    const effects = stage.send({ type: 'logEnd', from: n3, term: term(9), boot: BOOT });
    const isLeader = name.startsWith('leader');
    assert.deepEqual(sent(effects), [{ type: 'logEndResponse', ...own, boot: BOOT, isLeader }]);
  });
}

story('[safety] in doubt, a member asks at each heartbeat, and never campaigns', (stages) => {
  const stage = inDoubt(stages);
  const asked = sent(stage.tick(50));
  assert.deepEqual(asked, Array(50).fill({ type: 'logEnd', from: n1, term: 2, boot: BOOT }));
  assert.equal(stage.role, 'follower');
});

story('[safety] in doubt, a member votes only for a later term, or for the best of all logs', (stages) => {
  const stage = inDoubt(stages);
  assert.deepEqual([wouldVoteFor(stage, 9), wouldVoteFor(stage, 3, 3)], [false, true]);
  stage.send(answer(n3, 4));
  stage.send(answer(n2, 3, { boot: BOOT - 1 }));
  assert.equal(wouldVoteFor(stage, 9), false);
  stage.send(answer(n2, 5));
  assert.deepEqual([wouldVoteFor(stage, 4), wouldVoteFor(stage, 5)], [false, true]);
  stage.send(answer(n2, 6));
  assert.deepEqual([wouldVoteFor(stage, 5), isInDoubt(stage)], [true, true]);
});

story('the doubt is over if no other log is longer', (stages) => {
  const stage = inDoubt(stages);
  stage.send(answer(n2, 3));
  const [write] = effectsOf(stage.send(answer(n3, 2)), 'persist');
  assert.deepEqual(write?.hardState, { currentTerm: 2, votedFor: null, commitIndex: 1 });
  stage.campaign();
});

for (const [role, configuration] of [
  ['follower', members([n1, n2, n3])],
  ['learner', members([n2, n3], [n1])],
] as const) {
  story(`[safety] the doubt of a ${role} is over once it has the log of the current leader`, (stages) => {
    const stage = inDoubt(stages, { configuration });
    stage.send(answer(n3, 3, { isLeader: true, term: term(1) }));
    stage.send(answer(n2, 4, { isLeader: true }));
    stage.tick(1);
    assert.equal(isInDoubt(stage), true);
    const append = { from: n2, term: term(2), prevLog: mark(3, 2), entries: [command(4, 2)], leaderCommit: index(1) };
    stage.send({ type: 'appendEntries', ...append });
    stage.tick(1);
    assert.equal(isInDoubt(stage), false);
  });
}

story('the only voter has nobody to ask, and leads', (stages) => {
  const stage = inDoubt(stages, { configuration: members([n1]) });
  stage.tick(1);
  assert.deepEqual([isInDoubt(stage), stage.role], [false, 'leader']);
});

story("the current leader's answer is enough, also while another member is silent", (stages) => {
  const stage = inDoubt(stages);
  stage.send(answer(n2, 3, { isLeader: true }));
  assert.equal(isInDoubt(stage), false);
});

story('[safety] a follower does not answer as the leader', (stages) => {
  const [response] = sent(inDoubt(stages).send({ type: 'logEnd', from: n3, term: term(2), boot: BOOT }));
  assert.partialDeepStrictEqual(response, { type: 'logEndResponse', isLeader: false });
});

story('in doubt, a member does not ask between heartbeats', (stages) => {
  const stage = inDoubt(stages, { settings: { heartbeat_ticks: 3 } });
  assert.equal(sent(stage.tick(6)).length, 4);
});
