/** The actor that applies committed entries to the store and releases their answers. The state writer flushes them. */
import { limits } from '../../common/limits.js';
import type { Entry, SnapshotMark, Term } from '../../common/raft-types.js';
import type { AppliedChanges, AppliedEntry } from '../../store/ports.js';
import { countApplied } from '../shared/services/metric-counters.js';
import { groupCommitActor } from '../shared/queues/group-commit.js';
import { post, type System } from '../shared/messages/dispatch.js';
import { FlushTracker } from './flush-tracker.js';
import type { ApplyJob, ApplyNotice, Subscriber } from '../shared/messages/apply.js';
import type { NodePorts } from '../shared/ports.js';
import { offerSummary } from '../shared/views/summaries.js';
import { ApplySummarizer } from './apply-summary.js';

/** The result of one group of jobs. */
export interface Applied {
  readonly applied: readonly AppliedEntry[];
  readonly switched: SnapshotMark | null;
  /** Entries that are not applied yet: the store stopped early, so that large results can be sent first. */
  readonly left: readonly Entry[];
}

/**
 * A member that catches up applies its backlog in parts: the bound on unflushed bytes is checked between groups. The
 * switch to a snapshot is a group of its own.
 */
function groupSize(waiting: readonly ApplyJob[]): number {
  let entries = 0;
  for (const [position, job] of waiting.entries()) {
    if (job.type === 'switch' || entries >= limits.entries_per_apply_max) return Math.max(1, position);
    entries += job.entries.length;
  }
  return waiting.length;
}

const changesOf = (entries: readonly AppliedEntry[], last: AppliedEntry): AppliedChanges => ({
  index: last.index,
  revision: last.revision,
  events: entries.filter(({ events }) => events.length > 0).map(({ revision, events }) => ({ revision, events })),
});

function publish({ system, subscribers }: ApplyState, changes: AppliedChanges): void {
  const message = { type: 'applied', changes } as const;
  // A hub without watchers needs it too, because its next watcher begins after this revision.
  post(system, 'watchHub', message);
  for (const subscriber of subscribers) post(system, subscriber, message);
}

type ApplyPorts = Pick<NodePorts, 'kv' | 'snapshots' | 'vitals'>;

interface ApplyState extends ApplyPorts {
  readonly system: System;
  readonly flushes: FlushTracker;
  readonly summarizer: ApplySummarizer;
  readonly subscribers: Set<Subscriber>;
  /** The terms in which this member has led. Only their entries have a caller here who waits for the result. */
  ownTerms: readonly Term[];
  /** The term of the last applied entry. */
  lastTerm: number;
}

/** [safety] Entries arrive committed and durable in this node's own log, so the state never runs ahead of it. */
export const applyActor = ({ kv, snapshots, vitals }: ApplyPorts) =>
  groupCommitActor<ApplyJob, Applied, ApplyNotice>((system, queue) => {
    const flushes = new FlushTracker(system);
    const summarizer = new ApplySummarizer(kv, queue, flushes);
    const subscribers = new Set<Subscriber>();
    const state: ApplyState = {
      kv,
      snapshots,
      vitals,
      system,
      flushes,
      summarizer,
      subscribers,
      ownTerms: [],
      lastTerm: 0,
    };
    offerSummary(system, 'apply', () => summarizer.summary());
    return {
      groupSize,
      write: (jobs) => applyGroup(state, jobs),
      leftOver: ({ left }) => (left.length === 0 ? [] : [{ type: 'apply', entries: left }]),
      written: (_jobs, { applied, switched }) =>
        switched === null ? announceApplied(state, applied) : announceSwitch(state, switched),
      other: (message) => note(state, message),
    };
  });

function note(state: ApplyState, message: ApplyNotice): void {
  switch (message.type) {
    case 'startServing':
      state.ownTerms = [...state.ownTerms.filter((term) => term >= state.lastTerm), message.term];
      return;
    case 'subscribe':
      state.subscribers.add(message.subscriber);
      return;
    case 'unsubscribe':
      state.subscribers.delete(message.subscriber);
      return;
    case 'inspected':
      return state.summarizer.inspected(message.isOn);
    default:
      return state.flushes.receive(message);
  }
}

async function applyGroup(state: ApplyState, jobs: readonly ApplyJob[]): Promise<Applied> {
  const { kv, snapshots, vitals, flushes } = state;
  const [first] = jobs;
  if (first?.type === 'switch') {
    // [safety] A flush meant for the old state must not run on the new one: it would report the new index to Raft.
    await flushes.allFlushed();
    await kv.switchTo(first.stateDirectory);
    await snapshots.sweep(first.stateDirectory);
    return { applied: [], switched: first.mark, left: [] };
  }
  const entries: Entry[] = [];
  for (const job of jobs) if (job.type === 'apply') for (const entry of job.entries) entries.push(entry);
  // A backlog waits for each flush. Otherwise it would hold the event loop, and heartbeats would go unanswered.
  const isBacklog = entries.length >= limits.entries_per_apply_max;
  const unflushed_max = isBacklog ? limits.unflushed_bytes_before_flush : limits.unflushed_bytes_max;
  const isFlushBehind = (): boolean =>
    kv.unflushed_bytes > unflushed_max || kv.applied.index - kv.flushed.index > limits.unflushed_entries_max;
  while (isFlushBehind()) await flushes.nextFlush();
  const ended = vitals.begin('apply');
  const applied = await kv.apply(entries, ({ term }) => state.ownTerms.includes(term));
  ended();
  state.summarizer.noteApplied(entries, applied);
  return { applied, switched: null, left: entries.slice(applied.length) };
}

function announceSwitch(state: ApplyState, mark: SnapshotMark): void {
  const { kv, system } = state;
  post(system, 'raft', { type: 'snapshot.installed', lastIncluded: mark });
  publish(state, { index: mark.index, revision: kv.applied.revision, events: [] });
  post(system, 'requests', { type: 'applied', index: mark.index, entries: [] });
}

/** Answers and events do not wait for the flush. */
function announceApplied(state: ApplyState, applied: readonly AppliedEntry[]): void {
  const { kv, vitals, system } = state;
  const last = applied.at(-1);
  if (last === undefined) return;
  countApplied(vitals.counts, applied);
  // The lease ticker comes first, so that it knows a lease before its first renewal. A new term starts its timers.
  const leases = applied.flatMap((entry) => entry.leases);
  const isNewTerm = last.term !== state.lastTerm;
  state.lastTerm = last.term;
  if (leases.length > 0 || isNewTerm) post(system, 'leaseTicker', { type: 'applied', term: last.term, leases });
  publish(state, changesOf(applied, last));
  post(system, 'requests', { type: 'applied', index: last.index, entries: applied });
  state.flushes.applied(kv.unflushed_bytes);
}
