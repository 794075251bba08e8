/** Logs each change of role, with its term and its cause. */
import type { Cause, EffectOf, Role } from '../../common/raft-types.js';
import type { NodePorts } from '../ports.js';
import { nameOf } from '../members/member-list.js';

/** The text for each cause. `by` is the member that brought it about. */
const reasons: Readonly<Record<Cause['why'], (by: string) => string>> = {
  started: () => 'it started',
  electionTimeout: () => 'election timeout',
  noLeader: () => 'no member knows a leader',
  leaderGone: () => "the leader's connection closed",
  preVoteWon: () => 'a quorum would vote for it',
  electionWon: () => 'a quorum voted for it',
  electionLost: () => 'a quorum refused its vote',
  timeoutNow: (by) => `its leader ${by} asked it to campaign`,
  newerTerm: (by) => `newer term from ${by}`,
  leaderDiscovered: (by) => `${by} leads this term`,
  voteGranted: (by) => `it voted for ${by}`,
  quorumLost: () => 'nothing heard from a quorum for an election timeout',
  stalled: () => 'it cannot write, be heard or commit',
  membershipChanged: () => 'the membership changed',
  removalCommitted: () => 'its removal from the cluster is committed',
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
