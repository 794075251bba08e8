/** Transitions that several roles share, above all the term check that a peer's message passes first. */

/**
 * The term check for requests (Raft §5.1). On a newer term the member adopts it, becomes a leaderless follower and
 * handles the message again in the same macrostep. On an older term it rejects, and its own term stops the sender.
 */
export const newerTerm = {
  guard: 'newerTerm',
  target: '#raft.follower',
  reenter: true,
  actions: ['updateTerm', 'reprocessEvent'],
} as const;
const olderTerm = { guard: 'olderTerm', actions: 'rejectOlderTerm' } as const;
export const checkTerm = [newerTerm, olderTerm] as const;

/** A response from a newer term matches no request of this member, so only its term is adopted. */
const newerResponse = { guard: 'newerTerm', target: '#raft.follower', reenter: true, actions: 'updateTerm' } as const;
const olderResponse = { guard: 'olderTerm', actions: 'ignored' } as const;

/** The term check for messages that get no response. */
export const checkResponseTerm = [newerResponse, olderResponse] as const;

/** For a message that the state does not expect: a newer term is adopted, the rest is ignored. */
export const updateTermOnly = [newerResponse, { actions: 'ignored' }] as const;

/** The `…InPlace` variants adopt a newer term without leaving the state (a learner, or installing a snapshot). */
export const newerTermInPlace = {
  guard: 'newerTerm',
  actions: ['forgetLeader', 'updateTerm', 'reprocessEvent'],
} as const;
export const checkTermInPlace = [newerTermInPlace, olderTerm] as const;
const newerResponseInPlace = { guard: 'newerTerm', actions: ['forgetLeader', 'updateTerm'] } as const;
export const checkResponseTermInPlace = [newerResponseInPlace, olderResponse] as const;
const updateTermOnlyInPlace = [newerResponseInPlace, { actions: 'ignored' }] as const;

/** Events that every role handles in the same way. */
export const anyRole = {
  'state.flushed': { actions: 'advanceFlushedIndex' },
  'link.down': { actions: 'markLinkDown' },
  'link.up': { actions: 'markLinkUp' },
  logEnd: { actions: 'answerLogEnd' },
  logEndResponse: { actions: 'ignored' },
  discoverLeader: { actions: 'ignored' },
  'leader.gone': { actions: 'ignored' },
} as const;

/** A member that does not lead rejects proposals and drops late events meant for a leader. */
export const notLeading = {
  ...anyRole,
  'log.persisted': [{ guard: 'isWriteCurrent', actions: 'advancePersistedIndex' }, { actions: 'ignored' }],
  propose: { actions: 'rejectNotLeader' },
  proposeConfChange: { actions: 'rejectNotLeader' },
  'snapshot.prepared': { actions: 'discardSnapshot' },
  transferLeadership: { actions: 'ignored' },
  'snapshot.dropped': { actions: 'ignored' },
} as const;

/** Responses that arrive after this member has stepped down. */
export const lateForLeader = {
  appendEntriesResponse: updateTermOnly,
  appendEntriesRejection: updateTermOnly,
  heartbeatResponse: updateTermOnly,
  installSnapshotRejection: updateTermOnly,
} as const;

/** Responses that arrive after the campaign has ended. */
export const lateForCandidate = {
  requestVoteResponse: updateTermOnly,
  preVoteResponse: updateTermOnly,
} as const;

/** Both kinds of late response, and `timeoutNow`, in states that outlast a term. */
export const lateInPlace = {
  appendEntriesResponse: updateTermOnlyInPlace,
  appendEntriesRejection: updateTermOnlyInPlace,
  heartbeatResponse: updateTermOnlyInPlace,
  installSnapshotRejection: updateTermOnlyInPlace,
  requestVoteResponse: updateTermOnlyInPlace,
  preVoteResponse: updateTermOnlyInPlace,
  timeoutNow: updateTermOnlyInPlace,
} as const;

/** Reports of an installation that this member did not begin, or gave up. */
export const notInstalling = {
  'snapshot.installed': { actions: 'ignored' },
  'snapshot.failed': { actions: 'ignored' },
} as const;

/** Accepts a useful snapshot offer unless one is being installed. Either way it counts as contact with the leader. */
export const onInstallSnapshot = {
  installSnapshot: [
    ...checkTermInPlace,
    { guard: 'canInstallSnapshot', actions: 'fetchSnapshot' },
    { guard: 'noIncomingSnapshot', actions: 'rejectSnapshot' },
    { actions: 'followLeader' },
  ],
} as const;

/** A pre-vote request changes no state, and is ignored while the leader is in contact. */
export const onPreVote = [
  { guard: 'hasLeaderContact', actions: 'ignored' },
  { guard: 'mayPreVote', actions: 'grantPreVote' },
  { actions: 'rejectVote' },
] as const;

/** Refuses a vote. A member that is better fit to lead than the rival campaigns soon. */
export const refuseRival = [
  { guard: 'outranksRival', actions: ['rejectVote', 'shortenElectionTimer'] },
  { actions: 'rejectVote' },
] as const;

/** A vote request in a state that outlasts a term. Ignored while the leader is in contact, unless it is a transfer. */
export const onRequestVoteInPlace = [
  { guard: 'isDisruptive', actions: 'ignored' },
  newerTermInPlace,
  { guard: 'leaderKnown', actions: 'rejectVote' },
  { guard: 'mayVote', actions: 'grantVote' },
  { actions: 'rejectVote' },
] as const;

/**
 * While a member installs or awaits a snapshot it tracks the leader, freezes its commit index, and neither accepts nor
 * acknowledges entries.
 *
 * [safety] It still votes. A vote depends on the term, the earlier vote and the log, not on the state, and every
 * acknowledged entry is in the log or in the snapshot at which the log was cut. Without these votes, a cluster of three
 * would have no quorum if its leader died meanwhile.
 *
 * It does not campaign while another member can lead. If its log is too short, it lacks committed entries and a quorum
 * would reject it. If it has lost its state it could win, but could neither read nor apply; a follower does so only as
 * a last resort, to pass its log on.
 */
export const whileInstalling = {
  ...lateInPlace,
  appendEntries: [
    ...checkTermInPlace,
    { guard: 'needsSnapshot', actions: 'requestSnapshot' },
    { actions: 'followLeader' },
  ],
  heartbeat: [...checkTermInPlace, { actions: 'handleHeartbeatWithoutCommit' }],
  readIndex: [newerTermInPlace, { actions: 'rejectReadIndex' }],
  readIndexResponse: [...checkResponseTermInPlace, { actions: 'handleReadIndexResponse' }],
  requestVote: onRequestVoteInPlace,
  clientRead: [{ guard: 'leaderKnown', actions: 'forwardRead' }, { actions: 'cancelRead' }],
  tick: [
    { guard: 'electionTimeoutElapsed', actions: ['forgetLeader', 'resetElectionTimer', 'tickElection'] },
    { actions: 'tickElection' },
  ],
} as const;
