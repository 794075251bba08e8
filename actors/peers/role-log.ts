/** Logs each change of role or of leader, with its term and its cause. */
import type { Cause, EffectOf } from '../../common/raft-types.js';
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

const reasonOf = ({ cause, configuration }: EffectOf<'reportStatus'>): string =>
  reasons[cause.why](cause.by === null ? '' : nameOf(cause.by, configuration));

export function logRoleChanges({ logger }: Pick<NodePorts, 'logger'>) {
  let last: EffectOf<'reportStatus'> | null = null;
  return (status: EffectOf<'reportStatus'>): void => {
    const { role, leader, term, cause, configuration } = status;
    const before = last ?? { role, leader: null };
    last = status;
    if (role !== before.role) logger.info('role changed', { from: before.role, to: role, term, why: reasonOf(status) });
    if (leader === before.leader) return;
    const why = cause.why === 'leaderGone' ? { why: reasonOf(status) } : {};
    if (leader === null) return logger.warn('no leader: contact was lost', { code: 'leader-lost', term, role, ...why });
    const name = nameOf(leader, configuration);
    logger.info(role === 'leader' ? 'elected leader' : 'following a leader', { leader: name, term });
  };
}
