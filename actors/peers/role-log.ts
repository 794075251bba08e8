/** Logs each change of role, with its term and its cause. */
import type { Cause, EffectOf, Role } from '../../common/raft-types.js';
import type { NodePorts } from '../shared/ports.js';
import { nameOf } from '../shared/responses/member-list.js';

/** The text for each cause. `by` is the member that brought it about. */
const reasons: Readonly<Record<Cause['why'], (by: string) => string>> = {
  started: () => 'node started',
  electionTimeout: () => 'election timeout',
  noLeader: () => 'no member has a leader',
  leaderGone: () => "the leader's connection closed",
  preVoteWon: () => 'won the pre-vote',
  electionWon: () => 'won the election',
  electionLost: () => 'vote request rejected by a quorum',
  timeoutNow: (by) => `leadership transfer from ${by}`,
  newerTerm: (by) => `newer term from ${by}`,
  leaderDiscovered: (by) => `${by} is the leader of this term`,
  voteGranted: (by) => `voted for ${by}`,
  quorumLost: () => 'no response from a quorum within the election timeout',
  stalled: () => 'a log write or replication stalled, or a NATS connection is down',
  membershipChanged: () => 'membership changed',
  removalCommitted: () => 'removed from the cluster',
};

export const reasonOf = ({ cause, configuration }: EffectOf<'reportStatus'>): string =>
  reasons[cause.why](cause.by === null ? '' : nameOf(cause.by, configuration));

export function logRoleChanges({ logger }: Pick<NodePorts, 'logger'>) {
  let role: Role | null = null;
  return (status: EffectOf<'reportStatus'>): void => {
    const { role: to, term } = status;
    const from = role;
    role = to;
    if (from === null || from === to) return;
    logger.info('role changed', { from, to, term, why: reasonOf(status) });
  };
}
