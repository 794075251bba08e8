/** Elections: timeouts, pre-votes, votes, and adopting a newer term (Raft §5.2, thesis §9.6). */
import { invariant } from '../common/base/invariant.js';
import type { Effect, EventOf, Envelope, MemberId, PeerMessage, ReadId, Round } from '../common/raft-types.js';
import { term } from '../common/raft-types.js';
import { drawTimeout } from './election-timeout.js';
import type { Handler, Outcome, RaftContext } from './context.js';
import { because, nothing } from './context.js';
import { followedBy, updated } from './update.js';
import { persist } from './commit.js';
import { activeConfiguration, isVoter, hasOtherVoters } from './membership.js';
import { isUpToDate, lastMark } from './unstable-log.js';

/* ---- time -------------------------------------------------------------------------------------------------------- */

/** Guards run before the tick is counted, hence the + 1. */
export const electionDue = (c: RaftContext): boolean => c.ticks + 1 - c.heard_tick >= c.timeout;

/** A voter campaigns unless a connection that a leader needs is down: it would only have to step down again. */
export const mayCampaign = (c: RaftContext): boolean =>
  isVoter(c, c.self) && (c.silent.size === 0 || !hasOtherVoters(c));

/** The leader was in contact within an election timeout, so a vote request would only disrupt it (thesis §4.2.3). */
export const hasLeaderContact = (c: RaftContext): boolean =>
  c.leader !== null && c.ticks - c.heard_tick < c.settings.election_ticks;

export const countTick = (c: RaftContext): Outcome =>
  followedBy(c, { next: { ticks: c.ticks + 1 }, out: [] }, voidOverdueReads);

/** Cancels relayed reads that have waited for an election timeout: the request or its response was lost. */
function voidOverdueReads(c: RaftContext): Outcome {
  const first = c.relayed[0];
  if (first === undefined || c.ticks - first.tick < c.settings.election_ticks) return nothing;
  const late = c.relayed.filter((read) => c.ticks - read.tick >= c.settings.election_ticks);
  return {
    next: { relayed: c.relayed.slice(late.length) },
    out: [{ type: 'voidReads', ids: late.map((read) => read.id) }],
  };
}

/** Forgets the leader and cancels the reads that were relayed to it. */
export const forgetLeader = (c: RaftContext): Outcome => {
  const ids: readonly ReadId[] = c.relayed.map((read) => read.id);
  const next: Partial<RaftContext> = { leader: null, relayed: [], seekers: new Map() };
  return { next, out: ids.length === 0 ? [] : [{ type: 'voidReads', ids }] };
};

/** Restarts the election timer with a new random timeout. */
export const restartTimeout = (c: RaftContext): Outcome => ({
  next: { ...resetElectionTimer(c), cause: because('electionTimeout') },
  out: [],
});

function resetElectionTimer(c: RaftContext): Partial<RaftContext> {
  return { heard_tick: c.ticks, ...drawTimeout(c.random, c.settings.election_ticks) };
}

/* ---- terms ------------------------------------------------------------------------------------------------------- */

/** Only messages from peers carry a sender's term. */
const fromPeer = (event: object): event is PeerMessage => 'from' in event;

export const newerTerm = (c: RaftContext, event: object): boolean =>
  fromPeer(event) && event.term > c.hardState.term && !isHypothetical(event);

/** A pre-vote request or grant carries a term that has not begun, which must not be adopted. */
const isHypothetical = (event: PeerMessage): boolean =>
  event.type === 'preVote.asked' || (event.type === 'preVote.answered' && event.granted);

export const olderTerm = (c: RaftContext, event: object): boolean => fromPeer(event) && event.term < c.hardState.term;

/**
 * Adopts a newer term, with no vote cast, and persists it before promising anything in it.
 * A snapshot download is abandoned: the old leader closes its streams when its term ends, so the download would time
 * out and delay the next leader's offer.
 */
export const adoptTerm = (c: RaftContext, event: object): Outcome => {
  invariant(newerTerm(c, event), 'term never goes back', { own: c.hardState.term, event });
  const { term: newer, from } = event as PeerMessage;
  const cause = because('newerTerm', from);
  const next = { hardState: { ...c.hardState, term: newer, vote: null }, leader: null, cause };
  const out: Effect[] = [persist(updated(c, next), [], [])];
  if (c.installing !== null) out.push({ type: 'abandonSnapshot' });
  return { next, out };
};

export type PeerRequest = EventOf<
  'preVote.asked' | 'vote.asked' | 'append.sent' | 'heartbeat.sent' | 'snapshot.offered' | 'readIndex.asked'
>;

/** Refuses a request. The response carries this member's term, so a sender in an older term steps down. */
export const answerWithOwnTerm: Handler<PeerRequest> = (c, event) =>
  send({ to: event.from, message: answerInOwnTerm(c, event) });

function answerInOwnTerm(c: RaftContext, event: PeerRequest): PeerMessage {
  const own = { from: c.self, term: c.hardState.term };
  switch (event.type) {
    case 'preVote.asked':
      return { type: 'preVote.answered', ...own, campaign: event.campaign, granted: false };
    case 'vote.asked':
      return { type: 'vote.answered', ...own, campaign: event.campaign, granted: false };
    case 'append.sent':
      return {
        type: 'append.refused',
        ...own,
        previous: event.previous.index,
        hint: lastMark(c),
        needsSnapshot: false,
      };
    case 'heartbeat.sent':
      // [safety] Rounds restart in each term. A re-elected sender would mistake an echoed round for a current one.
      return { type: 'heartbeat.answered', ...own, round: 0 as Round };
    case 'snapshot.offered':
      return { type: 'snapshot.refused', ...own, index: event.snapshot.index, reason: 'offered in an older term' };
    case 'readIndex.asked':
      return { type: 'readIndex.answered', ...own, id: event.id, index: null };
  }
}

