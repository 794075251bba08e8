/**
 * The pre-candidate, which polls the voters, and the candidate, which requests their votes (Raft §5.2, thesis §9.6).
 */
import {
  checkResponseTerm,
  lateForLeader,
  newerTerm,
  notInstalling,
  notLeading,
  refuseRival,
  updateTermOnly,
  checkTerm,
} from './shared-transitions.js';
import { raft } from './setup.js';

const leaderDiscovered = [
  ...checkTerm,
  { target: '#raft.follower', actions: ['recognizeLeader', 'reprocessEvent'] },
] as const;

/** Shared by both states: reads are rejected, and a message from a leader of this term ends the campaign. */
const campaigning = {
  ...notLeading,
  ...notInstalling,
  ...lateForLeader,
  appendEntries: leaderDiscovered,
  heartbeat: leaderDiscovered,
  installSnapshot: leaderDiscovered,
  timeoutNow: updateTermOnly,
  readIndex: [newerTerm, { actions: 'rejectReadIndex' }],
  readIndexResponse: updateTermOnly,
  clientRead: { actions: 'cancelRead' },
} as const;

export const preCandidate = raft.createStateConfig({
  description: 'Asks the others whether they would vote for it; raises no term until a quorum would.',
  entry: ['markStatusChanged', 'becomePreCandidate'],
  always: [
    { guard: 'preVoteWon', target: 'candidate' },
    { guard: 'electionLost', target: 'follower' },
    { guard: 'statusChanged', actions: 'reportPreCandidate' },
  ],
  on: {
    ...campaigning,
    tick: [
      { guard: 'shouldCampaign', target: 'preCandidate', reenter: true, actions: 'tickElection' },
      { guard: 'electionTimeoutElapsed', target: 'follower', actions: ['resetElectionTimer', 'tickElection'] },
      { actions: 'tickElection' },
    ],
    preVote: [{ guard: 'mayPreVote', actions: 'grantPreVote' }, { actions: 'rejectVote' }],
    requestVote: [newerTerm, { guard: 'mayVote', target: 'follower', actions: 'grantVote' }, { actions: 'rejectVote' }],
    preVoteResponse: [checkResponseTerm[0], { actions: 'countVote' }],
    requestVoteResponse: updateTermOnly,
  },
});

export const candidate = raft.createStateConfig({
  description: 'Has voted for itself in a new term and requests the votes of the others.',
  entry: 'becomeCandidate',
  always: [
    { guard: 'electionWon', target: 'leader' },
    { guard: 'electionLost', target: 'follower' },
    { guard: 'statusChanged', actions: 'reportCandidate' },
  ],
  on: {
    ...campaigning,
    tick: [
      { guard: 'shouldCampaign', target: 'preCandidate', actions: 'tickElection' },
      { guard: 'electionTimeoutElapsed', target: 'follower', actions: ['resetElectionTimer', 'tickElection'] },
      { actions: 'tickElection' },
    ],
    preVote: [{ guard: 'mayPreVote', actions: 'grantPreVote' }, { actions: 'rejectVote' }],
    requestVote: [newerTerm, ...refuseRival],
    requestVoteResponse: [...checkResponseTerm, { actions: 'countVote' }],
    preVoteResponse: updateTermOnly,
  },
});
