/** An entry's path from the log to the state machine: persist, commit, apply, and at last trim. */
import { invariant } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { Effect, Entry, EventOf, Index, Envelope, MemberId } from '../../common/raft-types.js';
import { index } from '../../common/raft-types.js';
import type { Handler, Step, RaftContext } from './context.js';
import { nothing } from './context.js';
import { updated } from './update.js';
import { configurationAt, isLearner } from './membership.js';
import type { Progress } from './progress.js';
import { quorumMatch } from './quorum.js';
import { lastPosition, stableTo, termAt } from './unstable-log.js';

/**
 * The effect that writes the hard state and `entries`, and sends `messages` once they are durable.
 * [safety] Every write, even of the hard state alone, reports the log's end in the current term. So no progress is lost
 * when a newer term invalidates an earlier report.
 */
export const persist = (c: RaftContext, entries: readonly Entry[], messages: readonly Envelope[]): Effect => ({
  type: 'persist',
  hardState: c.hardState,
  entries,
  messages: [
    ...messages,
    { to: 'self', message: { type: 'log.persisted', term: c.hardState.currentTerm, lastLog: lastPosition(c) } },
  ],
});

/**
 * [safety] A completed write counts only in the term in which it began, and only if the log still has the entry it
 * names. Entries that were truncated and appended again meanwhile (the ABA race) are not durable yet.
 */
export const isWriteCurrent = (c: RaftContext, event: EventOf<'log.persisted'>): boolean =>
  event.term === c.hardState.currentTerm && termAt(c, event.lastLog.index) === event.lastLog.term;

/** Advances the persisted index to the end of a completed write, and drops those entries from the unstable log. */
export const advancePersistedIndex: Handler<EventOf<'log.persisted'>> = (c, event) => {
  if (event.lastLog.index <= c.persistedIndex) return nothing;
  const next = { persistedIndex: event.lastLog.index, unstable: stableTo(c.unstable, event.lastLog.index) };
  return emitApply(c, next);
};

/**
 * Commits the entries that a quorum has stored.
 * [safety] Only an entry of the current term is committed by counting replicas (Raft §5.4.2, figure 8).
 */
export const advanceCommitIndex = (c: RaftContext): Step => {
  const held = quorumMatch(c);
  if (held <= c.hardState.commitIndex || termAt(c, held) !== c.hardState.currentTerm) return nothing;
  return commitTo(c, held);
};

/** Advances the commit index and emits the entries that can now be applied. */
export function commitTo(c: RaftContext, commitIndex: Index): Step {
  invariant(commitIndex >= c.hardState.commitIndex, 'commit never goes back', {
    commitIndex,
    before: c.hardState.commitIndex,
  });
  invariant(commitIndex <= lastPosition(c).index, 'what is committed is in the log', {
    commitIndex,
    last: lastPosition(c).index,
  });
  if (commitIndex === c.hardState.commitIndex) return nothing;
  return emitApply(c, { hardState: { ...c.hardState, commitIndex }, ...stillUncommitted(c, commitIndex) });
}

function stillUncommitted(c: RaftContext, commitIndex: Index): Partial<RaftContext> {
  if (c.uncommitted.length === 0) return {};
  const uncommitted = c.uncommitted.filter((part) => part.last > commitIndex);
  return { uncommitted, uncommitted_bytes: uncommitted.reduce((sum, part) => sum + part.bytes, 0) };
}

/**
 * Sends committed entries to the state machine, in order, each once.
 * [safety] Stops at this member's persisted index: the state must not run ahead of the log.
 */
function emitApply(c: RaftContext, next: Partial<RaftContext>): Step {
  const after = updated(c, next);
  // [safety] Nothing is applied to a lost state: it lacks the earlier entries.
  if (after.needsSnapshot) return { next, out: [] };
  const limit = Math.min(after.hardState.commitIndex, after.persistedIndex);
  // The log was cut at a snapshot that covers these entries, and `snapshot.installed` has not arrived yet.
  if (after.incomingSnapshot !== null && after.lastApplied < after.log.start.index) return { next, out: [] };
  const out: Effect[] = [];
  let lastApplied = after.lastApplied;
  while (lastApplied < limit) {
    const entries = after.log.slice(index(lastApplied + 1), index(limit), limits.bytes_per_append_max);
    const first = entries[0]?.index;
    const last = entries[entries.length - 1];
    const isNext = last !== undefined && first === lastApplied + 1;
    invariant(isNext, 'entries are applied in order, without a hole', { lastApplied, limit, first });
    out.push({ type: 'apply', entries });
    lastApplied = last.index;
  }
  return { next: lastApplied === after.lastApplied ? next : { ...next, lastApplied }, out };
}

