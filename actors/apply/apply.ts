/** The actor that applies committed entries to the store and releases their answers. The state writer flushes them. */
import { limits } from '../../common/limits.js';
import type { Entry, SnapshotMark } from '../../common/raft-types.js';
import type { AppliedChanges, AppliedEntry } from '../../store/ports.js';
import { countApplied, timed } from '../stats/metric-counters.js';
import { groupCommitActor } from '../log/group-commit.js';
import { post, type System } from '../dispatch.js';
import { statusNow } from '../shared-status.js';
import type { ApplyJob } from './messages.js';
import type { NodePorts } from '../ports.js';

/**
 * Shared with the state writer, so that applying can await flushes: when too much is unflushed, and before a snapshot
 * replaces the state.
 */
export interface FlushBarrier {
  nextFlush(): Promise<void>;
  /** Whether the state writer knows of a batch that its next flush has to take. */
  isFlushScheduled: boolean;
  /** Counts an applied batch that awaits a flush. */
  scheduleFlush(): void;
  /** Counts this many batches as flushed. */
  flushed(batches: number): void;
  hasUnflushed(): boolean;
  /** Resolves once every applied batch is flushed. */
  allFlushed(): Promise<void>;
}

export function createFlushBarrier(): FlushBarrier {
  let waiting: (() => void)[] = [];
  let open = 0;
  const nextFlush = (): Promise<void> => new Promise((resolve) => waiting.push(resolve));
  return {
    nextFlush,
    isFlushScheduled: false,
    scheduleFlush() {
      this.isFlushScheduled = true;
      open++;
    },
    hasUnflushed: () => open > 0,
    allFlushed: async () => {
      while (open > 0) await nextFlush();
    },
    flushed: (batches) => {
      open -= batches;
      const ready = waiting;
      waiting = [];
      for (const resolve of ready) resolve();
    },
  };
}

/** The result of one group of jobs. */
export interface Applied {
  readonly applied: readonly AppliedEntry[];
  readonly switched: SnapshotMark | null;
  /** The entries before which the store stopped, so that large results can leave first. */
  readonly left: readonly Entry[];
}

/**
 * A member that catches up applies its backlog in parts: the bound on unflushed bytes is checked between groups. The
 * switch to a snapshot is a group of its own.
 */
function groupSize(waiting: readonly ApplyJob[]): number {
  let entries = 0;
  for (const [position, job] of waiting.entries()) {
    if (job.type === 'switch' || entries >= limits.apply_lag_entries_max) return Math.max(1, position);
    entries += job.entries.length;
  }
  return waiting.length;
}

const changesOf = (entries: readonly AppliedEntry[], last: AppliedEntry): AppliedChanges => ({
  index: last.index,
  revision: last.revision,
  events: entries.filter(({ events }) => events.length > 0).map(({ revision, events }) => ({ revision, events })),
});

function publish(system: System, changes: AppliedChanges): void {
  post(system, 'watchHub', { type: 'applied', changes });
  post(system, 'coordination', { type: 'applied', changes });
  post(system, 'eventFeed', { type: 'applied', changes });
}

/** [safety] Entries arrive committed and durable in this node's own log, so the state never runs ahead of it. */
export const applyActor = (
  { kv, snapshots, vitals }: Pick<NodePorts, 'kv' | 'snapshots' | 'vitals'>,
  barrier: FlushBarrier,
) => {
  let lastTerm = 0;
  return groupCommitActor<ApplyJob, Applied>({
    groupSize,
    write: async (jobs, system) => {
      const [first] = jobs;
      if (first?.type === 'switch') {
        // [safety] A flush meant for the old state must not run on the new one: it would report the new index to Raft.
        await barrier.allFlushed();
        await kv.switchTo(first.stateDirectory);
        await snapshots.sweep(first.stateDirectory);
        return { applied: [], switched: first.mark, left: [] };
      }
      const entries: Entry[] = [];
      for (const job of jobs) if (job.type === 'apply') for (const entry of job.entries) entries.push(entry);
      // A backlog waits for each flush. Otherwise it would hold the event loop, and heartbeats would go unanswered.
      const isBacklog = entries.length >= limits.apply_lag_entries_max;
      const unflushed_max = isBacklog ? limits.unflushed_bytes_before_flush : limits.unflushed_bytes_max;
      while (kv.unflushed_bytes > unflushed_max) await barrier.nextFlush();
      const applied = await timed(vitals, 'apply', () => kv.apply(entries, statusNow(system)?.isAwaited));
      return { applied, switched: null, left: entries.slice(applied.length) };
    },
    leftOver: ({ left }) => (left.length === 0 ? [] : [{ type: 'apply', entries: left }]),
    written: (system, _jobs, { applied, switched }) => {
      if (switched) {
        post(system, 'raft', { type: 'snapshot.installed', lastIncluded: switched });
        publish(system, { index: switched.index, revision: kv.applied.revision, events: [] });
        post(system, 'requests', { type: 'applied', index: switched.index, entries: [] });
      }
      const last = applied.at(-1);
      if (last === undefined) return;
      countApplied(vitals.counts, applied);
      // Answers do not wait for the flush. The lease ticker comes first, so it knows a lease before its first renewal.
      const leases = applied.flatMap((entry) => entry.leases);
      // It starts its timers at the first entry of a term.
      if (leases.length > 0 || last.term !== lastTerm) {
        post(system, 'leaseTicker', { type: 'applied', term: last.term, leases });
      }
      lastTerm = last.term;
      publish(system, changesOf(applied, last));
      post(system, 'requests', { type: 'applied', index: last.index, entries: applied });
      // A flush takes all that is applied, so notify the writer of the first unflushed batch, or at the size limit.
      if (barrier.isFlushScheduled && kv.unflushed_bytes < limits.unflushed_bytes_before_flush) return;
      barrier.scheduleFlush();
      post(system, 'state', { type: 'applied', unflushed_bytes: kv.unflushed_bytes });
    },
  });
};
