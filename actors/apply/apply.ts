/**
 * The actor that applies committed entries to the store in memory. The `state` actor flushes them later.
 *
 * A *job* is either entries to apply, or a `switch` of the store to a received snapshot. The jobs that arrive while
 * others run form the next *group*.
 */
import type { AnyActorScope } from 'xstate';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { Entry, SnapshotMark, Term } from '../../common/raft-types.js';
import type { AppliedChanges, AppliedEntry } from '../../store/ports.js';
import { type Actor, fromClass } from '../shared/actor.js';
import type { ApplyJob, ApplyMessage, Subscriber } from '../shared/messages/apply.js';
import { post, postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { NodePorts } from '../shared/ports.js';
import { GroupCommit, type GroupDone } from '../shared/queues/group-commit.js';
import { countApplied } from '../shared/services/metric-counters.js';
import { ApplySummarizer } from './apply-summary.js';

/** A job with the time of its arrival. For entries, that is when they were known to be committed. */
type QueuedJob = ApplyJob & { readonly arrived_ms: number | undefined };

/** The outcome of a group. Entries are `left` if the store stopped early, so that large results can be sent first. */
type Outcome =
  | { readonly type: 'applied'; readonly applied: readonly AppliedEntry[]; readonly left: readonly Entry[] }
  | { readonly type: 'switched'; readonly mark: SnapshotMark };

/** [safety] Entries arrive committed and durable in this node's own log, so the state never runs ahead of it. */
class Apply implements Actor<ApplyMessage> {
  readonly #queue: GroupCommit<QueuedJob>;
  readonly #flushes: FlushTracker;
  readonly #summarizer = new ApplySummarizer();
  readonly #subscribers = new Set<Subscriber>();
  /** The terms in which this member has led. Only their entries have a caller here who waits for the result. */
  #termsLed: readonly Term[] = [];
  /** The term of the last applied entry. */
  #lastTerm = 0;

  constructor(
    private readonly input: { readonly ports: Pick<NodePorts, 'kv' | 'snapshots' | 'vitals' | 'clock'> },
    private readonly system: System,
    { self }: AnyActorScope,
  ) {
    this.#queue = new GroupCommit<QueuedJob>(self, groupSize, this.#applyGroup.bind(this));
    this.#flushes = new FlushTracker(system);
  }

  /**
   * Sends:
   * - to `leaseTicker`, `watchHub`, the subscribers, `requests` and `state`, in this order: `applied`
   * - to `raft`: `snapshot.installed`, after a `switch`
   * - to `beat`: `unflushed`, so that `state` gets ticks only while it has work
   */
  handle(message: ApplyMessage | GroupDone<Outcome>): void {
    switch (message.type) {
      case 'apply': // from raft
      case 'switch': // from log
        return this.#queue.add({ ...message, arrived_ms: this.input.ports.clock.now_ms() });
      case 'groupDone': // from its own queue
        return this.#finishGroup(message.outcome);
      case 'flushStarted': // from state
        return this.#flushes.flushStarted();
      case 'flushed':
        return this.#flushes.flushed(message.batches);
      case 'startServing': // from raft
        // Terms before that of the last applied entry have no entries left, and are forgotten.
        this.#termsLed = [...this.#termsLed.filter((term) => term >= this.#lastTerm), message.term];
        return;
      case 'subscribe': // from coordination and eventFeed
        this.#subscribers.add(message.subscriber);
        return;
      case 'unsubscribe':
        this.#subscribers.delete(message.subscriber);
        return;
      case 'inspected': // from inspector
        return this.#summarizer.inspected(message.isOn);
      default:
        return unreachable(message);
    }
  }

  summary() {
    return this.#summarizer.summary(this.input.ports.kv, this.#queue.unfinished, this.#flushes.isAwaited);
  }

  #applyGroup(jobs: readonly ApplyJob[]): Promise<Outcome> {
    const [first] = jobs;
    if (first?.type === 'switch') return this.#switchTo(first.mark, first.stateDirectory);
    const entries: Entry[] = [];
    for (const job of jobs) if (job.type === 'apply') for (const entry of job.entries) entries.push(entry);
    return this.#applyEntries(entries);
  }

  async #switchTo(mark: SnapshotMark, stateDirectory: string): Promise<Outcome> {
    const { kv, snapshots } = this.input.ports;
    // [safety] A flush meant for the old state must not run on the new one: it would report the new index to Raft.
    await this.#flushes.allFlushed();
    await kv.switchTo(stateDirectory);
    await snapshots.sweep(stateDirectory);
    return { type: 'switched', mark };
  }

  async #applyEntries(entries: readonly Entry[]): Promise<Outcome> {
    const { kv, vitals } = this.input.ports;
    while (isFlushBehind(kv, entries.length)) await this.#flushes.nextFlush();
    const endTiming = vitals.begin('apply');
    const applied = await kv.apply(entries, ({ term }) => this.#termsLed.includes(term));
    endTiming();
    this.#summarizer.noteApplied(entries, applied);
    return { type: 'applied', applied, left: entries.slice(applied.length) };
  }

  #finishGroup(outcome: Outcome): void {
    if (outcome.type === 'switched') {
      this.#announceSwitch(outcome.mark);
      return this.#queue.next();
    }
    const { applied, left } = outcome;
    const arrived_ms = this.#queue.writing[0]?.arrived_ms;
    this.#announceApplied(applied, arrived_ms);
    this.#queue.next(left.length > 0 ? { type: 'apply', entries: left, arrived_ms } : undefined);
  }

  #announceSwitch(mark: SnapshotMark): void {
    post(this.system, 'raft', { type: 'snapshot.installed', lastIncluded: mark });
    this.#publish({ index: mark.index, revision: this.input.ports.kv.applied.revision, events: [] });
    post(this.system, 'requests', { type: 'applied', index: mark.index, entries: [] });
  }

  /** Responses and events do not wait for the flush. */
  #announceApplied(applied: readonly AppliedEntry[], committed_ms: number | undefined): void {
    const { kv, vitals } = this.input.ports;
    const last = applied.at(-1);
    if (last === undefined) return;
    countApplied(vitals.counts, applied);
    // The lease ticker comes first, so that it knows a lease before its first renewal. A new term starts its timers.
    const leases = applied.flatMap((entry) => entry.leases);
    const isNewTerm = last.term !== this.#lastTerm;
    this.#lastTerm = last.term;
    if (leases.length > 0 || isNewTerm) post(this.system, 'leaseTicker', { type: 'applied', term: last.term, leases });
    const writes: Pick<AppliedEntry, 'revision' | 'events'>[] = [];
    for (const { revision, events } of applied) if (events.length > 0) writes.push({ revision, events });
    this.#publish({ index: last.index, revision: last.revision, events: writes });
    post(this.system, 'requests', { type: 'applied', index: last.index, entries: applied, committed_ms });
    this.#flushes.applied(kv.unflushed_bytes);
  }

  #publish(changes: AppliedChanges): void {
    // The hub needs the changes even without watchers, because its next watcher begins after this revision.
    post(this.system, 'watchHub', { type: 'applied', changes });
    for (const subscriber of this.#subscribers) post(this.system, subscriber, { type: 'applied', changes });
  }
}

