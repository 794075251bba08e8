/** The leader's side of log replication: appends proposals, sends entries and counts acknowledgements (Raft §5.3). */
import { invariant } from '../../common/base/invariant.js';
import type {
  AppendEntries,
  Effect,
  Entry,
  EventOf,
  Index,
  Envelope,
  LogPosition,
  MemberId,
  PeerMessage,
  Proposal,
  SnapshotOffer,
} from '../../common/raft-types.js';
import { index } from '../../common/raft-types.js';
import type { Handler, Step, RaftContext } from './context.js';
import { entryBytes, followedBy, nothing, updated } from './context.js';
import { persist } from './commit.js';
import { noteTransit } from './extensions/stall-check.js';
import { applyChange, configurationsAfter, activeConfiguration } from './membership.js';
import type { Progress } from './progress.js';
import {
  acknowledged,
  initialProgress,
  hasCapacity,
  isInTransit,
  markActive,
  overdue,
  becomeProbe,
  sent,
  becomeSnapshot,
} from './progress.js';
import { appended, findConflictByTerm, lastIndex, sliceForAppend, termAt } from './unstable-log.js';

/* ---- proposals --------------------------------------------------------------------------------------------------- */

export const batchBytes = (batch: readonly Proposal[]): number =>
  batch.reduce((sum, proposal) => sum + proposal.data.length + 32, 0);

/** Appends a batch. The leader writes it to its own log while it sends it to the others (thesis §10.2.1). */
export const appendProposals: Handler<EventOf<'propose'>> = (c, event) => {
  const first = index(lastIndex(c) + 1);
  const { currentTerm: term } = c.hardState;
  const entries = event.batch.map(({ data }, i): Entry => ({ index: index(first + i), term, kind: 'command', data }));
  if (entries.length === 0) return nothing;
  const ids = event.batch.map(({ id }) => id);
  const confirmed: Effect = { type: 'confirmAppended', term, first, ids };
  return appendAsLeader(c, entries, batchBytes(event.batch), [confirmed]);
};

/** Appends a membership change, which takes effect at once. */
export const appendConfChange: Handler<EventOf<'proposeConfChange'>> = (c, event) => {
  const changed = applyChange(activeConfiguration(c), event.change);
  invariant(changed !== undefined, 'an invalid membership change is never appended', event.change);
  const configuration = event.history === undefined ? changed : { ...changed, history: event.history };
  const at = index(lastIndex(c) + 1);
  const { currentTerm: term } = c.hardState;
  const entry: Entry = { index: at, term, kind: 'configuration', configuration };
  return appendAsLeader(c, [entry], entryBytes(entry), [{ type: 'confirmAppended', term, first: at, ids: [event.id] }]);
};

/** Appends entries of the current term. A leader never truncates its log (Raft §5.3, Leader Append-Only). */
export function appendAsLeader(
  c: RaftContext,
  entries: readonly Entry[],
  bytes: number,
  before: readonly Effect[],
): Step {
  const first = entries[0]?.index;
  const last = lastIndex(c);
  invariant(first === last + 1, 'a leader only appends to its log', { first, last });
  const configurations = configurationsAfter(c.configurations, entries);
  const next: Partial<RaftContext> = {
    unstable: appended(c, entries),
    uncommitted: [...c.uncommitted, { last: index(last + entries.length), bytes }],
    uncommitted_bytes: c.uncommitted_bytes + bytes,
    ...(configurations === c.configurations
      ? {}
      : { configurations, progress: progressOfMembers(updated(c, { configurations })) }),
  };
  const after = updated(c, next);
  const sending = sendAppendEntries(after);
  return { next: { ...next, ...sending.next }, out: [...before, ...sending.out, persist(after, entries, [])] };
}

/** The progress of every other member of the active configuration. Existing records are kept. */
export function progressOfMembers(c: RaftContext): ReadonlyMap<MemberId, Progress> {
  const { voters, learners } = activeConfiguration(c);
  const changed = new Map<MemberId, Progress>();
  for (const { id } of [...voters, ...learners]) {
    if (id === c.self) continue;
    changed.set(id, c.progress.get(id) ?? initialProgress(index(lastIndex(c) + 1), c.ticks));
  }
  return changed;
}

