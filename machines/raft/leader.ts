/**
 * The leader: commits an entry of its term, then serves clients (or, without a state, only replicates its log). It
 * transfers leadership on request, and steps down when it cannot make progress.
 */
import {
  checkResponseTerm,
  anyRole,
  lateForCandidate,
  newerTerm,
  notInstalling,
  updateTermOnly,
  checkTerm,
} from './shared-transitions.js';
import { raft } from './setup.js';

const answerConfirmedReads = { guard: 'leadershipConfirmed', actions: 'answerReads' } as const;
const staleProposal = { guard: 'proposedInOtherTerm', actions: 'rejectStaleProposal' } as const;
const rejectDuringTransfer = [staleProposal, { actions: 'rejectDuringTransfer' }] as const;

export const leader = raft.createStateConfig({
  description: 'Orders the entries of its term: accepts proposals, replicates them, and commits what a quorum holds.',
  initial: 'committingNoOp',
  entry: 'becomeLeader',
  exit: 'stepDown',
  always: [
    { guard: 'ownRemovalCommitted', target: 'removed', actions: 'transferToSuccessor' },
    { guard: 'statusChanged', actions: 'reportLeader' },
  ],
  on: {
    ...anyRole,
    ...notInstalling,
    ...lateForCandidate,
    tick: [
      { guard: 'quorumLost', target: 'follower', actions: 'tickElection' },
      { guard: 'isStalled', target: 'follower', actions: ['transferToSuccessor', 'tickElection'] },
      { guard: 'heartbeatTimeoutElapsed', actions: 'sendHeartbeats' },
      { actions: 'tickHeartbeat' },
    ],
    'log.persisted': [
      { guard: 'isWriteCurrent', actions: ['advancePersistedIndex', 'advanceCommitIndex', 'sendAppendEntries'] },
      { actions: 'ignored' },
    ],
    propose: [
      staleProposal,
      { guard: 'exceedsUncommittedLimit', actions: 'rejectOverLimit' },
      { actions: 'appendProposals' },
    ],
    proposeConfChange: [staleProposal, { actions: 'rejectConfChange' }],
    appendEntriesResponse: [
      ...checkResponseTerm,
      { actions: ['advanceMatchIndex', 'advanceCommitIndex', 'sendAppendEntries'] },
    ],
    appendEntriesRejection: [...checkResponseTerm, { actions: 'decrementNextIndex' }],
    heartbeatResponse: [...checkResponseTerm, { actions: 'handleHeartbeatResponse' }],
    installSnapshotRejection: [...checkResponseTerm, { actions: 'handleSnapshotRejection' }],
    'snapshot.prepared': { actions: 'sendInstallSnapshot' },
    'snapshot.dropped': { actions: 'abortSnapshot' },
    preVote: { actions: 'ignored' },
    requestVote: [{ guard: 'isNotTransfer', actions: 'ignored' }, newerTerm, { actions: 'rejectVote' }],
    appendEntries: [...checkTerm, { actions: 'failOnSecondLeader' }],
    heartbeat: [...checkTerm, { actions: 'failOnSecondLeader' }],
    installSnapshot: [...checkTerm, { actions: 'failOnSecondLeader' }],
    timeoutNow: [...checkResponseTerm, { actions: 'failOnSecondLeader' }],
    readIndex: [newerTerm, { actions: 'rejectReadIndex' }],
    readIndexResponse: updateTermOnly,
    clientRead: { actions: 'cancelRead' },
    transferLeadership: { actions: 'ignored' },
  },
  states: {
    committingNoOp: {
      description: 'The no-op entry of its term is not committed: it cannot serve reads or change the membership yet.',
      always: [
        { guard: 'needsSnapshot', target: 'replicatingOnly' },
        { guard: 'noOpCommitted', target: 'serving', actions: 'startServing' },
      ],
    },
    replicatingOnly: {
      description:
        'Has lost its store. Only replicates its log, then hands over to the first intact member that catches up.',
      always: [
        { guard: 'intactVoterCaughtUp', target: '#raft.follower', actions: 'transferToSuccessor' },
        { guard: 'voterNeedsTrimmedEntries', target: '#raft.follower' },
      ],
      on: { propose: rejectDuringTransfer, proposeConfChange: rejectDuringTransfer },
    },
    serving: {
      description: 'Serves proposals, reads and membership changes.',
      always: answerConfirmedReads,
      on: {
        clientRead: { actions: 'queueClientRead' },
        readIndex: [...checkTerm, { actions: 'queueForwardedRead' }],
        proposeConfChange: [
          staleProposal,
          { guard: 'confChangeNotAllowed', actions: 'rejectConfChange' },
          { actions: 'appendConfChange' },
        ],
        transferLeadership: [
          { guard: 'canTransfer', target: 'transferringLeadership', actions: 'startTransfer' },
          { actions: 'ignored' },
        ],
      },
    },
    transferringLeadership: {
      description: 'Rejects new proposals; sends timeoutNow once the transferee has the whole log.',
      always: [
        { guard: 'transferTimedOut', target: 'serving', actions: 'abortTransfer' },
        { guard: 'transfereeCaughtUp', actions: 'sendTimeoutNow' },
        answerConfirmedReads,
      ],
      on: {
        propose: rejectDuringTransfer,
        proposeConfChange: rejectDuringTransfer,
        clientRead: { actions: 'queueClientRead' },
        readIndex: [...checkTerm, { actions: 'queueForwardedRead' }],
      },
    },
  },
});
