/** Binds every action and guard name in the chart to its handler. The names are public API. */
import { assign, setup } from 'xstate';
import { invariant } from '../../common/base/invariant.js';
import type { Effect, EventOf, HardState, RaftEvent, RaftEventType, Role } from '../../common/raft-types.js';
import type { Handler, Step, RaftContext, RaftInput } from './context.js';
import { because, followedBy, nothing } from './context.js';
import * as status from './status.js';
import * as election from './election.js';
import * as appendEntries from './append-entries.js';
import * as commit from './commit.js';
import * as membership from './membership.js';
import * as leadership from './leadership.js';
import * as quorum from './quorum.js';
import * as readIndex from './read-index.js';
import * as replication from './replication.js';
import * as snapshots from './snapshots.js';
import * as early from './extensions/early-election.js';
import * as lastResort from './extensions/last-resort.js';
import * as logTrimming from './extensions/log-trimming.js';
import * as lostTail from './extensions/lost-tail.js';
import * as stallCheck from './extensions/stall-check.js';

function notProvided(name: string): never {
  throw new Error(`raft's action '${name}' is not provided: pass it to provide({ actions })`);
}

const base = setup({
  types: {
    context: {} as RaftContext,
    events: {} as RaftEvent,
    input: {} as RaftInput,
  },
  actions: {
    /** The chart's only output. The caller provides it and carries out the effects. */
    ready: (_, _params: { readonly effects: readonly Effect[] }) => notProvided('ready'),
    /** Created once, because XState warns if an `assign` is created while another chart's action is running. */
    updateContext: assign((_, next: Partial<RaftContext>) => next),
  },
});

/** Invariants of the hard state, checked after every handler, in production too. */
function checkHardState(before: HardState, after: HardState): void {
  const facts = { before, after };
  invariant(after.currentTerm >= before.currentTerm, 'term never goes back', facts);
  invariant(after.commitIndex >= before.commitIndex, 'commit never goes back', facts);
  const mayVote = after.currentTerm > before.currentTerm || before.votedFor === null;
  invariant(mayVote || after.votedFor === before.votedFor, 'a vote is given once a term', facts);
}

const handlers = new WeakMap<object, Handler<RaftEvent>>();

/** The handler of an action that `step` made, with its checks. */
export const handlerOf = (action: object | undefined): Handler<RaftEvent> | undefined => action && handlers.get(action);

/** Turns a pure handler into an action: one `assign` and at most one `ready`. */
export function step<T extends RaftEventType>(handler: Handler<EventOf<T>>) {
  const checked: Handler<RaftEvent> = (context, event) => {
    const result = handler(context, event as EventOf<T>);
    if (result.next.hardState !== undefined) checkHardState(context.hardState, result.next.hardState);
    return result;
  };
  const action = base.enqueueActions(({ context, event, enqueue }) => {
    const { next, out } = checked(context, event);
    if (next !== nothing.next) enqueue({ type: 'updateContext', params: next });
    if (out.length > 0) enqueue({ type: 'ready', params: { effects: out } });
  });
  handlers.set(action, checked);
  return action;
}

const reportAs = (role: Role) => step((c) => status.reportAs(c, role));

const leaveCluster = (): Step => ({ next: { cause: because('removalCommitted') }, out: [{ type: 'leaveCluster' }] });
const recordConfChange = (): Step => ({ next: { cause: because('membershipChanged') }, out: [] });
const failOnSecondLeader: Handler<RaftEvent> = (c, event) => {
  invariant(false, 'a term has one leader', { term: c.hardState.currentTerm, event });
};

/** Narrows a guard to one event type. The chart must use it only on transitions of that event. */
const guardOn =
  <T extends RaftEventType>(guard: (context: RaftContext, event: EventOf<T>) => boolean) =>
  ({ context, event }: { context: RaftContext; event: RaftEvent }): boolean =>
    guard(context, event as EventOf<T>);

