/** Snapshots (Raft §7): offering one to a member that the log cannot serve, and installing one. */
import { invariant } from '../common/base/invariant.js';
import type { Effect, EventOf, Envelope } from '../common/raft-types.js';
import { index, term } from '../common/raft-types.js';
import type { Handler, Outcome, RaftContext } from './context.js';
import { nothing } from './context.js';
import { followedBy, updated } from './update.js';
import { send } from './election.js';
import { noteLeaderContact } from './append-entries.js';
import { emitApplyAtStart, persist } from './commit.js';
import { probe } from './progress.js';
import { withProgress } from './replication.js';

/* ---- at the leader ----------------------------------------------------------------------------------------------- */

/** A stream is ready: offers it to the member it was made for, if that still needs one. */
export const offerSnapshot: Handler<EventOf<'snapshot.prepared'>> = (c, event) => {
  const progress = c.progress.get(event.to);
  if (progress?.phase !== 'snapshotting') return dropPrepared(c, event);
  const message = { type: 'snapshot.offered', from: c.self, term: c.hardState.term, snapshot: event.snapshot } as const;
  return {
    next: withProgress(c, event.to, { ...progress, offer: event.snapshot, moved_tick: c.ticks }),
    out: [{ type: 'send', letters: [{ to: event.to, message }] }],
  };
};

export const dropPrepared: Handler<EventOf<'snapshot.prepared'>> = (_c, event) => ({
  next: {},
  out: [{ type: 'dropSnapshot', to: event.to }],
});

/** The stream ended without being installed: the member is probed again when it next answers. */
export const endOffer: Handler<EventOf<'snapshot.dropped'>> = (c, event) => {
  const progress = c.progress.get(event.to);
  if (progress?.phase !== 'snapshotting') return nothing;
  return { next: withProgress(c, event.to, { ...probe(progress, progress.next, c.ticks), asked: true }), out: [] };
};

export const receiveOfferRefusal: Handler<EventOf<'snapshot.refused'>> = (c, event) => {
  const progress = c.progress.get(event.from);
  if (progress?.phase !== 'snapshotting' || progress.offer?.index !== event.index) return nothing;
  const known = { ...probe(progress, progress.next, c.ticks), asked: true, heard_tick: c.ticks };
  return { next: withProgress(c, event.from, known), out: [{ type: 'dropSnapshot', to: event.from }] };
};

/* ---- at the follower --------------------------------------------------------------------------------------------- */

/** Whether the snapshot is ahead of this member. Any other is discarded: a late snapshot must not rewind the state. */
export const offerIsAhead = (c: RaftContext, event: EventOf<'snapshot.offered'>): boolean =>
  event.snapshot.index > c.hardState.commit || (c.behind && event.snapshot.index >= c.log.start.index);

export const takeOffer: Handler<EventOf<'snapshot.offered'>> = (c, event) => ({
  next: { ...noteLeaderContact(c, event.from), installing: event.snapshot.id },
  out: [{ type: 'installSnapshot', from: event.from, snapshot: event.snapshot }],
});

/** This member already has everything in the snapshot, so it acknowledges its committed entries instead. */
export const acknowledgeOffer: Handler<EventOf<'snapshot.offered'>> = (c, event) => ({
  next: noteLeaderContact(c, event.from),
  out: acknowledgeCommitted(updated(c, { leader: event.from })),
});

/** The state is lost and the snapshot ends before the log begins, leaving a gap. [safety] Nothing is acknowledged. */
export const refuseOffer: Handler<EventOf<'snapshot.offered'>> = (c, event) => {
  const reason = `the log here begins after index ${c.log.start.index}`;
  const own = { from: c.self, term: c.hardState.term };
  const refusal = send({
    to: event.from,
    message: { type: 'snapshot.refused', ...own, index: event.snapshot.index, reason },
  });
  return { next: noteLeaderContact(c, event.from), out: refusal.out };
};

/** Acknowledges the entries that are committed and durable here: they match every leader's log. */
function acknowledgeCommitted(c: RaftContext): readonly Effect[] {
  if (c.leader === null) return [];
  const upTo = index(Math.min(c.hardState.commit, c.durable));
  const message = { type: 'append.accepted', from: c.self, term: c.hardState.term, upTo } as const;
  return [{ type: 'send', letters: [{ to: c.leader, message }] }];
}

/** Continues from an installed snapshot. The state has already been replaced and the log cut at its mark. */
export const adoptSnapshot: Handler<EventOf<'snapshot.installed'>> = (c, event) => {
  const { mark } = event;
  const { log } = c;
  const done = { installing: null };
  if (mark.index <= c.hardState.commit && !c.behind) return { next: done, out: acknowledgeCommitted(c) };
  invariant(log.start.index === mark.index && log.termAt(mark.index) === mark.term, 'the log begins at the snapshot', {
    mark,
    start: log.start,
  });
  const later = c.configurations.filter((entry) => entry.index > mark.index && entry.index <= log.last);
  const commit = index(Math.max(c.hardState.commit, mark.index));
  const next: Partial<RaftContext> = {
    ...done,
    behind: false,
    hardState: { ...c.hardState, term: term(Math.max(c.hardState.term, mark.term)), commit },
    tail: { first: index(log.last + 1), entries: [] },
    durable: log.last,
    handed: mark.index,
    applied: mark.index,
    trimmed: mark.index,
    configurations: [{ index: mark.index, configuration: mark.configuration }, ...later],
  };
  const after = updated(c, next);
  const kept: Outcome = { next, out: [persist(after, [], acknowledgement(after))] };
  return followedBy(c, kept, emitApplyAtStart);
};

/** The acknowledgement to send once the snapshot's commit index is on disk. */
function acknowledgement(c: RaftContext): readonly Envelope[] {
  return acknowledgeCommitted(c).flatMap((effect) => (effect.type === 'send' ? effect.letters : []));
}

/** The snapshot could not be fetched or was damaged. The leader will probe again, and offer another if needed. */
export const reportFailure: Handler<EventOf<'snapshot.failed'>> = (c, event): Outcome => {
  const next = { installing: null };
  if (c.leader === null) return { next, out: [] };
  const { index: at, reason } = event;
  const message = { type: 'snapshot.refused', from: c.self, term: c.hardState.term, index: at, reason } as const;
  const refusal = send({ to: c.leader, message });
  return { next, out: refusal.out };
};

export const nothingInstalling = (c: RaftContext): boolean => c.installing === null;
export const isBehind = (c: RaftContext): boolean => c.behind;
