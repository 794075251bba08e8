/** Elections: timeouts, pre-votes, votes, and adopting a newer term (Raft §5.2, thesis §9.6). */
import { invariant } from '../../common/base/invariant.js';
import type { Effect, EventOf, Envelope, MemberId, PeerMessage, ReadId, Round } from '../../common/raft-types.js';
import { term } from '../../common/raft-types.js';
import { drawTimeout } from './election-timeout.js';
import type { GoneLeader, Handler, Step, RaftContext } from './context.js';
import { because, followedBy, nothing, send, updated } from './context.js';
import { persist } from './commit.js';
import { activeConfiguration, isVoter, hasOtherVoters } from './membership.js';
import { isUpToDate, lastPosition, reaches } from './unstable-log.js';

/* ---- time -------------------------------------------------------------------------------------------------------- */

/** Ticks since the election timer was reset. */
export const electionElapsed = (c: RaftContext): number => c.ticks - c.election_reset_tick;

/** Guards run before the tick is counted, hence the + 1. */
export const electionTimeoutElapsed = (c: RaftContext): boolean => electionElapsed(c) + 1 >= c.timeout_ticks;

/**
 * A voter campaigns unless a connection that a leader needs is down: it would only have to step down again.
 * [safety] Nor does it while it may lack entries that it has acknowledged (extensions/lost-tail.ts).
 */
export const mayCampaign = (c: RaftContext): boolean =>
  isVoter(c, c.self) && c.doubt === null && (c.linksDown.size === 0 || !hasOtherVoters(c));

/** The leader was in contact within an election timeout, so a vote request would only disrupt it (thesis §4.2.3). */
export const hasLeaderContact = (c: RaftContext): boolean =>
  c.leader !== null && electionElapsed(c) < c.settings.election_ticks;

/** The leader of this term, if NATS has reported it gone and no message has come from it since. */
export const goneLeader = ({ lastGone, hardState }: RaftContext): GoneLeader | null =>
  lastGone?.term === hardState.currentTerm && lastGone.hints > 0 ? lastGone : null;

export const tickElection = (c: RaftContext): Step =>
  followedBy(c, { next: { ticks: c.ticks + 1 }, out: [] }, cancelOverdueReads);

/** Cancels forwarded reads that have waited for an election timeout: the request or its response was lost. */
function cancelOverdueReads(c: RaftContext): Step {
  const first = c.forwardedReads[0];
  if (first === undefined || c.ticks - first.tick < c.settings.election_ticks) return nothing;
  const late = c.forwardedReads.filter((read) => c.ticks - read.tick >= c.settings.election_ticks);
  return {
    next: { forwardedReads: c.forwardedReads.slice(late.length) },
    out: [{ type: 'cancelReads', ids: late.map((read) => read.id) }],
  };
}

/** Forgets the leader and cancels the reads that were forwarded to it. */
export const forgetLeader = (c: RaftContext): Step => {
  const ids: readonly ReadId[] = c.forwardedReads.map((read) => read.id);
  const next: Partial<RaftContext> = { leader: null, forwardedReads: [], preCandidates: new Map() };
  return { next, out: ids.length === 0 ? [] : [{ type: 'cancelReads', ids }] };
};

/** Restarts the election timer with a new random timeout. */
export const resetElectionTimer = (c: RaftContext): Step => ({
  next: { ...newElectionTimer(c), cause: because('electionTimeout') },
  out: [],
});

function newElectionTimer(c: RaftContext): Partial<RaftContext> {
  return { election_reset_tick: c.ticks, ...drawTimeout(c.randomState, c.settings.election_ticks) };
}

/* ---- terms ------------------------------------------------------------------------------------------------------- */

/** Only messages from peers carry a sender's term. */
const fromPeer = (event: object): event is PeerMessage => 'from' in event;

export const newerTerm = (c: RaftContext, event: object): boolean =>
  fromPeer(event) && event.term > c.hardState.currentTerm && !isHypothetical(event);