export const raft = base.extend({
  actions: {
    /* everywhere */
    ignored: () => {
      /* A named no-op, so that the chart and the inspector show which events a role ignores. */
    },
    /** Raises the current event again, so that it is handled in the new state or term. */
    reprocessEvent: base.raise(({ event }) => event),
    reportFollower: reportAs('follower'),
    reportLearner: reportAs('learner'),
    reportPreCandidate: reportAs('preCandidate'),
    reportCandidate: reportAs('candidate'),
    reportLeader: reportAs('leader'),
    reportRemoved: reportAs('removed'),
    markStatusChanged: step(status.markStatusChanged),
    tickElection: step((c) => followedBy(c, election.tickElection(c), lostTail.askForLogEnds)),
    updateTerm: step(election.updateTerm),
    rejectOlderTerm: step<election.PeerRequest['type']>(election.rejectRequest),
    advancePersistedIndex: step<'log.persisted'>(commit.advancePersistedIndex),
    advanceFlushedIndex: step<'state.flushed'>(logTrimming.advanceFlushedIndex),
    applyCommitted: step(commit.applyCommitted),
    markLinkDown: step<'link.down'>(stallCheck.markLinkDown),
    markLinkUp: step<'link.up'>(stallCheck.markLinkUp),
    answerLogEnd: step<'logEnd'>(lostTail.answerLogEnd),
    recordLogEnd: step<'logEndResponse'>(lostTail.recordLogEnd),
    discardSnapshot: step<'snapshot.prepared'>(snapshots.discardSnapshot),
    leaveCluster: step(leaveCluster),
    recordConfChange: step(recordConfChange),
    /* elections */
    forgetLeader: step(election.forgetLeader),
    resetElectionTimer: step(election.resetElectionTimer),
    probeForLeader: step(early.probeForLeader),
    recordPreCandidate: step<'preVote'>(early.recordPreCandidate),
    countHint: step<'leader.gone'>(early.countHint),
    forgetHints: step(early.forgetHints),
    shortenElectionTimer: step(early.shortenElectionTimer),
    becomePreCandidate: step(election.becomePreCandidate),
    becomeCandidate: step(election.becomeCandidate),
    handleTimeoutNow: step<'timeoutNow'>(election.handleTimeoutNow),
    recognizeLeader: step<'appendEntries' | 'heartbeat' | 'installSnapshot'>(election.recognizeLeader),
    countVote: step<'requestVoteResponse' | 'preVoteResponse'>(election.countVote),
    grantVote: step<'requestVote'>(election.grantVote),
    rejectVote: step<'requestVote' | 'preVote'>(election.rejectRequest),
    grantPreVote: step<'preVote'>(election.grantPreVote),
    /* following */
    followLeader: step<'appendEntries' | 'heartbeat' | 'installSnapshot'>(appendEntries.followLeader),
    acceptEntries: step<'appendEntries'>(appendEntries.acceptEntries),
    rejectEntries: step<'appendEntries'>(appendEntries.rejectEntries),
    requestSnapshot: step<'appendEntries'>(appendEntries.requestSnapshot),
    handleHeartbeat: step<'heartbeat'>(appendEntries.handleHeartbeat),
    handleHeartbeatWithoutCommit: step<'heartbeat'>(appendEntries.handleHeartbeatWithoutCommit),
    fetchSnapshot: step<'installSnapshot'>(snapshots.fetchSnapshot),
    skipSnapshot: step<'installSnapshot'>(snapshots.skipSnapshot),
    rejectSnapshot: step<'installSnapshot'>(snapshots.rejectSnapshot),
    restoreSnapshot: step<'snapshot.installed'>(snapshots.restoreSnapshot),
    reportSnapshotFailure: step<'snapshot.failed'>(snapshots.reportSnapshotFailure),
    /* leading */
    /** Throws: another member claims to lead this leader's term. */
    failOnSecondLeader: step(failOnSecondLeader),
    becomeLeader: step(leadership.becomeLeader),
    stepDown: step(leadership.stepDown),
    startServing: step(leadership.startServing),
    tickHeartbeat: step(leadership.tickHeartbeat),
    sendHeartbeats: step(leadership.sendHeartbeats),
    transferToSuccessor: step(leadership.transferToSuccessor),
    appendProposals: step<'propose'>(replication.appendProposals),
    appendConfChange: step<'proposeConfChange'>(replication.appendConfChange),
    sendAppendEntries: step(replication.sendAppendEntries),
    advanceMatchIndex: step<'appendEntriesResponse'>(replication.advanceMatchIndex),
    advanceCommitIndex: step(commit.advanceCommitIndex),
    decrementNextIndex: step<'appendEntriesRejection'>(replication.decrementNextIndex),
    handleHeartbeatResponse: step<'heartbeatResponse'>(replication.handleHeartbeatResponse),
    sendInstallSnapshot: step<'snapshot.prepared'>(snapshots.sendInstallSnapshot),
    abortSnapshot: step<'snapshot.dropped'>(snapshots.abortSnapshot),
    handleSnapshotRejection: step<'installSnapshotRejection'>(snapshots.handleSnapshotRejection),
    startTransfer: step<'transferLeadership'>(leadership.startTransfer),
    sendTimeoutNow: step(leadership.sendTimeoutNow),
    abortTransfer: step(leadership.abortTransfer),
    /* reads */
    queueClientRead: step<'clientRead'>(readIndex.queueClientRead),
    queueForwardedRead: step<'readIndex'>(readIndex.queueForwardedRead),
    rejectReadIndex: step<'readIndex'>(readIndex.rejectReadIndex),
    answerReads: step(readIndex.answerReads),
    forwardRead: step<'clientRead'>(readIndex.forwardRead),
    cancelRead: step<'clientRead'>(readIndex.cancelRead),
    handleReadIndexResponse: step<'readIndexResponse'>(readIndex.handleReadIndexResponse),
    /* rejections */
    rejectNotLeader: step<'propose' | 'proposeConfChange'>(replication.rejectAs('notLeader')),
    rejectStaleProposal: step<'propose' | 'proposeConfChange'>(replication.rejectAs('staleTerm')),
    rejectDuringTransfer: step<'propose' | 'proposeConfChange'>(replication.rejectAs('transferringLeadership')),
    rejectOverLimit: step<'propose'>(replication.rejectAs('tooManyUncommitted')),
    rejectConfChange: step<'proposeConfChange'>(replication.rejectAs('changeInProgress')),
  },
  guards: {
    newerTerm: ({ context, event }) => election.newerTerm(context, event),
    olderTerm: ({ context, event }) => election.olderTerm(context, event),
    statusChanged: ({ context }) => status.statusChanged(context),
    isVoter: ({ context }) => membership.isVoter(context, context.self),
    isVoterWithLeader: ({ context }) => membership.isVoter(context, context.self) && context.leader !== null,
    isLearner: ({ context }) => membership.isLearner(context, context.self),
    ownRemovalCommitted: ({ context }) => membership.ownRemovalCommitted(context),
    isWriteCurrent: guardOn<'log.persisted'>(commit.isWriteCurrent),
    /* elections */
    electionTimeoutElapsed: ({ context }) => election.electionTimeoutElapsed(context),
    shouldCampaign: ({ context }) => election.electionTimeoutElapsed(context) && election.mayCampaign(context),
    isBestPreCandidate: ({ context }) => early.isBestPreCandidate(context),
    isLeaderGone: guardOn<'leader.gone'>(early.isLeaderGone),
    isLeaderStillGone: guardOn<'leader.gone'>(early.isLeaderStillGone),
    outranksRival: guardOn<'requestVote'>(early.outranksRival),
    mustCampaignWithoutState: ({ context }) => lastResort.mustCampaignWithoutState(context),
    isTransferee: guardOn<'timeoutNow'>((c, event) => event.from === c.leader && election.mayCampaign(c)),
    hasLeaderContact: ({ context }) => election.hasLeaderContact(context),
    isDisruptive: guardOn<'requestVote'>((c, event) => election.hasLeaderContact(c) && !event.leaderTransfer),
    isNotTransfer: guardOn<'requestVote'>((_c, event) => !event.leaderTransfer),
    mayVote: guardOn<'requestVote'>(election.mayVote),
    mayPreVote: guardOn<'preVote'>(election.mayPreVote),
    preVoteWon: ({ context }) => quorum.quorumGranted(context),
    electionWon: ({ context }) => quorum.quorumGranted(context),
    electionLost: ({ context }) => quorum.electionLost(context),
    /* following */
    leaderKnown: ({ context }) => context.leader !== null,
    logMatches: guardOn<'appendEntries'>(appendEntries.logMatches),
    needsSnapshot: ({ context }) => snapshots.needsSnapshot(context),
    snapshotIsNewer: guardOn<'installSnapshot'>(snapshots.snapshotIsNewer),
    canInstallSnapshot: guardOn<'installSnapshot'>(
      (c, event) => snapshots.noIncomingSnapshot(c) && snapshots.snapshotIsNewer(c, event),
    ),
    noIncomingSnapshot: ({ context }) => snapshots.noIncomingSnapshot(context),
    /* leading */
    quorumLost: ({ context }) => leadership.quorumLost(context),
    isStalled: ({ context }) => stallCheck.isStalled(context),
    intactVoterCaughtUp: ({ context }) => lastResort.intactVoterCaughtUp(context),
    voterNeedsTrimmedEntries: ({ context }) => lastResort.voterNeedsTrimmedEntries(context),
    heartbeatTimeoutElapsed: ({ context }) => leadership.heartbeatTimeoutElapsed(context),
    noOpCommitted: ({ context }) => leadership.noOpCommitted(context),
    proposedInOtherTerm: guardOn<'propose' | 'proposeConfChange'>((c, event) => event.term !== c.hardState.currentTerm),
    exceedsUncommittedLimit: guardOn<'propose'>((c, event) =>
      commit.exceedsUncommittedLimit(c, replication.batchBytes(event.batch)),
    ),
    confChangeNotAllowed: guardOn<'proposeConfChange'>(
      (c, event) =>
        membership.changePending(c) ||
        membership.decidedOnOtherConfiguration(c, event) ||
        membership.applyChange(membership.activeConfiguration(c), event.change) === undefined,
    ),
    leadershipConfirmed: ({ context }) => readIndex.leadershipConfirmed(context),
    canTransfer: guardOn<'transferLeadership'>(leadership.canTransfer),
    transfereeCaughtUp: ({ context }) => leadership.transfereeCaughtUp(context),
    transferTimedOut: ({ context }) => leadership.transferTimedOut(context),
  },
});
