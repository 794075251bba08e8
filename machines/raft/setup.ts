/**
 * Binds every action and guard name in the chart to its handler. They are public API; docs/reading-raft.md maps the
 * less obvious ones to Raft's terms.
 */
import { assign, setup } from 'xstate';
import { invariant } from '../common/base/invariant.js';
import type { Effect, EventOf, RaftEvent, RaftEventType, Role } from '../common/raft-types.js';
import type { Handler, Outcome, RaftContext, RaftInput } from './context.js';
import { because, nothing } from './context.js';
import * as announce from './announce.js';
import * as election from './election.js';
import * as firstLeader from './first-leader.js';
import * as appendEntries from './append-entries.js';
import * as commit from './commit.js';
import * as lastResort from './last-resort.js';
import * as membership from './membership.js';
import * as leadership from './leadership.js';
import * as quorum from './quorum.js';
import * as readIndex from './read-index.js';
import * as replication from './replication.js';
import * as snapshots from './snapshots.js';

function notProvided(name: string): never {
  throw new Error(`raft's action '${name}' is not provided: hand it in with raftMachine.provide({ actions })`);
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
    /** Made once: XState warns of an `assign` that is made while another chart's action sends to this one. */
    updateContext: assign((_, next: Partial<RaftContext>) => next),
  },
});

/** Invariants of the hard state, checked after every handler, in production too. */
function checkStep(before: RaftContext, next: Partial<RaftContext>): void {
  const { hardState } = next;
  if (hardState === undefined) return;
  invariant(hardState.term >= before.hardState.term, 'term never goes back', { hardState, before: before.hardState });
  invariant(hardState.commit >= before.hardState.commit, 'commit never goes back', {
    hardState,
    before: before.hardState,
  });
  invariant(
    hardState.term > before.hardState.term ||
      before.hardState.vote === null ||
      hardState.vote === before.hardState.vote,
    'a vote is given once a term',
    { hardState, before: before.hardState },
  );
}

const handlers = new WeakMap<object, Handler<RaftEvent>>();

/** The handler of an action that `step` made, with its checks. */
export const handlerOf = (action: object | undefined): Handler<RaftEvent> | undefined => action && handlers.get(action);

/** Turns a pure handler into an action: one `assign` and at most one `ready`. */
export function step<T extends RaftEventType>(handler: Handler<EventOf<T>>) {
  const checked: Handler<RaftEvent> = (context, event) => {
    const outcome = handler(context, event as EventOf<T>);
    checkStep(context, outcome.next);
    return outcome;
  };
  const action = base.enqueueActions(({ context, event, enqueue }) => {
    const { next, out } = checked(context, event);
    if (next !== nothing.next) enqueue({ type: 'updateContext', params: next });
    if (out.length > 0) enqueue({ type: 'ready', params: { effects: out } });
  });
  handlers.set(action, checked);
  return action;
}

const announceAs = (role: Role) => step((c) => announce.announceAs(c, role));

