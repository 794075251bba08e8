/** The follower: replicates the leader's log, and campaigns when the election timer runs out (Raft §5.2). */
import {
  checkResponseTerm,
  lateForCandidate,
  lateForLeader,
  newerTerm,
  notInstalling,
  notLeading,
  onInstallSnapshot,
  updateTermOnly,
  onPreVote,
  refuseRival,
  checkTerm,
  whileInstalling,
} from './shared-transitions.js';
import { raft } from './setup.js';

const automaticTransitions = [
  { guard: 'ownRemovalCommitted', target: '#raft.removed' },
  { guard: 'isLearner', target: '#raft.learner', actions: 'recordConfChange' },
  { guard: 'needsSnapshot', target: '#raft.follower.installingSnapshot' },
] as const;

export const follower = raft.createStateConfig({
  description: 'Accepts entries from the leader of its term; campaigns when that leader is silent or gone.',
  initial: 'leaderless',
  entry: 'markStatusChanged',
  always: { guard: 'statusChanged', actions: 'reportFollower' },
  on: {
    ...notLeading,
    ...lateForLeader,
    ...lateForCandidate,
    ...notInstalling,
    preVote: onPreVote,
    logEndResponse: { actions: 'recordLogEnd' },
  },
  states: {
    leaderless: {
      description: 'Knows no leader of its term; may grant its vote.',
      entry: 'forgetLeader',
      always: [...automaticTransitions, { guard: 'isBestPreCandidate', target: '#raft.preCandidate' }],
      on: {
        tick: [
          { guard: 'shouldCampaign', target: '#raft.preCandidate', actions: 'tickElection' },
          { guard: 'electionTimeoutElapsed', actions: ['resetElectionTimer', 'tickElection'] },
          { actions: 'tickElection' },
        ],
        discoverLeader: { actions: 'probeForLeader' },
        'leader.gone': [
          { guard: 'isLeaderStillGone', actions: ['countHint', 'probeForLeader'] },
          { actions: 'ignored' },
        ],
        preVote: [
          { guard: 'mayPreVote', actions: ['recordPreCandidate', 'grantPreVote'] },
          { actions: ['recordPreCandidate', 'rejectVote'] },
        ],
        requestVote: [newerTerm, { guard: 'mayVote', actions: 'grantVote' }, ...refuseRival],
        appendEntries: [...checkTerm, { target: 'following', actions: ['followLeader', 'reprocessEvent'] }],
        heartbeat: [...checkTerm, { target: 'following', actions: ['followLeader', 'reprocessEvent'] }],
        installSnapshot: [...checkTerm, { target: 'following', actions: ['followLeader', 'reprocessEvent'] }],
        timeoutNow: updateTermOnly,
        readIndex: [newerTerm, { actions: 'rejectReadIndex' }],
        readIndexResponse: updateTermOnly,
        clientRead: { actions: 'cancelRead' },
      },
    },
    following: {
      description: 'Knows the leader of its term: accepts its entries, forwards reads to it, ignores rival candidates.',
      entry: 'forgetHints',
      always: automaticTransitions,
      on: {
        tick: [
          { guard: 'shouldCampaign', target: '#raft.preCandidate', actions: ['forgetLeader', 'tickElection'] },
          { guard: 'electionTimeoutElapsed', target: 'leaderless', actions: ['resetElectionTimer', 'tickElection'] },
          { actions: 'tickElection' },
        ],
        'leader.gone': [
          { guard: 'isLeaderGone', target: 'leaderless', actions: ['countHint', 'probeForLeader'] },
          { actions: 'ignored' },
        ],
        requestVote: [{ guard: 'isDisruptive', actions: 'ignored' }, newerTerm, { actions: 'rejectVote' }],
        appendEntries: [...checkTerm, { guard: 'logMatches', actions: 'acceptEntries' }, { actions: 'rejectEntries' }],
        heartbeat: [...checkTerm, { actions: 'handleHeartbeat' }],
        installSnapshot: [
          ...checkTerm,
          { guard: 'snapshotIsNewer', target: 'installingSnapshot', actions: 'fetchSnapshot' },
          { actions: 'skipSnapshot' },
        ],
        timeoutNow: [
          ...checkResponseTerm,
          { guard: 'isTransferee', target: '#raft.candidate', actions: ['forgetLeader', 'handleTimeoutNow'] },
          { actions: 'ignored' },
        ],
        readIndex: [newerTerm, { actions: 'rejectReadIndex' }],
        readIndexResponse: [...checkResponseTerm, { actions: 'handleReadIndexResponse' }],
        clientRead: { actions: 'forwardRead' },
      },
    },
    installingSnapshot: {
      description:
        'Fetches or awaits a snapshot. Votes, but acknowledges no entries. Campaigns only if no other member can lead.',
      on: {
        ...whileInstalling,
        ...onInstallSnapshot,
        tick: [
          { guard: 'mustCampaignWithoutState', target: '#raft.preCandidate', actions: 'tickElection' },
          ...whileInstalling.tick,
        ],
        'snapshot.installed': [
          { guard: 'leaderKnown', target: 'following', actions: 'restoreSnapshot' },
          { target: 'leaderless', actions: 'restoreSnapshot' },
        ],
        'snapshot.failed': [
          { guard: 'leaderKnown', target: 'following', actions: 'reportSnapshotFailure' },
          { target: 'leaderless', actions: 'reportSnapshotFailure' },
        ],
      },
    },
  },
});
