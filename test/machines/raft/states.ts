/** One stage for every state of the chart. Its term is 4, n2 is the leader if one is known, and n3 is a rival. */
import type { EventOf, MemberId, PeerMessage, ReadId, Round, ProposalId } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { lastIndex } from '../../../machines/raft/unstable-log.js';
import { command, members, n1, n2, n3 } from './stage.js';
import type { Stage, StageOptions, Stages } from './stage.js';

const mark = (i: number, t: number) => ({ index: index(i), term: term(t) });
export const snapshot = { ...mark(9, 4), configuration: members([n1, n2, n3]), id: 's1', size_bytes: 10 };

/** The id of the read that is pending in every state that knows a leader. */
export const pending = 5 as ReadId;

const inTerm = (t: number, options: StageOptions = {}): StageOptions => ({ terms: [1, 3, 3], term: t, ...options });
const asLearner = { configuration: members([n2, n3], [n1]) };

/** A follower of n2, with one entry that is not yet persisted and one read forwarded to n2. */
function following(stage: Stage): Stage {
  const t = stage.context.hardState.currentTerm;
  stage.send({
    type: 'appendEntries',
    from: n2,
    term: t,
    prevLog: mark(3, 3),
    entries: [command(4, t)],
    leaderCommit: index(2),
  });
  stage.send({ type: 'clientRead', id: pending });
  return stage;
}

function offered(stage: Stage): Stage {
  stage.send({ type: 'installSnapshot', from: n2, term: stage.context.hardState.currentTerm, snapshot });
  return stage;
}

/** A pre-candidate that has lost contact with its leader, with one entry that is not yet persisted. */
function preCandidate(stages: Stages): Stage {
  const stage = following(stages.raftOn(inTerm(4)));
  stage.campaign();
  return stage;
}

function candidate(stages: Stages): Stage {
  const stage = following(stages.raftOn(inTerm(3)));
  stage.campaign();
  grantPreVote(stage, 4);
  return stage;
}

const grantPreVote = (stage: Stage, t: number): unknown =>
  stage.send({ type: 'preVoteResponse', from: n3, term: term(t), campaign: stage.context.campaign, voteGranted: true });

function settling(stages: Stages): Stage {
  const stage = candidate(stages);
  stage.write();
  const { campaign } = stage.context;
  stage.send({ type: 'requestVoteResponse', from: n2, term: term(4), campaign, voteGranted: true });
  return stage;
}

/** A member that lost its store, and was elected after a long time without a leader. */
function replicatingOnly(stages: Stages): Stage {
  const stage = stages.raftOn(inTerm(3, { behind: true }));
  for (let i = 0; stage.role === 'follower' && i < 50; i++) stage.tick(1);
  grantPreVote(stage, 4);
  stage.write();
  const { campaign } = stage.context;
  stage.send({ type: 'requestVoteResponse', from: n2, term: term(4), campaign, voteGranted: true });
  return stage;
}

/** A leader with a pending read, an entry that n2 has not acknowledged, and a snapshot offered to n3. */
function serving(stages: Stages): Stage {
  const stage = settling(stages);
  stage.write();
  stage.send({ type: 'appendEntriesResponse', from: n2, term: term(4), matchIndex: index(5) });
  stage.send({ type: 'propose', term: term(4), batch: [{ id: 1 as ProposalId, data: Uint8Array.of(1) }] });
  const refused = { from: n3, term: term(4), prevLogIndex: index(4), hint: mark(1, 1), needsSnapshot: true };
  stage.send({ type: 'appendEntriesRejection', ...refused });
  stage.send({ type: 'snapshot.prepared', to: n3, snapshot: { ...snapshot, ...mark(4, 3) } });
  stage.send({ type: 'clientRead', id: pending });
  return stage;
}

function transferringLeadership(stages: Stages): Stage {
  const stage = serving(stages);
  stage.send({ type: 'transferLeadership', target: n2 });
  return stage;
}

