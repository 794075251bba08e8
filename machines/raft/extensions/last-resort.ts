/** [safety] A member that has lost its state leads if no other can, until an intact member has its log. */
import { index } from '../../../common/raft-types.js';
import type { RaftContext } from '../context.js';
import { electionTimeoutElapsed, mayCampaign } from '../election.js';
import { isVoter } from '../membership.js';
import { isRecentlyActive } from '../quorum.js';
import { lastIndex, termAt } from '../unstable-log.js';

/** After this many election timeouts without a leader, every intact member has had its chance to be elected. */
const timeouts_before_last_resort = 3;

/**
 * A member without a state campaigns if no other gets elected: its log may be the only copy of committed entries, which
 * an intact member needs. A member that is already fetching a snapshot finishes that instead.
 */
export const mustCampaignWithoutState = (c: RaftContext): boolean =>
  c.needsSnapshot &&
  c.incomingSnapshot === null &&
  electionTimeoutElapsed(c) &&
  mayCampaign(c) &&
  c.ticks + 1 - c.leader_contact_tick >= timeouts_before_last_resort * c.settings.election_ticks;

/**
 * [safety] Members without a state acknowledge nothing, so a voter that acknowledged the entire log is intact. The log
 * need not be committed first: that is impossible if most members are damaged.
 */
export const intactVoterCaughtUp = (c: RaftContext): boolean =>
  [...c.progress].some(
    ([id, progress]) => progress.matchIndex === lastIndex(c) && isVoter(c, id) && isRecentlyActive(c, id, c.ticks),
  );

/** A voter needs entries from before this log's start. The log of another damaged member may reach further back. */
export const voterNeedsTrimmedEntries = (c: RaftContext): boolean =>
  [...c.progress].some(([id, { nextIndex }]) => termAt(c, index(nextIndex - 1)) === undefined && isVoter(c, id));