export const rejectAs =
  (reason: 'notLeader' | 'staleTerm' | 'transferringLeadership' | 'tooManyUncommitted' | 'changeInProgress') =>
  (_c: RaftContext, event: EventOf<'propose'> | EventOf<'proposeConfChange'>): Step => {
    const ids = event.type === 'propose' ? event.batch.map(({ id }) => id) : [event.id];
    return ids.length === 0 ? nothing : { next: {}, out: [{ type: 'rejectProposals', ids, reason }] };
  };

/* ---- appends ----------------------------------------------------------------------------------------------------- */

/** Sends each member the entries that its window allows, or just the commit index if it has them all. */
export function sendAppendEntries(c: RaftContext): Step {
  const messages: Envelope[] = [];
  const out: Effect[] = [];
  let changed: Map<MemberId, Progress> | undefined;
  const appends = new Map<Index, AppendEntries>();
  for (const [id, progress] of c.progress) {
    const after = fillWindow(c, id, progress, messages, out, appends);
    if (after === progress) continue;
    changed ??= new Map(c.progress);
    changed.set(id, after);
  }
  if (changed === undefined) return nothing;
  if (messages.length > 0) out.push({ type: 'send', messages });
  return { next: { progress: changed }, out };
}

/** Fills one member's window. Members with the same next index share one of the `appends`, which is encoded once. */
function fillWindow(
  c: RaftContext,
  id: MemberId,
  before: Progress,
  messages: Envelope[],
  out: Effect[],
  appends: Map<Index, AppendEntries>,
): Progress {
  let progress = before;
  while (hasCapacity(progress) && needsAppend(c, progress)) {
    const message = appends.get(progress.nextIndex) ?? appendFrom(c, progress.nextIndex);
    if (message === undefined) {
      // A leader that has lost its state cannot make a snapshot.
      if (c.needsSnapshot) return progress;
      out.push({ type: 'prepareSnapshot', to: id });
      return becomeSnapshot(progress, c.ticks);
    }
    appends.set(progress.nextIndex, message);
    messages.push({ to: id, message });
    const { prevLog, entries, leaderCommit } = message;
    progress = sent(progress, index(prevLog.index + entries.length), totalBytes(entries), leaderCommit, c.ticks);
  }
  return progress;
}

/**
 * A member that was sent all entries gets an empty append with the new commit index. A node holds that back briefly, in
 * case an append with entries follows (actors/peers/commit-notices.ts).
 */
function needsAppend(c: RaftContext, progress: Progress): boolean {
  if (progress.state === 'probe' || progress.nextIndex <= lastIndex(c)) return true;
  if (progress.inflights.length > 0 && !c.settings.pipelines) return false;
  return progress.sentCommit < c.hardState.commitIndex;
}

/** The append whose entries begin at `from`; undefined if the entry before them was trimmed. */
function appendFrom(c: RaftContext, from: Index): AppendEntries | undefined {
  const previous = index(from - 1);
  const term = termAt(c, previous);
  if (term === undefined) return undefined;
  const entries = sliceForAppend(c, from);
  invariant(entries.length > 0 || from > lastIndex(c), 'the log has each entry up to its last', from);
  return appendAfter(c, { index: previous, term }, entries);
}

const appendAfter = (c: RaftContext, prevLog: LogPosition, entries: readonly Entry[]): AppendEntries => ({
  type: 'appendEntries',
  from: c.self,
  term: c.hardState.currentTerm,
  prevLog,
  entries,
  leaderCommit: c.hardState.commitIndex,
});

const totalBytes = (entries: readonly Entry[]): number => entries.reduce((sum, entry) => sum + entryBytes(entry), 0);

/* ---- responses --------------------------------------------------------------------------------------------------- */

export function withProgress(c: RaftContext, id: MemberId, progress: Progress): Partial<RaftContext> {
  return { progress: new Map(c.progress).set(id, progress) };
}

/** Records that the member's log is durable up to `matchIndex`. */
export const advanceMatchIndex: Handler<EventOf<'appendEntriesResponse'>> = (c, event) => {
  const progress = c.progress.get(event.from);
  if (progress === undefined) return nothing;
  const last = lastIndex(c);
  invariant(event.matchIndex <= last, 'nobody acknowledges what its leader does not hold', { event, last });
  const active = markActive(progress, c.ticks);
  if (progress.state !== 'snapshot')
    return { next: withProgress(c, event.from, acknowledged(active, event.matchIndex, c.ticks)), out: [] };
  if (event.matchIndex < c.log.start.index) return { next: withProgress(c, event.from, active), out: [] };
  return {
    next: withProgress(c, event.from, { ...acknowledged(active, event.matchIndex, c.ticks), snapshotInstalled: true }),
    out: [{ type: 'dropSnapshot', to: event.from }],
  };
};

