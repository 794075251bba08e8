/** Majority arithmetic: votes, the index that a quorum has stored, and check quorum. */
import type { Configuration, Index, MemberId } from '../../common/raft-types.js';
import { index } from '../../common/raft-types.js';
import type { RaftContext } from './context.js';
import { activeConfiguration } from './membership.js';

export const quorumSize = (voters: number): number => Math.floor(voters / 2) + 1;

/** Whether `agrees` is true for a majority of the voters. */
export function isQuorum(configuration: Configuration, agrees: (id: MemberId) => boolean): boolean {
  let count = 0;
  for (const voter of configuration.voters) if (agrees(voter.id)) count++;
  return count >= quorumSize(configuration.voters.length);
}

/** The highest index that a quorum of voters holds durably; this member's own log counts once it is on disk. */
export function quorumMatch(c: RaftContext): Index {
  const voters = activeConfiguration(c).voters;
  if (voters.length === 0) return index(0);
  const matches = voters.map((voter) =>
    voter.id === c.self ? c.persistedIndex : (c.progress.get(voter.id)?.matchIndex ?? 0),
  );
  matches.sort((a, b) => b - a);
  return index(matches[quorumSize(voters.length) - 1] as number);
}

/** A quorum has granted its vote or pre-vote. */
export const quorumGranted = (c: RaftContext): boolean =>
  isQuorum(activeConfiguration(c), (id) => c.votes.get(id) === true);

/** So many voters have rejected the request that a quorum is no longer possible. */
export function electionLost(c: RaftContext): boolean {
  const { voters } = activeConfiguration(c);
  let open = 0;
  for (const voter of voters) if (c.votes.get(voter.id) !== false) open++;
  return open < quorumSize(voters.length);
}

/** Whether the member responded within the election timeout before `tick`. */
export const isRecentlyActive = (c: RaftContext, id: MemberId, tick: number): boolean => {
  if (id === c.self) return true;
  const progress = c.progress.get(id);
  return progress !== undefined && tick - progress.active_tick < c.settings.election_ticks;
};

/** Check quorum: whether a quorum responded within an election timeout. */
export const isQuorumActive = (c: RaftContext, tick: number): boolean =>
  isQuorum(activeConfiguration(c), (id) => isRecentlyActive(c, id, tick));