/** A pre-vote request or grant carries a term that has not begun, which must not be adopted. */
const isHypothetical = (event: PeerMessage): boolean =>
  event.type === 'preVote' || (event.type === 'preVoteResponse' && event.voteGranted);

export const olderTerm = (c: RaftContext, event: object): boolean =>
  fromPeer(event) && event.term < c.hardState.currentTerm;

/**
 * Adopts a newer term, with no vote cast, and persists it before any vote or acknowledgement in it.
 * A snapshot download is abandoned: the old leader closes its streams when its term ends, so the download would time
 * out and delay the next leader's offer.
 */
export const updateTerm = (c: RaftContext, event: object): Step => {
  invariant(newerTerm(c, event), 'term never goes back', { own: c.hardState.currentTerm, event });
  const { term: newer, from } = event as PeerMessage;
  const cause = because('newerTerm', from);
  const next = { hardState: { ...c.hardState, currentTerm: newer, votedFor: null }, leader: null, cause };
  const out: Effect[] = [persist(updated(c, next), [], [])];
  if (c.incomingSnapshot !== null) out.push({ type: 'abandonSnapshot' });
  return { next, out };
};

export type PeerRequest = EventOf<
  'preVote' | 'requestVote' | 'appendEntries' | 'heartbeat' | 'installSnapshot' | 'readIndex'
>;

/** Rejects a request. The response carries this member's term, so a sender in an older term steps down. */
export const rejectRequest: Handler<PeerRequest> = (c, event) =>
  send({ to: event.from, message: rejectionOf(c, event) });

function rejectionOf(c: RaftContext, event: PeerRequest): PeerMessage {
  const own = { from: c.self, term: c.hardState.currentTerm };
  switch (event.type) {
    case 'preVote':
      return { type: 'preVoteResponse', ...own, campaign: event.campaign, voteGranted: false };
    case 'requestVote':
      return { type: 'requestVoteResponse', ...own, campaign: event.campaign, voteGranted: false };
    case 'appendEntries':
      return {
        type: 'appendEntriesRejection',
        ...own,
        prevLogIndex: event.prevLog.index,
        hint: lastPosition(c),
        needsSnapshot: false,
      };
    case 'heartbeat':
      // [safety] Rounds restart in each term. A re-elected sender would mistake an echoed round for a current round.
      return { type: 'heartbeatResponse', ...own, round: 0 as Round };
    case 'installSnapshot':
      return {
        type: 'installSnapshotRejection',
        ...own,
        index: event.snapshot.index,
        reason: 'offered in an older term',
      };
    case 'readIndex':
      return { type: 'readIndexResponse', ...own, id: event.id, index: null };
  }
}

/* ---- campaigns --------------------------------------------------------------------------------------------------- */

/** Requests pre-votes. No member changes its term or its vote yet. */
export const becomePreCandidate = (c: RaftContext): Step => {
  const gone = goneLeader(c);
  const early = gone === null ? because('noLeader') : because('leaderGone', gone.id);
  const next: Partial<RaftContext> = {
    ...newElectionTimer(c),
    leader: null,
    isTransferCampaign: false,
    campaign: c.campaign + 1,
    votes: new Map([[c.self, true]]),
    cause: electionTimeoutElapsed(c) ? because('electionTimeout') : early,
  };
  return { next, out: requestPreVotes(c, c.campaign + 1) };
};

export function requestPreVotes(c: RaftContext, campaign: number): readonly Effect[] {
  const request = { type: 'preVote', from: c.self, term: term(c.hardState.currentTerm + 1), campaign } as const;
  const messages = otherVoters(c).map((to): Envelope => ({ to, message: { ...request, lastLog: lastPosition(c) } }));
  return messages.length === 0 ? [] : [{ type: 'send', messages }];
}

/**
 * Increments the term, votes for itself and requests the other votes.
 * [safety] The requests, like its own vote, are sent after the write: they state the term, the vote and the log's end.
 */
