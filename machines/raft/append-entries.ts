/** The follower's side of log replication: AppendEntries and heartbeats (Raft §5.3). */
import { invariant, LostDataError } from '../common/base/invariant.js';
import type { Effect, Entry, EventOf, Index, Mark, MemberId } from '../common/raft-types.js';
import { index } from '../common/raft-types.js';
import type { Handler, Outcome, RaftContext } from './context.js';
import { followedBy, updated } from './update.js';
import { commitTo, persist } from './commit.js';
import { configurationsAfter } from './membership.js';
import { appended, lastAgreement, lastIndex, lastMark, termAt } from './unstable-log.js';

/** Records a message from the leader of this term, which resets the election timer. */
export const noteLeaderContact = (c: RaftContext, from: MemberId): Partial<RaftContext> => ({
  leader: from,
  heard_tick: c.ticks,
  leader_tick: c.ticks,
});

/** The consistency check: the log has the entry before the append. A committed entry matches every later leader's. */
export const continuesLog = (c: RaftContext, event: EventOf<'append.sent'>): boolean =>
  event.previous.index <= c.hardState.commit || termAt(c, event.previous.index) === event.previous.term;

/** The entries of an append that this log does not hold yet: from the first one that is missing or of another term. */
export function newEntries(c: RaftContext, event: EventOf<'append.sent'>): readonly Entry[] {
  const { entries } = event;
  const last = lastIndex(c);
  const begin = entries[0]?.index;
  if (begin === undefined || begin > last) return entries;
  const skipped = Math.max(0, c.hardState.commit + 1 - begin);
  for (let i = skipped; i < entries.length; i++) {
    const entry = entries[i] as Entry;
    if (entry.index > last || termAt(c, entry.index) !== entry.term) return i === 0 ? entries : entries.slice(i);
  }
  return [];
}

/**
 * Appends the new entries.
 * [safety] A late append whose entries are all in the log truncates nothing.
 * [safety] The acknowledgement is sent after the write, unless the entries are durable already.
 */
export const acceptAppendBy =
  (choose: typeof newEntries): Handler<EventOf<'append.sent'>> =>
  (c, event) => {
    const entries = choose(c, event);
    const matched = index(Math.max(event.previous.index + event.entries.length, c.hardState.commit));
    const first = takeEntries(c, entries, noteLeaderContact(c, event.from));
    const after = updated(c, first);
    const ack = {
      to: event.from,
      message: { type: 'append.accepted', from: c.self, term: c.hardState.term, upTo: matched },
    } as const;
    const out: Effect[] =
      entries.length === 0 && matched <= c.durable
        ? [{ type: 'send', letters: [ack] }]
        : [persist(after, entries, [ack])];
    return followedBy(c, { next: first, out }, (then) => commitFrom(then, event.commit, matched));
  };
export const acceptAppend = acceptAppendBy(newEntries);

/** [safety] Follows the leader's commit index only as far as this append proved that the logs match. */
const commitFrom = (c: RaftContext, theirs: Index, matched: Index): Outcome =>
  commitTo(c, index(Math.max(c.hardState.commit, Math.min(theirs, matched))));

function takeEntries(c: RaftContext, entries: readonly Entry[], next: Partial<RaftContext>): Partial<RaftContext> {
  const from = entries[0]?.index;
  if (from === undefined) return next;
  invariant(from > c.hardState.commit && from > c.handed, 'an applied entry never changes', {
    from,
    commit: c.hardState.commit,
    handed: c.handed,
  });
  return {
    ...next,
    tail: appended(c, entries),
    durable: index(Math.min(c.durable, from - 1)),
    configurations: configurationsAfter(c.configurations, entries),
  };
}

/** The consistency check failed: the refusal carries a hint of where the logs may match. */
export const refuseAppend: Handler<EventOf<'append.sent'>> = (c, event) => ({
  next: noteLeaderContact(c, event.from),
  out: [refusal(c, event, hintFor(c, event.previous), false)],
});

/** This member has lost its state, so it refuses the append and requests a snapshot. */
export const requestSnapshot: Handler<EventOf<'append.sent'>> = (c, event) => ({
  next: noteLeaderContact(c, event.from),
  out: [refusal(c, event, lastMark(c), true)],
});

function hintFor(c: RaftContext, previous: Mark): Mark {
  if (previous.index > lastIndex(c)) return lastMark(c);
  return lastAgreement(c, index(previous.index - 1), previous.term);
}

const refusal = (
  c: RaftContext,
  event: Pick<EventOf<'append.sent'>, 'from' | 'previous'>,
  hint: Mark,
  needsSnapshot: boolean,
): Effect => ({
  type: 'send',
  letters: [
    {
      to: event.from,
      message: {
        type: 'append.refused',
        from: c.self,
        term: c.hardState.term,
        previous: event.previous.index,
        hint,
        needsSnapshot,
      },
    },
  ],
});

/** Answers a heartbeat and adopts its commit index, which the leader has capped at this member's match index. */
export const receiveHeartbeat: Handler<EventOf<'heartbeat.sent'>> = (c, event) => {
  const lost = 'what this member acknowledged is in its log (or its directory is an older copy, or its disk lost it)';
  if (event.commit > lastIndex(c)) throw new LostDataError(lost, { acknowledged: event.commit, last: lastIndex(c) });
  return followedBy(c, { next: noteLeaderContact(c, event.from), out: [answerTo(c, event)] }, (then) =>
    commitTo(then, index(Math.max(c.hardState.commit, event.commit))),
  );
};

/**
 * Answers a heartbeat but leaves the commit index alone, because the snapshot being installed will be compared with it.
 * A member that has lost its state requests a snapshot at every heartbeat: an idle cluster sends no append to refuse.
 */
export const receiveHeartbeatOnly: Handler<EventOf<'heartbeat.sent'>> = (c, event) => ({
  next: noteLeaderContact(c, event.from),
  out: c.behind && c.installing === null ? [answerTo(c, event), snapshotRequest(c, event.from)] : [answerTo(c, event)],
});

const snapshotRequest = (c: RaftContext, to: MemberId): Effect =>
  refusal(c, { from: to, previous: lastMark(c) }, lastMark(c), true);

const answerTo = (c: RaftContext, event: EventOf<'heartbeat.sent'>): Effect => ({
  type: 'send',
  letters: [
    {
      to: event.from,
      message: { type: 'heartbeat.answered', from: c.self, term: c.hardState.term, round: event.round },
    },
  ],
});

/** Accepts the sender as the leader of this term. */
export const followLeader: Handler<{ readonly from: MemberId }> = (c, event) => ({
  next: noteLeaderContact(c, event.from),
  out: [],
});
