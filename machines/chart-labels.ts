/** Labels for a chart's guards, events and actions, as diagrams and the inspector show them. */

/** A guard's name. For `and`, `or` and `not`: the operator, then the names of its operands. */
export function guardName(guard: unknown): string {
  if (guard === undefined) return '';
  if (typeof guard === 'string') return guard;
  if (typeof guard === 'object' && guard !== null && 'type' in guard) return String(guard.type);
  if (typeof guard === 'function' && 'guards' in guard && Array.isArray(guard.guards)) {
    return `${guard.name} ${guard.guards.map(guardName).join(', ')}`;
  }
  return 'guarded';
}

/** More events than this are counted, not listed. */
const listed_max = 3;

/** The label for the events that trigger one transition. */
export const eventsText = (events: readonly string[]): string =>
  events.length > listed_max ? `${events.length} kinds of event` : events.join(', ');

/** An action's name, or '' if it has none. */
export function actionName(action: unknown): string {
  if (typeof action === 'string') return action;
  if (typeof action === 'object' && action !== null && 'type' in action) return String(action.type);
  return typeof action === 'function' ? action.name : '';
}

/**
 * Each cause of a transition of the Raft chart in words, with the guards that mean it, or the events where there is
 * no guard. The usual causes come first.
 */
export const raftCauses: Readonly<Record<string, readonly string[]>> = {
  'election timeout': ['shouldCampaign'],
  'wins pre-vote': ['preVoteWon'],
  'wins election': ['electionWon'],
  'hears a leader': ['appendEntries', 'heartbeat', 'installSnapshot'],
  'leader is gone': ['isLeaderGone'],
  'higher term': ['newerTerm'],
  'a quorum refuses': ['electionLost'],
  'no quorum answers': ['quorumLost'],
  'its disk or connection stalls': ['isStalled'],
  'first entry committed': ['noOpCommitted'],
  'best log while nobody has a leader': ['isBestPreCandidate'],
  'timeout while it may not campaign': ['electionTimeoutElapsed'],
  'votes for a rival': ['mayVote'],
  handover: ['canTransfer', 'isTransferee'],
  timeout: ['transferTimedOut'],
  'snapshot offered': ['snapshotIsNewer'],
  'store lost': ['needsSnapshot'],
  ends: ['snapshot.installed', 'snapshot.failed'],
  'ends, leader known': ['leaderKnown'],
  'store lost, but nobody else can lead': ['mustCampaignWithoutState'],
  'store lost, and an intact voter has caught up': ['intactVoterCaughtUp'],
  'store lost, and a voter needs a snapshot': ['voterNeedsTrimmedEntries'],
  'has no vote': ['isLearner'],
  promoted: ['isVoter', 'isVoterWithLeader'],
  removal: ['ownRemovalCommitted'],
};