const retire = (): Outcome => ({ next: { cause: because('removalCommitted') }, out: [{ type: 'retire' }] });
const noteMembership = (): Outcome => ({ next: { cause: because('membershipChanged') }, out: [] });
const markLinkDown: Handler<EventOf<'link.silent'>> = (c, event) => ({
  next: { silent: new Set(c.silent).add(event.link) },
  out: [],
});
const markLinkUp: Handler<EventOf<'link.heard'>> = (c, event) => {
  const silent = new Set(c.silent);
  silent.delete(event.link);
  return { next: { silent }, out: [] };
};
const twoLeaders: Handler<RaftEvent> = (c, event) => {
  invariant(false, 'a term has one leader', { term: c.hardState.term, event });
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
    hearAgain: base.raise(({ event }) => event),
    announceFollower: announceAs('follower'),
    announceLearner: announceAs('learner'),
    announcePreCandidate: announceAs('preCandidate'),
    announceCandidate: announceAs('candidate'),
    announceLeader: announceAs('leader'),
    announceRemoved: announceAs('removed'),
    beNews: step(announce.markChanged),
    countTick: step(election.countTick),
    adoptTerm: step(election.adoptTerm),
    answerWithOwnTerm: step<election.PeerRequest['type']>(election.answerWithOwnTerm),
    keepLog: step<'log.kept'>(commit.markDurable),
    noteApplied: step<'applied'>(commit.noteApplied),
    handOnAtStart: step(commit.emitApplyAtStart),
    noteSilence: step<'link.silent'>(markLinkDown),
    /** A connection that was down works again. */
    noteSound: step<'link.heard'>(markLinkUp),
    dropPrepared: step<'snapshot.prepared'>(snapshots.dropPrepared),
    retire: step(retire),
    noteMembership: step(noteMembership),
    /* elections */
    forgetLeader: step(election.forgetLeader),
    restartTimeout: step(election.restartTimeout),
    probeForLeader: step(firstLeader.probeForLeader),
    noteSeeker: step<'preVote.asked'>(firstLeader.noteSeeker),
    startPreCampaign: step(election.startPreCampaign),
    startCampaign: step(election.startCampaign),
    acceptInvitation: step<'campaign.asked'>(election.acceptInvitation),
    heedLeader: step<'append.sent' | 'heartbeat.sent' | 'snapshot.offered'>(election.heedLeader),
    countVote: step<'vote.answered' | 'preVote.answered'>(election.countVote),
    grantVote: step<'vote.asked'>(election.grantVote),
    refuseVote: step<'vote.asked' | 'preVote.asked'>(election.answerWithOwnTerm),
    grantPreVote: step<'preVote.asked'>(election.grantPreVote),
    /* following */
    followLeader: step<'append.sent' | 'heartbeat.sent' | 'snapshot.offered'>(appendEntries.followLeader),
    acceptAppend: step<'append.sent'>(appendEntries.acceptAppend),
    refuseAppend: step<'append.sent'>(appendEntries.refuseAppend),
    askForSnapshot: step<'append.sent'>(appendEntries.requestSnapshot),
    hearHeartbeat: step<'heartbeat.sent'>(appendEntries.receiveHeartbeat),
    hearHeartbeatOnly: step<'heartbeat.sent'>(appendEntries.receiveHeartbeatOnly),
    takeOffer: step<'snapshot.offered'>(snapshots.takeOffer),
    acknowledgeOffer: step<'snapshot.offered'>(snapshots.acknowledgeOffer),
    refuseOffer: step<'snapshot.offered'>(snapshots.refuseOffer),
    adoptSnapshot: step<'snapshot.installed'>(snapshots.adoptSnapshot),
    reportFailure: step<'snapshot.failed'>(snapshots.reportFailure),
    /* leading */
    /** Throws: another member claims to lead this leader's term. */
    twoLeaders: step(twoLeaders),
    takeOffice: step(leadership.becomeLeader),
    leaveOffice: step(leadership.stepDown),
    openDoor: step(leadership.startServing),
    countLeaderTick: step(leadership.countLeaderTick),
    sendHeartbeats: step(leadership.sendHeartbeats),
    resign: step(leadership.resign),
    appendBatch: step<'proposed'>(replication.appendBatch),
    appendChange: step<'change.proposed'>(replication.appendChange),
    sendAppends: step(replication.sendAppends),
    countAck: step<'append.accepted'>(replication.countAck),
    advanceCommit: step(commit.advanceCommit),
    stepBack: step<'append.refused'>(replication.stepBack),
    hearAnswer: step<'heartbeat.answered'>(replication.receiveHeartbeatResponse),
    offerSnapshot: step<'snapshot.prepared'>(snapshots.offerSnapshot),
    endOffer: step<'snapshot.dropped'>(snapshots.endOffer),
    hearOfferRefused: step<'snapshot.refused'>(snapshots.receiveOfferRefusal),
    startTransfer: step<'transfer.asked'>(leadership.startTransfer),
    inviteTarget: step(leadership.inviteTarget),
    giveUpTransfer: step(leadership.giveUpTransfer),
    /* reads */
    gatherOwnRead: step<'read.asked'>(readIndex.gatherOwnRead),
    gatherRelayedRead: step<'readIndex.asked'>(readIndex.gatherRelayedRead),
    refuseRelayedRead: step<'readIndex.asked'>(readIndex.refuseRelayedRead),
    answerReads: step(readIndex.answerReads),
    relayRead: step<'read.asked'>(readIndex.relayRead),
    voidRead: step<'read.asked'>(readIndex.voidRead),
    hearReadIndex: step<'readIndex.answered'>(readIndex.receiveReadIndex),
    /* refusals */
    refuseNotLeader: step<'proposed' | 'change.proposed'>(replication.refuseAs('notLeader')),
    refuseStaleTerm: step<'proposed' | 'change.proposed'>(replication.refuseAs('staleTerm')),
    refuseHandingOver: step<'proposed' | 'change.proposed'>(replication.refuseAs('handingOver')),
    refuseTooMany: step<'proposed'>(replication.refuseAs('tooManyUncommitted')),
    refuseChange: step<'change.proposed'>(replication.refuseAs('changeInProgress')),
  },
  guards: {
    newerTerm: ({ context, event }) => election.newerTerm(context, event),
    olderTerm: ({ context, event }) => election.olderTerm(context, event),
    hasNews: ({ context }) => announce.hasChanges(context),
    isVoter: ({ context }) => membership.isVoter(context, context.self),
    isVoterWithLeader: ({ context }) => membership.isVoter(context, context.self) && context.leader !== null,
    isLearner: ({ context }) => membership.isLearner(context, context.self),
    ownRemovalCommitted: ({ context }) => membership.ownRemovalCommitted(context),
    keptStillHolds: guardOn<'log.kept'>(commit.isWriteCurrent),
    /* elections */
    electionDue: ({ context }) => election.electionDue(context),
    campaignDue: ({ context }) => election.electionDue(context) && election.mayCampaign(context),
    isFirstOfAll: ({ context }) => firstLeader.isFirstOfAll(context),
    isLastResort: ({ context }) => lastResort.isLastResort(context),
    invitedByLeader: guardOn<'campaign.asked'>((c, event) => event.from === c.leader && election.mayCampaign(c)),
    leaderHeard: ({ context }) => election.hasLeaderContact(context),
    leaderHeardAndNoTransfer: guardOn<'vote.asked'>((c, event) => election.hasLeaderContact(c) && !event.transfer),
    noTransfer: guardOn<'vote.asked'>((_c, event) => !event.transfer),
    mayVote: guardOn<'vote.asked'>(election.mayVote),
    mayPreVote: guardOn<'preVote.asked'>(election.mayPreVote),
    quorumWouldVote: ({ context }) => quorum.quorumGranted(context),
    quorumVoted: ({ context }) => quorum.quorumGranted(context),
    quorumRefused: ({ context }) => quorum.quorumRefused(context),
    /* following */
    leaderKnown: ({ context }) => context.leader !== null,
    continuesLog: guardOn<'append.sent'>(appendEntries.continuesLog),
    isBehind: ({ context }) => snapshots.isBehind(context),
    offerIsAhead: guardOn<'snapshot.offered'>(snapshots.offerIsAhead),
    offerIsWelcome: guardOn<'snapshot.offered'>(
      (c, event) => snapshots.nothingInstalling(c) && snapshots.offerIsAhead(c, event),
    ),
    nothingInstalling: ({ context }) => snapshots.nothingInstalling(context),
    /* leading */
    quorumLost: ({ context }) => leadership.quorumLost(context),
    cannotLead: ({ context }) => leadership.cannotLead(context),
    wholeMemberHasLog: ({ context }) => lastResort.wholeMemberHasLog(context),
    logReachesTooLittle: ({ context }) => lastResort.logReachesTooLittle(context),
    heartbeatDue: ({ context }) => leadership.heartbeatDue(context),
    ownEntryCommitted: ({ context }) => leadership.ownEntryCommitted(context),
    otherTerm: guardOn<'proposed' | 'change.proposed'>((c, event) => event.term !== c.hardState.term),
    tooMuchUncommitted: guardOn<'proposed'>((c, event) =>
      commit.tooMuchUncommitted(c, replication.batchBytes(event.batch)),
    ),
    changeRefused: guardOn<'change.proposed'>(
      (c, event) =>
        membership.changePending(c) ||
        membership.decidedOnAnother(c, event) ||
        membership.applyChange(membership.activeConfiguration(c), event.change) === undefined,
    ),
    roundConfirmed: ({ context }) => readIndex.roundConfirmed(context),
    canHandOver: guardOn<'transfer.asked'>(leadership.canHandOver),
    targetCaughtUp: ({ context }) => leadership.targetCaughtUp(context),
    transferOverdue: ({ context }) => leadership.transferOverdue(context),
  },
});
