/** Why a member changed its role, and why it granted, refused or ignored a request for its vote. */
import type { EventOf } from '../../common/raft-types.js';
import { candidateUpToDate, electionElapsed } from '../../machines/raft/election.js';
import { isRecentlyActive } from '../../machines/raft/quorum.js';
import { lastPosition } from '../../machines/raft/unstable-log.js';
import type { Handled } from '../player/cluster.js';
import { membersText, messagesOf, type Note, positionText, quorumText, voterIds } from './note.js';

/** The role is the first part of a state's name. */
const roleIn = (state: string): string => state.split('.')[0] ?? '';

const votersWho = ({ after }: Handled, haveGranted: boolean) =>
  voterIds(after).filter((id) => after.votes.get(id) === haveGranted);

/** A note if the member has taken a new role or begun a new campaign, with the cause that its chart has recorded. */
export function roleNotes(handled: Handled): readonly Note[] {
  const { by, before, after } = handled;
  const hasNewRole = roleIn(handled.state) !== roleIn(handled.stateBefore);
  const hasNewCampaign = after.campaign !== before.campaign;
  if (!hasNewRole && !hasNewCampaign) return [];
  return [{ by, weight: 'key', topic: 'votes', text: roleText(handled) }];
}

function roleText(handled: Handled): string {
  const { before, after } = handled;
  const { why, by: other } = after.cause;
  const term = after.hardState.currentTerm;
  const termBefore = before.hardState.currentTerm;
  const wasLeader = roleIn(handled.stateBefore) === 'leader';
  const ended = wasLeader ? 'stepped down' : 'gave up its campaign';
  const quorum = `a quorum (${quorumText(after)})`;
  const preVote = 'It asked the others whether they would vote for it.';
  switch (why) {
    case 'electionTimeout':
      return roleIn(handled.state) === 'preCandidate'
        ? `${timeoutText(handled)} ${preVote}`
        : `${ended}: time ran out.`;
    case 'noLeader':
      return `found that no member knows a leader, so it did not wait for its timer. ${preVote}`;
    case 'leaderGone':
      return `was told that its leader, member ${other}, is gone, so it did not wait for its timer. ${preVote}`;
    case 'preVoteWon':
      return `heard yes from ${quorum}, so it began term ${term} as a candidate and voted for itself.`;
    case 'electionWon':
      return (
        `became the leader of term ${term} with the votes of ${membersText(votersWho(handled, true))}, ` +
        `${quorum}. It appended an empty entry.`
      );
    case 'electionLost':
      return `${ended}: ${membersText(votersWho(handled, false))} refused, so no quorum is left.`;
    case 'timeoutNow':
      return `began term ${term} as a candidate at once, because member ${other} handed over the leadership.`;
    case 'quorumLost': {
      const silent = voterIds(before).filter((id) => !isRecentlyActive(before, id, after.ticks));
      return (
        `stepped down: ${membersText(silent)} had not answered for ${before.settings.election_ticks} ticks, ` +
        `and a leader needs ${quorum}.`
      );
    }
    case 'stalled':
      return `stepped down: ${stallText(handled)}.`;
    case 'removalCommitted':
      return `${wasLeader ? 'stepped down and ' : ''}left the cluster, because its removal is committed.`;
    case 'membershipChanged':
      return `became a ${roleIn(handled.state) === 'learner' ? 'learner' : 'voter'}: a new list of members says so.`;
    case 'leaderDiscovered':
      return `${ended}: member ${other} already leads term ${term}.`;
    case 'newerTerm':
    case 'voteGranted':
    case 'started':
      if (term === termBefore) return `${ended} for that of member ${other}.`;
      return `${ended}: a message of member ${other} carried term ${term}, newer than its own term ${termBefore}.`;
  }
}

function timeoutText({ before, stateBefore }: Handled): string {
  const start = `timed out: its election timer of ${before.timeout_ticks} ticks ran out`;
  if (roleIn(stateBefore) !== 'follower') return `${start} before a quorum had said yes.`;
  if (before.leader === null) return `${start}, and it knew no leader.`;
  return `${start} without a message from its leader, member ${before.leader}.`;
}

function stallText({ before, after }: Handled): string {
  if (before.needsSnapshot) return 'it has lost its store, and led only to pass on its log';
  if (before.linksDown.size > 0) return 'a connection that a leader needs is down';
  const { election_ticks } = before.settings;
  const isDiskStalled = after.ticks - before.stallCheck.persisted_tick > election_ticks;
  return `${isDiskStalled ? 'its disk had written' : 'it had committed'} nothing for ${election_ticks} ticks`;
}

type VoteRequest = EventOf<'preVote' | 'requestVote'>;

export function voteRequestNote(handled: Handled, request: VoteRequest): Note {
  const { by } = handled;
  const isPreVote = request.type === 'preVote';
  const response = messagesOf(handled).find((message) => message.type === `${request.type}Response`);
  const rival = `member ${request.from}`;
  const what = `${rival} ${isPreVote ? 'a pre-vote' : 'its vote'}`;
  if (response === undefined) {
    return { by, weight: 'key', text: `ignored the campaign of ${rival}: ${ignoringText(handled)}.` };
  }
  if ('voteGranted' in response && !response.voteGranted) {
    return { by, weight: 'key', text: `refused ${what}: ${refusalText(handled, request)}.` };
  }
  const text = isPreVote
    ? `said yes to ${rival}: no leader was in contact, and the log of ${rival} was not behind.`
    : `voted for ${rival}: its vote in term ${request.term} was free, and the candidate's log was not behind.`;
  return { by, weight: 'plain', text };
}

function ignoringText({ by, before }: Handled): string {
  if (before.leader === by) return 'it is the leader itself';
  const elapsed = electionElapsed(before);
  const ago = elapsed < 2 ? 'a moment ago' : `only ${elapsed} ticks ago`;
  return `its leader, member ${before.leader}, was in contact ${ago}`;
}

function refusalText({ by, before, after }: Handled, request: VoteRequest): string {
  const { currentTerm, votedFor } = after.hardState;
  if (request.term < currentTerm) return `term ${request.term} is over, and term ${currentTerm} has begun`;
  if (request.type === 'preVote' && request.term === currentTerm) return `term ${currentTerm} has already begun`;
  if (request.type === 'requestVote' && votedFor !== null && votedFor !== request.from) {
    return `its one vote in term ${currentTerm} went to ${votedFor === by ? 'itself' : `member ${votedFor}`}`;
  }
  if (candidateUpToDate(before, request)) return `member ${after.leader} already leads term ${currentTerm}`;
  return (
    `its log ends with ${positionText(lastPosition(before))}, ` +
    `and that of member ${request.from} only with ${positionText(request.lastLog)}`
  );
}

/** The count of votes after an answer. An answer that ends the campaign is explained by `roleNotes` instead. */
export function voteResponseNotes(
  handled: Handled,
  response: EventOf<'preVoteResponse' | 'requestVoteResponse'>,
): readonly Note[] {
  const { by, before, after } = handled;
  if (handled.state !== handled.stateBefore || response.from === by) return [];
  if (after.votes === before.votes) {
    return [{ by, weight: 'routine', text: 'ignored an answer to a campaign that is over.' }];
  }
  const granted = votersWho(handled, true);
  const text = `still lacked a quorum (${quorumText(after)}): it had counted ${granted.length} yes so far.`;
  return [{ by, weight: 'plain', topic: 'votes', text }];
}