export const applyActor = fromClass(Apply);

/**
 * A backlog is split into groups, because the bound on unflushed bytes is checked only between groups. The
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

/** Whether so much is unflushed that a group of this many entries must wait for a flush. */
function isFlushBehind(kv: NodePorts['kv'], entries: number): boolean {
  // A backlog waits for each flush. Otherwise it would hold the event loop, and heartbeats would go unanswered.
  const isBacklog = entries >= limits.entries_per_apply_max;
  const unflushed_max = isBacklog ? limits.unflushed_bytes_before_flush : limits.unflushed_bytes_max;
  return kv.unflushed_bytes > unflushed_max || kv.applied.index - kv.flushed.index > limits.unflushed_entries_max;
}

/** Reports applied batches to the state actor, which schedules a flush, and lets the apply actor wait for it. */
class FlushTracker {
  /** Batches that were reported to the state actor, and are not flushed yet. */
  #unflushed = 0;
  /** `scheduled` lasts from a report until the state actor begins the flush. */
  #phase: 'unscheduled' | 'scheduled' = 'unscheduled';
  readonly #waiting: (() => void)[] = [];

  constructor(private readonly system: System) {}

  /** Whether the apply actor waits for a flush before it goes on. */
  get isAwaited(): boolean {
    return this.#waiting.length > 0;
  }

  /** A flush writes all that is applied by its start, so a scheduled one needs another report only to start sooner. */
  applied(unflushed_bytes: number): void {
    const isUrgent = unflushed_bytes >= limits.unflushed_bytes_before_flush;
    if (this.#phase === 'scheduled' && !isUrgent) return;
    this.#phase = 'scheduled';
    this.#addUnflushed(1);
    post(this.system, 'state', { type: 'applied', unflushed_bytes });
  }

  flushStarted(): void {
    this.#phase = 'unscheduled';
  }

  flushed(batches: number): void {
    this.#addUnflushed(-batches);
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  nextFlush(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  async allFlushed(): Promise<void> {
    while (this.#unflushed > 0) await this.nextFlush();
  }

  #addUnflushed(batches: number): void {
    this.#unflushed += batches;
    postIfOpen(this.system, 'beat', { type: 'unflushed', batches: this.#unflushed });
  }
}
