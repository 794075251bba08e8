/** Rules that hold in many states of the chart: the checks of the term, and how a non-leader behaves. */
import assert from 'node:assert/strict';
import type { ProposalId, ReadId } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { lastIndex } from '../../../machines/raft/unstable-log.js';
import { effectsOf, n1, n2, n3, promised, sent, storybook } from './stage.js';
import type { Stage } from './stage.js';
import { messages, pending, snapshot, stagesByState, type Kind } from './states.js';

const { story, stories } = storybook();
export { stories as everywhereStories };

const questions = ['appendEntries', 'heartbeat', 'installSnapshot', 'readIndex', 'requestVote'] as const;
const answers = [
  'requestVoteResponse',
  'preVoteResponse',
  'appendEntriesResponse',
  'appendEntriesRejection',
  'heartbeatResponse',
  'installSnapshotRejection',
  'readIndexResponse',
  'timeoutNow',
] as const;

/** Adds a story for each state whose name matches `fits`. Each story gets a new stage. */
function everywhere(sentence: string, fits: RegExp, check: (stage: Stage, name: string) => void): void {
  everyStage(sentence, fits, (stageOf, name) => check(stageOf(), name));
}

/** Adds a story for each state and each kind of message, so that a mutant runs only the stories that affect it. */
function everyMessage(sentence: string, kinds: readonly Kind[], check: (stage: Stage, kind: Kind) => void): void {
  for (const kind of kinds) everywhere(`${sentence} (${kind})`, /./, (stage) => check(stage, kind));
}

function everyStage(sentence: string, fits: RegExp, check: (stageOf: () => Stage, name: string) => void): void {
  for (const [name, setUp] of Object.entries(stagesByState)) {
    if (!fits.test(name)) continue;
    story(`${sentence} (${name})`, (stages) => {
      const used: Stage[] = [];
      const stageOf = (): Stage => {
        const stage = setUp(stages);
        assert.equal(stage.state, name.split(',')[0], 'the stage is in the state it is named for');
        used.push(stage);
        return stage;
      };
      check(stageOf, name);
      for (const stage of used) assert.equal(stage.error, null);
    });
  }
}

/** n2 sends appends, their responses, readIndexResponse and timeoutNow. n3 sends all other messages. */
const messageOf = (stage: Stage, kind: Kind, inTerm: number) =>
  messages[kind](stage, /^(appendEntries|readIndexResponse|timeoutNow)/.test(kind) ? n2 : n3, inTerm);

const notLeading = /^(follower|learner|preC|c)/;
const leaderKnown = (stage: Stage): boolean => stage.context.leader !== null;

/* ---- terms ------------------------------------------------------------------------------------------------------- */

everyMessage(
  'a newer term is persisted before anything is sent in it, and is reported',
  [...questions, ...answers],
  (stage, kind) => {
    const before = stage.state;
    const effects = stage.send(messageOf(stage, kind, 9));
    assert.deepEqual(effectsOf(effects, 'persist')[0]?.hardState, {
      ...stage.context.hardState,
      currentTerm: 9,
      votedFor: null,
    });
    const kept = effects.findIndex((effect) => effect.type === 'persist');
    const outgoing = effects.findIndex((effect) => effect.type === 'send' && effect.messages[0]?.message.term === 9);
    assert.ok(outgoing < 0 || kept < outgoing, kind);
    const terms = effectsOf(effects, 'reportStatus').map((announced) => announced.term);
    assert.deepEqual([...new Set(terms)], [9], `${kind}: nothing is announced of the old term`);
    const inPlace = /learner|installing/.test(before) ? before.split('.')[0] : 'follower';
    assert.equal(stage.role, inPlace, kind);
  },
);

everyMessage('a newer term cancels the pending reads', [...questions, ...answers], (stage, kind) => {
  const { forwardedReads: relayed, readRound: reading } = stage.context;
  const effects = stage.send(messageOf(stage, kind, 9));
  const open = relayed.length > 0 || reading !== null;
  const voided = effectsOf(effects, 'cancelReads').flatMap(({ ids }) => ids);
  assert.deepEqual(voided, open ? [pending] : [], kind);
});