export const stagesByState: Readonly<Record<string, (stages: Stages) => Stage>> = {
  'follower.leaderless': ({ raftOn }) => raftOn(inTerm(4)),
  'follower.following': ({ raftOn }) => following(raftOn(inTerm(4))),
  'follower.installingSnapshot': ({ raftOn }) => offered(following(raftOn(inTerm(4)))),
  'follower.installingSnapshot, behind': ({ raftOn }) => raftOn(inTerm(4, { behind: true })),
  'learner.replicating': ({ raftOn }) => following(raftOn(inTerm(4, asLearner))),
  'learner.replicating, leaderless': ({ raftOn }) => raftOn(inTerm(4, asLearner)),
  'learner.installingSnapshot': ({ raftOn }) => offered(following(raftOn(inTerm(4, asLearner)))),
  'learner.installingSnapshot, behind': ({ raftOn }) => raftOn(inTerm(4, { ...asLearner, behind: true })),
  preCandidate,
  candidate,
  'leader.committingNoOp': settling,
  'leader.replicatingOnly': replicatingOnly,
  'leader.serving': serving,
  'leader.transferringLeadership': transferringLeadership,
};

/** A message of a kind, as it might come from another member in term `t`. */
export type Kind = Exclude<PeerMessage['type'], 'logEnd' | 'logEndResponse'>;
type Messages = { readonly [K in Kind]: (stage: Stage, from: MemberId, t: number) => EventOf<K> };

export const messages: Messages = {
  preVote: (_, from, t) => ({ type: 'preVote', from, term: term(t), lastLog: mark(9, 4), campaign: 7 }),
  requestVote: (_, from, t) => ({
    type: 'requestVote',
    from,
    term: term(t),
    lastLog: mark(9, 4),
    campaign: 7,
    leaderTransfer: true,
  }),
  appendEntries: (_, from, t) => ({
    type: 'appendEntries',
    from,
    term: term(t),
    prevLog: mark(1, 1),
    entries: [],
    leaderCommit: index(1),
  }),
  heartbeat: (_, from, t) => ({
    type: 'heartbeat',
    from,
    term: term(t),
    leaderCommit: index(1),
    round: 3 as Round,
  }),
  installSnapshot: (_, from, t) => ({ type: 'installSnapshot', from, term: term(t), snapshot }),
  readIndex: (_, from, t) => ({ type: 'readIndex', from, term: term(t), id: 8 as ReadId }),
  preVoteResponse: ({ context }, from, t) => ({
    type: 'preVoteResponse',
    from,
    term: term(t),
    campaign: context.campaign,
    voteGranted: false,
  }),
  requestVoteResponse: ({ context }, from, t) => ({
    type: 'requestVoteResponse',
    from,
    term: term(t),
    campaign: context.campaign,
    voteGranted: true,
  }),
  appendEntriesResponse: ({ context }, from, t) => ({
    type: 'appendEntriesResponse',
    from,
    term: term(t),
    matchIndex: lastIndex(context),
  }),
  appendEntriesRejection: (_, from, t) => ({
    type: 'appendEntriesRejection',
    from,
    term: term(t),
    prevLogIndex: index(4),
    hint: mark(1, 1),
    needsSnapshot: false,
  }),
  heartbeatResponse: (_, from, t) => ({ type: 'heartbeatResponse', from, term: term(t), round: 99 as Round }),
  installSnapshotRejection: (_, from, t) => ({
    type: 'installSnapshotRejection',
    from,
    term: term(t),
    index: index(4),
    reason: 'no space',
  }),
  readIndexResponse: (_, from, t) => ({
    type: 'readIndexResponse',
    from,
    term: term(t),
    id: pending,
    index: index(2),
  }),
  timeoutNow: (_, from, t) => ({ type: 'timeoutNow', from, term: term(t) }),
};
