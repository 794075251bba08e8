/** The learner: replicates the leader's log, counts in no quorum and never campaigns (thesis §4.2.1). */
import {
  checkResponseTermInPlace,
  lateInPlace,
  newerTermInPlace,
  notInstalling,
  notLeading,
  onInstallSnapshot,
  onPreVote,
  checkTermInPlace,
  onRequestVoteInPlace,
  whileInstalling,
} from './shared-transitions.js';
import { raft } from './setup.js';

export const learner = raft.createStateConfig({
  description: 'Accepts entries like a follower, but is not counted in any quorum and does not campaign.',
  initial: 'replicating',
  always: { guard: 'statusChanged', actions: 'reportLearner' },
  on: { ...notLeading, preVote: onPreVote, logEndResponse: { actions: 'recordLogEnd' } },
  states: {
    replicating: {
      description:
        'Follows the current leader. Answers vote requests, since it may have been promoted without knowing.',
      always: [
        { guard: 'ownRemovalCommitted', target: '#raft.removed' },
        { guard: 'needsSnapshot', target: 'installingSnapshot' },
        { guard: 'isVoterWithLeader', target: '#raft.follower.following', actions: 'recordConfChange' },
        { guard: 'isVoter', target: '#raft.follower', actions: 'recordConfChange' },
      ],
      on: {
        ...lateInPlace,
        ...notInstalling,
        tick: [
          { guard: 'electionTimeoutElapsed', actions: ['forgetLeader', 'resetElectionTimer', 'tickElection'] },
          { actions: 'tickElection' },
        ],
        requestVote: onRequestVoteInPlace,
        appendEntries: [
          ...checkTermInPlace,
          { guard: 'logMatches', actions: 'acceptEntries' },
          { actions: 'rejectEntries' },
        ],
        heartbeat: [...checkTermInPlace, { actions: 'handleHeartbeat' }],
        installSnapshot: [
          ...checkTermInPlace,
          { guard: 'snapshotIsNewer', target: 'installingSnapshot', actions: 'fetchSnapshot' },
          { actions: 'skipSnapshot' },
        ],
        readIndex: [newerTermInPlace, { actions: 'rejectReadIndex' }],
        readIndexResponse: [...checkResponseTermInPlace, { actions: 'handleReadIndexResponse' }],
        clientRead: [{ guard: 'leaderKnown', actions: 'forwardRead' }, { actions: 'cancelRead' }],
      },
    },
    installingSnapshot: {
      description:
        'Fetches and installs a snapshot, or waits for an offer; acknowledges no entry meanwhile, but votes.',
      on: {
        ...whileInstalling,
        ...onInstallSnapshot,
        'snapshot.installed': { target: 'replicating', actions: 'restoreSnapshot' },
        'snapshot.failed': { target: 'replicating', actions: 'reportSnapshotFailure' },
      },
    },
  },
});
