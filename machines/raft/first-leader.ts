/**
 * A fast first election: members that start together need not wait for an election timeout. Each sends a pre-vote
 * request at once, which shows that it knows no leader. When all have done so, the best-ranked one campaigns.
 *
 * The campaign is an ordinary one, with a pre-vote first, so safety does not depend on this shortcut.
 */
import type { EventOf, LogPosition, MemberId } from '../common/raft-types.js';
import type { Handler, Step, RaftContext } from './context.js';
import { requestPreVotes, mayCampaign, otherVoters } from './election.js';
import { isUpToDate, lastPosition } from './unstable-log.js';

/** [safety] The probe carries a finished or unused campaign number, so its responses never count as votes. */
export const probeForLeader = (c: RaftContext): Step => ({ next: {}, out: requestPreVotes(c, c.campaign) });

export const recordPreCandidate: Handler<EventOf<'preVote'>> = (c, event) => ({
  next: { preCandidates: new Map(c.preCandidates).set(event.from, event.lastLog) },
  out: [],
});

/** Every other voter has requested a pre-vote since this member last knew a leader, and none ranks higher. */
export const isBestPreCandidate = (c: RaftContext): boolean =>
  mayCampaign(c) &&
  otherVoters(c).every((id) => {
    const last = c.preCandidates.get(id);
    return last !== undefined && comesBefore(c, id, last);
  });

/** The more up-to-date log ranks higher; the smaller id breaks a tie. */
function comesBefore(c: RaftContext, id: MemberId, theirs: LogPosition): boolean {
  const own = lastPosition(c);
  const isEqual = own.term === theirs.term && own.index === theirs.index;
  return isEqual ? c.self < id : !isUpToDate(c, theirs);
}
