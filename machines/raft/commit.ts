/** An entry's path from the log to the state machine: persist, commit and apply. */
import { invariant } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { Effect, Entry, EventOf, Index, Envelope } from '../../common/raft-types.js';
import { index } from '../../common/raft-types.js';
import type { Handler, Step, RaftContext } from './context.js';
import { nothing, updated } from './context.js';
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
  const before = c.hardState.commitIndex;
  const last = lastPosition(c).index;
  invariant(commitIndex >= before, 'commit never goes back', { commitIndex, before });
  invariant(commitIndex <= last, 'what is committed is in the log', { commitIndex, last });
  if (commitIndex === before) return nothing;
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

/** Whether `bytes` more would exceed the limit on uncommitted entries. A single batch is always admitted. */
export const exceedsUncommittedLimit = (c: RaftContext, bytes: number): boolean =>
  c.uncommitted_bytes > 0 && c.uncommitted_bytes + bytes > limits.uncommitted_bytes_max;
