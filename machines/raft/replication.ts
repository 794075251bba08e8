/** The leader's side of log replication: appends proposals, sends entries and counts acknowledgements (Raft §5.3). */
import { invariant } from '../common/base/invariant.js';
import type { Effect, Entry, EventOf, Index, Envelope, MemberId, Proposal } from '../common/raft-types.js';
import { index } from '../common/raft-types.js';
import type { Handler, Outcome, RaftContext } from './context.js';
import { entryBytes, nothing } from './context.js';
import { followedBy, updated } from './update.js';
import { persist } from './commit.js';
import { applyChange, configurationsAfter, activeConfiguration } from './membership.js';
import type { Progress } from './progress.js';
import { accepted, firstProgress, hasCapacity, markActive, overdue, probe, sent, snapshotting } from './progress.js';
import { appended, lastAgreement, lastIndex, sliceForAppend, termAt } from './unstable-log.js';

/* ---- proposals --------------------------------------------------------------------------------------------------- */

export const batchBytes = (batch: readonly Proposal[]): number =>
  batch.reduce((sum, proposal) => sum + proposal.data.length + 32, 0);

/** Appends a batch. The leader writes it to its own log while it sends it to the others (thesis §10.2.1). */
export const appendBatch: Handler<EventOf<'proposed'>> = (c, event) => {
  const first = index(lastIndex(c) + 1);
  const { term } = c.hardState;
  const entries = event.batch.map(({ data }, i): Entry => ({ index: index(first + i), term, kind: 'command', data }));
  if (entries.length === 0) return nothing;
  const ids = event.batch.map(({ id }) => id);
  const confirmed: Effect = { type: 'confirmAppended', term, first, ids };
  return appendOwn(c, entries, batchBytes(event.batch), [confirmed]);
};

/** Appends a membership change, which takes effect at once. */
export const appendChange: Handler<EventOf<'change.proposed'>> = (c, event) => {
  const changed = applyChange(activeConfiguration(c), event.change);
  invariant(changed !== undefined, 'a change that means nothing is refused before', event.change);
  const configuration = event.history === undefined ? changed : { ...changed, history: event.history };
  const at = index(lastIndex(c) + 1);
  const { term } = c.hardState;
  const entry: Entry = { index: at, term, kind: 'configuration', configuration };
  return appendOwn(c, [entry], entryBytes(entry), [{ type: 'confirmAppended', term, first: at, ids: [event.id] }]);
};

/** Appends entries of the current term. A leader never truncates its log (Raft §5.3, Leader Append-Only). */
export function appendOwn(
  c: RaftContext,
  entries: readonly Entry[],
  bytes: number,
  before: readonly Effect[],
): Outcome {
  const last = entries[entries.length - 1];
  invariant(last !== undefined && entries[0]?.index === lastIndex(c) + 1, 'a leader only appends to its log', {
    first: entries[0]?.index,
    last: lastIndex(c),
  });
  const configurations = configurationsAfter(c.configurations, entries);
  const next: Partial<RaftContext> = {
    tail: appended(c, entries),
    uncommitted: [...c.uncommitted, { last: last.index, bytes }],
    uncommitted_bytes: c.uncommitted_bytes + bytes,
    ...(configurations === c.configurations
      ? {}
      : { configurations, progress: progressOfMembers(updated(c, { configurations })) }),
  };
  const outcome = followedBy(c, { next, out: before }, sendAppends);
  return { next: outcome.next, out: [...outcome.out, persist(updated(c, next), entries, [])] };
}

/** The progress of every other member of the active configuration. Existing records are kept. */
export function progressOfMembers(c: RaftContext): ReadonlyMap<MemberId, Progress> {
  const { voters, learners } = activeConfiguration(c);
  const changed = new Map<MemberId, Progress>();
  for (const { id } of [...voters, ...learners]) {
    if (id === c.self) continue;
    changed.set(id, c.progress.get(id) ?? firstProgress(index(lastIndex(c) + 1), c.ticks));
  }
  return changed;
}

export const refuseAs =
  (reason: 'notLeader' | 'staleTerm' | 'handingOver' | 'tooManyUncommitted' | 'changeInProgress') =>
  (_c: RaftContext, event: EventOf<'proposed'> | EventOf<'change.proposed'>): Outcome => {
    const ids = event.type === 'proposed' ? event.batch.map(({ id }) => id) : [event.id];
    return ids.length === 0 ? nothing : { next: {}, out: [{ type: 'refuseProposals', ids, reason }] };
  };

/* ---- appends ----------------------------------------------------------------------------------------------------- */

/** Sends each member the entries that its window allows, or just the commit index if it has them all. */
export function sendAppends(c: RaftContext): Outcome {
  const envelopes: Envelope[] = [];
  const out: Effect[] = [];
  let changed: Map<MemberId, Progress> | undefined;
  const slices = new Map<Index, readonly Entry[]>();
  for (const [id, progress] of c.progress) {
    const after = fillWindow(c, id, progress, envelopes, out, slices);
    if (after === progress) continue;
    changed ??= new Map(c.progress);
    changed.set(id, after);
  }
  if (changed === undefined) return nothing;
  if (envelopes.length > 0) out.push({ type: 'send', letters: envelopes });
  return { next: { progress: changed }, out };
}

