/** The leader's view of the cluster, on which machines/members/policy.ts decides whether a change is safe. */
import { CONFIGURATION_FORMAT, removedIds } from '../../common/api/members.js';
import { index } from '../../common/raft-types.js';
import { membersKnowing } from '../../machines/members/format-gate.js';
import type { View } from '../../machines/members/types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import type { Progress } from '../../machines/raft/progress.js';
import { advertisedUrls } from '../shared/responses/member-list.js';
import { reportsNow } from '../shared/views/views.js';
import { isResponsive } from '../shared/views/raft.js';
import { statusNow } from '../shared/views/status.js';
import type { MembersContext } from './context.js';

/** The leader's heartbeat round and commit index when a change began. */
export interface Since {
  readonly round: number;
  readonly commit: number;
}

/** In an estimate, a member counts as caught up if it has this share of the committed entries. */
const CAUGHT_UP_SHARE = 0.9;

/**
 * The view for a running change. [safety] Only the response to a heartbeat sent after the change began shows that a
 * member is alive now.
 */
export const viewSince = (context: MembersContext, raft: RaftContext, since: Since): View =>
  viewOf(context, raft, ({ round }) => round > since.round, since.commit);

/** An estimate from recent responses, which only decides whether a change is worth starting. */
export const recentView = (context: MembersContext, raft: RaftContext): View =>
  viewOf(context, raft, (progress) => isResponsive(raft, progress), CAUGHT_UP_SHARE * raft.hardState.commitIndex);

function viewOf(
  { ports, settings, system }: MembersContext,
  raft: RaftContext,
  hasResponded: (progress: Progress) => boolean,
  caughtUpAt: number,
): View {
  const configuration = activeConfiguration(raft);
  const reports = reportsNow(system);
  const answered = new Set([raft.self]);
  const caughtUp = new Set([raft.self]);
  for (const [id, progress] of raft.progress) {
    if (!hasResponded(progress) || progress.state === 'snapshot') continue;
    answered.add(id);
    if (progress.matchIndex >= caughtUpAt) caughtUp.add(id);
  }
  return {
    self: raft.self,
    cluster_name: settings.cluster_name,
    learners_max: settings.learners_max,
    configuration,
    base: raft.configurations.at(-1)?.index ?? index(0),
    commit: raft.hardState.commitIndex,
    removed: removedIds(configuration, ports.log.firstMembers),
    answered,
    caughtUp,
    advertised: advertisedUrls(reports),
    formatNeeded: statusNow(system)?.formatNeeded() ?? null,
    capable: membersKnowing(CONFIGURATION_FORMAT, reports, ports.peers),
  };
}