everyMessage(
  'a request with a newer term is handled in that term, but a response only raises the term',
  [...questions, ...answers],
  (stage, kind) => {
    const asked = messageOf(stage, kind, 9);
    const effects = stage.send(asked);
    const { leader, hardState } = stage.context;
    if (kind === 'requestVote') {
      assert.equal(promised(effects).find((message) => message.type === 'requestVoteResponse')?.term, 9);
      assert.equal(hardState.votedFor, n3);
    } else if (kind === 'readIndex') {
      const answer = sent(effects).find((message) => message.type === 'readIndexResponse' && message.term === 9);
      assert.deepEqual(answer, { type: 'readIndexResponse', from: n1, term: 9, id: 8, index: null });
    } else {
      assert.equal(leader, (questions as readonly Kind[]).includes(kind) ? asked.from : null, kind);
    }
  },
);

const answeredBy: Partial<Record<Kind, Kind>> = {
  appendEntries: 'appendEntriesRejection',
  heartbeat: 'heartbeatResponse',
  installSnapshot: 'installSnapshotRejection',
  readIndex: 'readIndexResponse',
  requestVote: 'requestVoteResponse',
};
everyMessage('a request of an older term gets the current term back, and changes nothing', questions, (stage, kind) => {
  stage.tick(1);
  const before = [stage.state, stage.context];
  const effects = stage.send(messageOf(stage, kind, 3));
  assert.deepEqual([stage.state, stage.context], before, kind);
  const outgoing = sent(effects).map((message) => [message.type, message.term]);
  assert.deepEqual([effects.length, outgoing], [1, [[answeredBy[kind], 4]]]);
  const [answer] = sent(effects);
  if (answer?.type === 'requestVoteResponse') assert.equal(answer.voteGranted, false);
  if (answer?.type === 'readIndexResponse') assert.equal(answer.index, null);
});

everyMessage('a response of an older term is ignored', answers, (stage, kind) => {
  if (stage.role === 'preCandidate' && kind === 'preVoteResponse') return; // A rejection carries its sender's term.
  stage.tick(1);
  const before = stage.context;
  for (const from of [n2, n3]) assert.deepEqual(stage.send(messages[kind](stage, from, 3)), [], kind);
  assert.deepEqual(stage.context, before, kind);
});

/* ---- late messages ----------------------------------------------------------------------------------------------- */

const late: readonly Kind[] = [
  'appendEntriesResponse',
  'appendEntriesRejection',
  'heartbeatResponse',
  'installSnapshotRejection',
];
everywhere('a non-leader ignores responses that are meant for a leader', notLeading, (stage) => {
  const before = stage.context;
  for (const kind of late) assert.deepEqual(stage.send(messages[kind](stage, n3, 4)), [], kind);
  assert.deepEqual(stage.context, before);
});

everywhere('vote and pre-vote responses are ignored outside a campaign', /^(follower|learner|leader)/, (stage) => {
  const before = stage.context;
  for (const kind of ['requestVoteResponse', 'preVoteResponse'] as const) {
    assert.deepEqual(stage.send(messages[kind](stage, n3, 4)), [], kind);
  }
  assert.deepEqual(stage.context, before);
});

/* ---- members that do not lead ------------------------------------------------------------------------------------ */

everywhere('a non-leader rejects proposals, and drops any snapshot that it had prepared', notLeading, (stage) => {
  const change = { type: 'remove', member: n3 } as const;
  const id = 1 as ProposalId;
  const inTerm = term(4);
  const refused = [{ type: 'rejectProposals', ids: [1], reason: 'notLeader' }];
  const batch = [{ id, data: Uint8Array.of(1) }];
  assert.deepEqual(stage.send({ type: 'propose', term: inTerm, batch }), refused);
  assert.deepEqual(stage.send({ type: 'proposeConfChange', id, term: inTerm, change }), refused);
  assert.deepEqual(stage.send({ type: 'snapshot.prepared', to: n3, snapshot }), [{ type: 'dropSnapshot', to: n3 }]);
});

everywhere('a non-leader gives no read index, and forwards its own reads or cancels them', notLeading, (stage) => {
  const [answer] = sent(stage.send(messages['readIndex'](stage, n3, 4)));
  assert.deepEqual(answer, { type: 'readIndexResponse', from: n1, term: 4, id: 8, index: null });
  const effects = stage.send({ type: 'clientRead', id: 6 as ReadId });
  if (!leaderKnown(stage)) return assert.deepEqual(effects, [{ type: 'cancelReads', ids: [6] }]);
  assert.deepEqual(sent(effects), [{ type: 'readIndex', from: n1, term: 4, id: 6 }]);
  const response = { from: n2, term: term(4), id: 6 as ReadId, index: index(3) };
  assert.deepEqual(stage.send({ type: 'readIndexResponse', ...response }), [{ type: 'answerRead', id: 6, index: 3 }]);
});

