/** The read-only view of the Raft actor, for code that cannot wait for a reply. */
import type { SnapshotFrom } from 'xstate';
import type { Configuration } from '../../../common/raft-types.js';
import type { RaftContext } from '../../../machines/raft/context.js';
import { configurationAt } from '../../../machines/raft/membership.js';
import type { Progress } from '../../../machines/raft/progress.js';
import type { raftChart } from '../../../machines/raft/raft.machine.js';
import type { System } from '../messages/dispatch.js';

/** Read-only snapshot of Raft, for reports, drills and membership decisions. Undefined while it is not running. */
export const raftNow = (system: System): SnapshotFrom<typeof raftChart> | undefined =>
  system.get('raft')?.getSnapshot?.() as SnapshotFrom<typeof raftChart> | undefined;

/** Whether the member waits for a snapshot: its own state is lost, or too old for the leader's log. */
export function isFetchingState(system: System): boolean {
  const context = raftNow(system)?.context;
  return context !== undefined && (context.needsSnapshot || context.incomingSnapshot !== null);
}

/** [safety] Nodes are accepted and dismissed by this configuration only: a later one may still be truncated. */
export const committedConfiguration = (raft: RaftContext): Configuration | null =>
  configurationAt(raft.configurations, raft.hardState.commitIndex)?.configuration ?? null;

/** Whether that follower has responded to this leader within the last election timeout. */
export const isResponsive = ({ ticks, settings }: RaftContext, { round, active_tick }: Progress): boolean =>
  round > 0 && ticks - active_tick < settings.election_ticks;
