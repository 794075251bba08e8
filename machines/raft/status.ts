/** The `reportStatus` effect, which reports each change of role, term, leader or membership to the rest of the node. */
import type { Effect, MemberId, Role, Term } from '../../common/raft-types.js';
import type { Step, RaftContext } from './context.js';
import { activeConfiguration } from './membership.js';

/** The role, term, leader or membership has changed since the last `reportStatus` effect. */
export const statusChanged = (c: RaftContext): boolean =>
  c.reportedStatus === null ||
  c.reportedStatus.term !== c.hardState.currentTerm ||
  c.reportedStatus.leader !== c.leader ||
  c.reportedStatus.configuration !== activeConfiguration(c);

export const reportAs = (c: RaftContext, role: Role): Step => {
  const current: { term: Term; leader: MemberId | null } = { term: c.hardState.currentTerm, leader: c.leader };
  const configuration = activeConfiguration(c);
  const effect: Effect = { type: 'reportStatus', role, cause: c.cause, ...current, configuration };
  return { next: { reportedStatus: { ...current, configuration } }, out: [effect] };
};
/** Forces the next report, for a change of role alone. */
export const markStatusChanged = (_c: RaftContext): Step => ({ next: { reportedStatus: null }, out: [] });