/** The consistency check failed: moves the next index back to where the logs may match (conflict hints, Raft §5.3). */
export const decrementNextIndex: Handler<EventOf<'appendEntriesRejection'>> = (c, event) => {
  const progress = c.progress.get(event.from);
  if (progress === undefined) return nothing;
  const active = markActive(progress, c.ticks);
  if (progress.state === 'snapshot') return { next: withProgress(c, event.from, active), out: [] };
  if (event.needsSnapshot) {
    return {
      next: withProgress(c, event.from, becomeSnapshot(active, c.ticks)),
      out: c.needsSnapshot ? [] : [{ type: 'prepareSnapshot', to: event.from }],
    };
  }
  const late =
    progress.state === 'probe'
      ? event.prevLogIndex !== progress.nextIndex - 1
      : event.prevLogIndex <= progress.matchIndex;
  if (late) return { next: withProgress(c, event.from, active), out: [] };
  const { hint } = event;
  const beyondLog = hint.index < c.log.start.index; // Only a snapshot reaches that far back.
  const agreed = beyondLog ? hint.index : findConflictByTerm(c, hint.index, hint.term).index;
  const next = index(Math.min(agreed + 1, event.prevLogIndex));
  return followedBy(
    c,
    { next: withProgress(c, event.from, becomeProbe(active, next, c.ticks)), out: [] },
    sendAppendEntries,
  );
};

/* ---- lost messages ----------------------------------------------------------------------------------------------- */

/** Marks the member as active, and resends an append or snapshot offer that is overdue. */
export const handleHeartbeatResponse: Handler<EventOf<'heartbeatResponse'>> = (c, event) => {
  const progress = c.progress.get(event.from);
  if (progress === undefined) return nothing;
  // [safety] A round that this leader has not begun yet must confirm no read.
  const isOwn = event.round <= c.round;
  const round = isOwn && event.round > progress.round ? event.round : progress.round;
  const active = { ...progress, active_tick: c.ticks, round };
  if (isInTransit(progress, event.inTransitAfter)) {
    const next = withProgress(c, event.from, { ...active, advanced_tick: c.ticks });
    return { next: { ...next, stallCheck: noteTransit(c, event.from, progress.matchIndex) }, out: [] };
  }
  if (overdue(progress, c.ticks, c.settings.heartbeat_ticks)) {
    if (progress.state === 'probe' || progress.inflights.length > 0) return resendAppends(c, event.from, active);
    if (progress.pendingSnapshot !== null) return resendOffer(c, event.from, active, progress.pendingSnapshot);
  }
  return { next: withProgress(c, event.from, active), out: [] };
};

/** Up to this size, sending the entries again costs less than a round trip to find out whether that is needed. */
const RESEND_BYTES_MAX = 32 * 1024;

/**
 * The entries may be lost, or the member's disk may be slow. An empty append behind them settles it: the member rejects
 * that if they are missing, and else acknowledges them all. A large probe is repeated without its entries.
 */
function resendAppends(c: RaftContext, to: MemberId, progress: Progress): Step {
  const lastSent = index(progress.nextIndex - 1);
  const term = termAt(c, lastSent);
  if (term !== undefined && unacknowledgedBytes(c, progress) > RESEND_BYTES_MAX)
    return sendAndWait(c, to, progress, appendAfter(c, { index: lastSent, term }, []));
  const from = progress.state === 'probe' ? progress.nextIndex : index(progress.matchIndex + 1);
  return followedBy(c, { next: withProgress(c, to, becomeProbe(progress, from, c.ticks)), out: [] }, sendAppendEntries);
}

const unacknowledgedBytes = (c: RaftContext, progress: Progress): number =>
  progress.state === 'probe' ? totalBytes(sliceForAppend(c, progress.nextIndex)) : progress.bytes_in_flight;

function resendOffer(c: RaftContext, to: MemberId, progress: Progress, snapshot: SnapshotOffer): Step {
  const message = { type: 'installSnapshot', from: c.self, term: c.hardState.currentTerm, snapshot } as const;
  return sendAndWait(c, to, progress, message);
}

const sendAndWait = (c: RaftContext, to: MemberId, progress: Progress, message: PeerMessage): Step => ({
  next: withProgress(c, to, { ...progress, advanced_tick: c.ticks }),
  out: [{ type: 'send', messages: [{ to, message }] }],
});
