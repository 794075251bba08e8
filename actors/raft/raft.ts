/** The Raft actor: the chart of machines/raft with its effects dispatched to the other actors. */
import type { SnapshotFrom } from 'xstate';
import { raftChart } from '../../machines/raft/raft.machine.js';
import { dispatch, type System } from '../dispatch.js';

export const raftActor = raftChart.provide({
  actions: {
    ready: ({ system }, { effects }) => {
      for (const effect of effects) dispatch(system, effect);
    },
  },
});

/** Read-only snapshot of Raft, for reports, drills and membership decisions. Undefined while it is not running. */
export const raftNow = (system: System): SnapshotFrom<typeof raftChart> | undefined =>
  (system.get('raft') as { getSnapshot?(): SnapshotFrom<typeof raftChart> } | undefined)?.getSnapshot?.();

/** Whether the member waits for a snapshot: its own state is lost, or too old for the leader's log. */
export function isFetchingState(system: System): boolean {
  const context = raftNow(system)?.context;
  return context !== undefined && (context.needsSnapshot || context.incomingSnapshot !== null);
}