export const send = (...envelopes: readonly Envelope[]): Outcome => ({
  next: {},
  out: [{ type: 'send', letters: envelopes }],
});

/* ---- campaigns --------------------------------------------------------------------------------------------------- */

/** Requests pre-votes. No member changes its term or its vote yet. */
export const startPreCampaign = (c: RaftContext): Outcome => {
  const next: Partial<RaftContext> = {
    ...resetElectionTimer(c),
    leader: null,
    invited: false,
    campaign: c.campaign + 1,
    votes: new Map([[c.self, true]]),
    cause: because(electionDue(c) ? 'electionTimeout' : 'nobodyLeads'),
  };
  return { next, out: requestPreVotes(c, c.campaign + 1) };
};

export function requestPreVotes(c: RaftContext, campaign: number): readonly Effect[] {
  const request = { type: 'preVote.asked', from: c.self, term: term(c.hardState.term + 1), campaign } as const;
  const envelopes = otherVoters(c).map((to): Envelope => ({ to, message: { ...request, last: lastMark(c) } }));
  return envelopes.length === 0 ? [] : [{ type: 'send', letters: envelopes }];
}

/**
 * Increments the term, votes for itself and requests the other votes.
 * [safety] The requests, like its own vote, are sent after the write: they promise the term, the vote and the log's
 * end.
 */
export const startCampaign = (c: RaftContext): Outcome => {
  const campaign = c.campaign + 1;
  const hardState = { ...c.hardState, term: term(c.hardState.term + 1), vote: c.self };
  const cause = c.invited ? c.cause : because('quorumWouldVote');
  const next: Partial<RaftContext> = {
    ...resetElectionTimer(c),
    leader: null,
    hardState,
    campaign,
    votes: new Map(),
    cause,
  };
  const own = { from: c.self, term: hardState.term, campaign };
  const envelopes: Envelope[] = [{ to: 'self', message: { type: 'vote.answered', ...own, granted: true } }];
  for (const to of otherVoters(c)) {
    envelopes.push({ to, message: { type: 'vote.asked', ...own, last: lastMark(c), transfer: c.invited } });
  }
  return { next, out: [persist(updated(c, next), [], envelopes)] };
};

export const otherVoters = (c: RaftContext): readonly MemberId[] =>
  activeConfiguration(c)
    .voters.map((voter) => voter.id)
    .filter((id) => id !== c.self);

/** A leadership transfer: the campaign skips the pre-vote, and voters disregard the live leader (thesis §3.10). */
export const acceptInvitation: Handler<EventOf<'campaign.asked'>> = (_c, event) => ({
  next: { invited: true, cause: because('invited', event.from) },
  out: [],
});

/** Records that another member leads this term. The follower state then handles the message. */
export const heedLeader: Handler<{ readonly from: MemberId }> = (_c, event) => ({
  next: { cause: because('leaderHeard', event.from) },
  out: [],
});

/** Counts each voter once. [safety] Responses to an earlier campaign, of any term or before a restart, are ignored. */
export const countVote: Handler<EventOf<'vote.answered'> | EventOf<'preVote.answered'>> = (c, event) => {
  if (event.campaign !== c.campaign || !isVoter(c, event.from)) return nothing;
  const cause = event.granted ? c.cause : because('quorumRefused');
  return { next: { votes: new Map(c.votes).set(event.from, event.granted), cause }, out: [] };
};

/* ---- votes ------------------------------------------------------------------------------------------------------- */

/** [safety] One vote per term. The same candidate may be granted it again. */
export const voteFree = (c: RaftContext, event: EventOf<'vote.asked'>): boolean =>
  event.term === c.hardState.term && (c.hardState.vote === null || c.hardState.vote === event.from);

/** [safety] The election restriction: no vote for a log that may lack a committed entry (Raft §5.4.1). */
export const candidateUpToDate = (c: RaftContext, event: EventOf<'vote.asked'> | EventOf<'preVote.asked'>): boolean =>
  isUpToDate(c, event.last);

export const mayVote = (c: RaftContext, event: EventOf<'vote.asked'>): boolean =>
  voteFree(c, event) && candidateUpToDate(c, event);

export const mayPreVote = (c: RaftContext, event: EventOf<'preVote.asked'>): boolean =>
  event.term > c.hardState.term && candidateUpToDate(c, event);

/** The vote is sent once it is on disk. */
export const grantVote: Handler<EventOf<'vote.asked'>> = (c, event) => {
  const cause = because('voteGiven', event.from);
  const next = { hardState: { ...c.hardState, vote: event.from }, heard_tick: c.ticks, cause };
  const message = { type: 'vote.answered', from: c.self, term: event.term, campaign: event.campaign } as const;
  return { next, out: [persist(updated(c, next), [], [{ to: event.from, message: { ...message, granted: true } }])] };
};

export const grantPreVote: Handler<EventOf<'preVote.asked'>> = (c, event) =>
  send({
    to: event.from,
    message: {
      type: 'preVote.answered',
      from: c.self,
      term: event.term,
      campaign: event.campaign,
      granted: true,
    },
  });