/** Fills one member's window. `slices` is shared, so entries that go to several members are encoded once. */
function fillWindow(
  c: RaftContext,
  id: MemberId,
  before: Progress,
  envelopes: Envelope[],
  out: Effect[],
  slices: Map<Index, readonly Entry[]>,
): Progress {
  let progress = before;
  while (hasCapacity(progress)) {
    const previous = index(progress.next - 1);
    const previousTerm = termAt(c, previous);
    if (previousTerm === undefined) {
      // Without a state there is nothing to make a snapshot of.
      if (c.behind) return progress;
      out.push({ type: 'prepareSnapshot', to: id });
      return snapshotting(progress, c.ticks);
    }
    const entries = slices.get(progress.next) ?? sliceForAppend(c, progress.next);
    slices.set(progress.next, entries);
    if (entries.length === 0 && progress.phase === 'streaming' && !needsCommitIndex(c, progress)) return progress;
    envelopes.push({
      to: id,
      message: {
        type: 'append.sent',
        from: c.self,
        term: c.hardState.term,
        previous: { index: previous, term: previousTerm },
        entries,
        commit: c.hardState.commit,
      },
    });
    let bytes = 0;
    for (const entry of entries) bytes += entryBytes(entry);
    progress = sent(progress, index(previous + entries.length), bytes, c.hardState.commit, c.ticks);
  }
  return progress;
}

/** A member that is caught up and has nothing in flight learns of a commit at once, not at the next heartbeat. */
const needsCommitIndex = (c: RaftContext, progress: Progress): boolean =>
  progress.flights.length === 0 && progress.told < Math.min(c.hardState.commit, progress.match);

/* ---- responses --------------------------------------------------------------------------------------------------- */

export function withProgress(c: RaftContext, id: MemberId, progress: Progress): Partial<RaftContext> {
  return { progress: new Map(c.progress).set(id, progress) };
}

/** Records that the member's log is durable up to `upTo`. */
export const countAck: Handler<EventOf<'append.accepted'>> = (c, event) => {
  const progress = c.progress.get(event.from);
  if (progress === undefined) return nothing;
  invariant(event.upTo <= lastIndex(c), 'nobody acknowledges what its leader does not hold', {
    event,
    last: lastIndex(c),
  });
  const active = markActive(progress, c.ticks);
  if (progress.phase !== 'snapshotting')
    return { next: withProgress(c, event.from, accepted(active, event.upTo, c.ticks)), out: [] };
  if (event.upTo < c.log.start.index) return { next: withProgress(c, event.from, active), out: [] };
  return {
    next: withProgress(c, event.from, { ...accepted(active, event.upTo, c.ticks), installed: true }),
    out: [{ type: 'dropSnapshot', to: event.from }],
  };
};

/** The consistency check failed: moves the next index back to where the logs may match (conflict hints, Raft §5.3). */
export const stepBack: Handler<EventOf<'append.refused'>> = (c, event) => {
  const progress = c.progress.get(event.from);
  if (progress === undefined) return nothing;
  const active = markActive(progress, c.ticks);
  if (progress.phase === 'snapshotting') return { next: withProgress(c, event.from, active), out: [] };
  if (event.needsSnapshot) {
    return {
      next: withProgress(c, event.from, snapshotting(active, c.ticks)),
      out: c.behind ? [] : [{ type: 'prepareSnapshot', to: event.from }],
    };
  }
  const late = progress.phase === 'probing' ? event.previous !== progress.next - 1 : event.previous <= progress.match;
  if (late) return { next: withProgress(c, event.from, active), out: [] };
  const { hint } = event;
  const beyondLog = hint.index < c.log.start.index; // Only a snapshot reaches that far back.
  const agreed = beyondLog ? hint.index : lastAgreement(c, hint.index, hint.term).index;
  const next = index(Math.min(agreed + 1, event.previous));
  return followedBy(c, { next: withProgress(c, event.from, probe(active, next, c.ticks)), out: [] }, sendAppends);
};

/** Marks the member as active, and resends an append or snapshot offer that is overdue. */
export const receiveHeartbeatResponse: Handler<EventOf<'heartbeat.answered'>> = (c, event) => {
  const progress = c.progress.get(event.from);
  if (progress === undefined) return nothing;
  // [safety] Members of earlier versions answer a late heartbeat in the new term with its old round.
  const isOwn = event.round <= c.round;
  const round = isOwn && event.round > progress.round ? event.round : progress.round;
  const active = { ...progress, heard_tick: c.ticks, round };
  const late = overdue(progress, c.ticks, c.settings.heartbeat_ticks);
  if (late && (progress.phase === 'probing' || progress.flights.length > 0)) {
    const again = probe(active, index(progress.phase === 'probing' ? progress.next : progress.match + 1), c.ticks);
    return followedBy(c, { next: withProgress(c, event.from, again), out: [] }, sendAppends);
  }
  if (late && progress.phase === 'snapshotting' && progress.offer !== null) {
    const message = {
      type: 'snapshot.offered',
      from: c.self,
      term: c.hardState.term,
      snapshot: progress.offer,
    } as const;
    return {
      next: withProgress(c, event.from, { ...active, moved_tick: c.ticks }),
      out: [{ type: 'send', letters: [{ to: event.from, message }] }],
    };
  }
  return { next: withProgress(c, event.from, active), out: [] };
};