everywhere('a forwarded read is cancelled if the leader does not respond for an election timeout', /ing$/, (stage) => {
  if (!/follower|learner/.test(stage.role)) return;
  const beat = () => stage.send(messages['heartbeat'](stage, n2, 4));
  const effects = Array.from({ length: 12 }, () => [...beat(), ...stage.tick(1)]).flat();
  assert.deepEqual(effectsOf(effects, 'cancelReads'), [{ type: 'cancelReads', ids: [pending] }]);
  assert.equal(stage.context.leader, n2);
});

/* ---- leaders and their absence ----------------------------------------------------------------------------------- */

everyStage(
  'a member without a leader follows a leader of its term, and handles its first message',
  /follower.leaderless|andidate/,
  (stageOf) => {
    for (const kind of ['appendEntries', 'heartbeat', 'installSnapshot'] as const) {
      const stage = stageOf();
      const effects = stage.send(messages[kind](stage, n2, 4));
      assert.equal(stage.context.leader, n2, kind);
      const first = effects.findIndex((effect) => effect.type !== 'reportStatus');
      assert.equal(
        effectsOf(effects, 'reportStatus').at(-1),
        effects[first - 1],
        'it is announced before it is answered',
      );
      const outgoing = [...sent(effects), ...promised(effects)].map((message) => message.type);
      if (kind === 'appendEntries') assert.deepEqual(outgoing, ['appendEntriesResponse']);
      else if (kind === 'heartbeat') assert.deepEqual(outgoing, ['heartbeatResponse']);
      else assert.equal(stage.state, 'follower.installingSnapshot');
    }
  },
);

everywhere(
  'a member that may not campaign forgets its leader and restarts its timer when it times out',
  notLeading,
  (stage) => {
    stage.send({ type: 'link.down', link: 'client' });
    for (let due = 0; due < 3; due++) {
      const { randomState: random } = stage.context;
      for (let i = 0; stage.context.randomState === random && i < 20; i++) {
        const { ticks, election_reset_tick: heard_tick, timeout_ticks: timeout } = stage.context;
        const overdue = ticks + 1 - heard_tick >= timeout;
        stage.tick(1);
        assert.equal(stage.context.ticks, ticks + 1);
        assert.equal(stage.context.randomState !== random, overdue, 'a new wait is drawn when the old one is over');
      }
      assert.ok(stage.context.ticks - stage.context.election_reset_tick <= 1);
      assert.equal(stage.context.leader, null);
      assert.match(stage.role, /follower|learner/);
    }
  },
);

everywhere('a heartbeat resets the election timer', /^(follower|learner)/, (stage) => {
  const before = stage.state;
  for (let i = 0; i < 10; i++) {
    stage.send(messages['heartbeat'](stage, n2, 4));
    const { state } = stage;
    stage.tick(9);
    assert.equal(stage.state, state);
    assert.equal(stage.context.leader, n2);
    if (before !== 'follower.leaderless') assert.equal(state, before);
  }
});

/* ---- every role -------------------------------------------------------------------------------------------------- */

everywhere('log.persisted advances the persisted index only if it has the current term', /./, (stage) => {
  const { persistedIndex: durable } = stage.context;
  const last = lastIndex(stage.context);
  const end = { index: last, term: term(last > 3 && stage.role !== 'candidate' ? 4 : 3) };
  stage.send({ type: 'log.persisted', term: term(3), lastLog: end });
  assert.equal(stage.context.persistedIndex, durable, 'reported in an older term');
  stage.write();
  assert.equal(stage.context.persistedIndex, last);
});

everywhere('a connection is recorded as down until it comes back', /./, (stage) => {
  stage.send({ type: 'link.down', link: 'client' });
  assert.deepEqual([...stage.context.linksDown], ['client']);
  stage.send({ type: 'link.up', link: 'client' });
  assert.deepEqual([...stage.context.linksDown], []);
});

everywhere('state.flushed advances the flushed index', /./, (stage) => {
  stage.send({ type: 'state.flushed', index: index(1) });
  assert.equal(stage.context.flushedIndex, 1);
});

everywhere('every tick is counted in every state', /./, (stage) => {
  const { ticks } = stage.context;
  stage.tick(100);
  assert.equal(stage.context.ticks, ticks + 100);
});