/** Emits the entries that were already committed when the member started or installed a snapshot. */
export const applyCommitted = (c: RaftContext): Step => emitApply(c, {});

/**
 * Records that the state is flushed up to `event.index`, and trims the log if it has grown too long.
 * [safety] The log is trimmed only below that index. Entries that an active follower needs are kept, up to a limit.
 */
export const advanceFlushedIndex: Handler<EventOf<'state.flushed'>> = (c, event) => {
  if (event.index <= c.flushedIndex) return nothing;
  invariant(event.index <= c.hardState.commitIndex, 'only what is committed is applied', {
    event,
    commit: c.hardState.commitIndex,
  });
  const next = { flushedIndex: event.index };
  const held = event.index - Math.max(c.log.start.index, c.trimmedIndex);
  const kept = entriesToKeep(c, held);
  if (kept === null) return { next, out: [] };
  const at = index(Math.min(event.index - kept, stillNeeded(c, held)));
  const term = termAt(c, at);
  const configuration = configurationAt(c.configurations, at);
  if (at <= c.trimmedIndex || term === undefined || configuration === undefined) return { next, out: [] };
  const configurations = c.configurations.filter((entry) => entry.index >= configuration.index);
  return {
    next: { ...next, trimmedIndex: at, configurations },
    out: [{ type: 'trimLog', lastIncluded: { index: at, term, configuration: configuration.configuration } }],
  };
};

/** How many applied entries a trim keeps (fewer if they are large), or null if no trim is due. */
function entriesToKeep(c: RaftContext, held: number): number | null {
  const { log_entries_before_trim, log_entries_kept } = c.settings;
  const trimming = c.log.start.index < c.trimmedIndex;
  if (!trimming && c.log.bytes > limits.log_bytes_before_trim) {
    return Math.min(log_entries_kept, Math.floor((held * limits.log_bytes_before_trim) / (2 * c.log.bytes)));
  }
  return held > log_entries_before_trim ? log_entries_kept : null;
}

/** The log may grow to this multiple of its limit for a lagging follower. Beyond that, the follower gets a snapshot. */
const lagging_log_factor = 8;

function stillNeeded(c: RaftContext, held: number): number {
  let needed = Number.MAX_SAFE_INTEGER;
  if (c.log.bytes > lagging_log_factor * limits.log_bytes_before_trim) return needed;
  const mayWait = held <= lagging_log_factor * c.settings.log_entries_before_trim;
  for (const [id, progress] of c.progress) {
    if (progress.state === 'snapshot') needed = Math.min(needed, progress.pendingSnapshot?.index ?? c.trimmedIndex);
    else if (isAwaited(c, id, progress, mayWait)) needed = Math.min(needed, progress.matchIndex);
  }
  return needed;
}

/**
 * After a snapshot, a member needs every entry that came meanwhile, or it would fetch one snapshot after another. Only
 * the log's bytes limit that. A learner may also answer late while it applies them.
 */
function isAwaited(c: RaftContext, id: MemberId, progress: Progress, mayWait: boolean): boolean {
  const inactive_timeouts = (c.ticks - progress.active_tick) / c.settings.election_ticks;
  if (progress.matchIndex > 0 && isLearner(c, id)) return inactive_timeouts < lagging_log_factor;
  return inactive_timeouts < 1 && (mayWait || progress.snapshotInstalled === true);
}

/** Whether `bytes` more would exceed the limit on uncommitted entries. A single batch is always admitted. */
export const exceedsUncommittedLimit = (c: RaftContext, bytes: number): boolean =>
  c.uncommitted_bytes > 0 && c.uncommitted_bytes + bytes > limits.uncommitted_bytes_max;