export const becomeCandidate = (c: RaftContext): Step => {
  const campaign = c.campaign + 1;
  const hardState = { ...c.hardState, currentTerm: term(c.hardState.currentTerm + 1), votedFor: c.self };
  const cause = c.isTransferCampaign ? c.cause : because('preVoteWon');
  const next: Partial<RaftContext> = {
    ...newElectionTimer(c),
    leader: null,
    hardState,
    campaign,
    votes: new Map(),
    cause,
  };
  const own = { from: c.self, term: hardState.currentTerm, campaign };
  const messages: Envelope[] = [{ to: 'self', message: { type: 'requestVoteResponse', ...own, voteGranted: true } }];
  for (const to of otherVoters(c)) {
    messages.push({
      to,
      message: { type: 'requestVote', ...own, lastLog: lastPosition(c), leaderTransfer: c.isTransferCampaign },
    });
  }
  return { next, out: [persist(updated(c, next), [], messages)] };
};

export const otherVoters = (c: RaftContext): readonly MemberId[] =>
  activeConfiguration(c)
    .voters.map((voter) => voter.id)
    .filter((id) => id !== c.self);

/** A leadership transfer: the campaign skips the pre-vote, and voters disregard the live leader (thesis §3.10). */
export const handleTimeoutNow: Handler<EventOf<'timeoutNow'>> = (_c, event) => ({
  next: { isTransferCampaign: true, cause: because('timeoutNow', event.from) },
  out: [],
});

/** Records that another member leads this term. The follower state then handles the message. */
export const recognizeLeader: Handler<{ readonly from: MemberId }> = (_c, event) => ({
  next: { cause: because('leaderDiscovered', event.from) },
  out: [],
});

/** Counts each voter once. [safety] Responses to an earlier campaign, of any term or before a restart, are ignored. */
export const countVote: Handler<EventOf<'requestVoteResponse'> | EventOf<'preVoteResponse'>> = (c, event) => {
  if (event.campaign !== c.campaign || !isVoter(c, event.from)) return nothing;
  const cause = event.voteGranted ? c.cause : because('electionLost');
  return { next: { votes: new Map(c.votes).set(event.from, event.voteGranted), cause }, out: [] };
};

/* ---- votes ------------------------------------------------------------------------------------------------------- */

/** [safety] One vote per term. The same candidate may be granted it again. */
export const hasVoteFor = (c: RaftContext, event: EventOf<'requestVote'>): boolean =>
  event.term === c.hardState.currentTerm && (c.hardState.votedFor === null || c.hardState.votedFor === event.from);

/** [safety] The election restriction: no vote for a log that may lack a committed entry (Raft §5.4.1). */
export const candidateUpToDate = (c: RaftContext, event: EventOf<'requestVote'> | EventOf<'preVote'>): boolean =>
  isUpToDate(c, event.lastLog) && (c.doubt === null || reaches(event.lastLog, c.doubt.floor));

export const mayVote = (c: RaftContext, event: EventOf<'requestVote'>): boolean =>
  hasVoteFor(c, event) && candidateUpToDate(c, event);

export const mayPreVote = (c: RaftContext, event: EventOf<'preVote'>): boolean =>
  event.term > c.hardState.currentTerm && candidateUpToDate(c, event);

/** The vote is sent once it is on disk. */
export const grantVote: Handler<EventOf<'requestVote'>> = (c, event) => {
  const cause = because('voteGranted', event.from);
  const next = { hardState: { ...c.hardState, votedFor: event.from }, election_reset_tick: c.ticks, cause };
  const message = { type: 'requestVoteResponse', from: c.self, term: event.term, campaign: event.campaign } as const;
  return {
    next,
    out: [persist(updated(c, next), [], [{ to: event.from, message: { ...message, voteGranted: true } }])],
  };
};

export const grantPreVote: Handler<EventOf<'preVote'>> = (c, event) =>
  send({
    to: event.from,
    message: {
      type: 'preVoteResponse',
      from: c.self,
      term: event.term,
      campaign: event.campaign,
      voteGranted: true,
    },
  });
