/** Becoming leader, heartbeats, check quorum, stepping down and leadership transfer. */
import { limits } from '../common/limits.js';
import type { Effect, Entry, EventOf, Envelope, MemberId, Round } from '../common/raft-types.js';
import { index } from '../common/raft-types.js';
import type { Handler, Movement, Outcome, RaftContext } from './context.js';
import { because, entryBytes, nothing } from './context.js';
import { followedBy, updated } from './update.js';
import { isVoter, hasOtherVoters, activeConfiguration } from './membership.js';
import { isRecentlyActive, isQuorum, isQuorumActive } from './quorum.js';
import { acknowledgedCommit, sendRound, voidLeaderReads } from './read-index.js';
import { appendOwn, progressOfMembers } from './replication.js';
import { lastIndex } from './unstable-log.js';

/** Begins the term with an empty entry: committing it commits all earlier entries (Raft §8). */
export const becomeLeader = (c: RaftContext): Outcome => {
  const opened = index(lastIndex(c) + 1);
  const next: Partial<RaftContext> = {
    leader: c.self,
    heard_tick: c.ticks,
    opened,
    doorOpen: false,
    uncommitted: [],
    uncommitted_bytes: 0,
    round: 0 as Round,
    reading: null,
    readsWaiting: [],
    transfer: null,
    progress: new Map(),
    cause: because('quorumVoted'),
  };
  const after = updated(c, next);
  const progress = progressOfMembers(after);
  const entry: Entry = { index: opened, term: c.hardState.term, kind: 'empty' };
  const movement: Movement = { durable: c.durable, durable_tick: c.ticks, sum: -1, sum_tick: c.ticks };
  return followedBy(c, { next: { ...next, progress, movement }, out: [] }, (then) =>
    appendOwn(then, [entry], entryBytes(entry), []),
  );
};

/** The first entry of this term is committed: from now on read indexes are valid and the membership may change. */
export const ownEntryCommitted = (c: RaftContext): boolean => c.hardState.commit >= c.opened;

export const startServing = (c: RaftContext): Outcome => ({
  next: { doorOpen: true },
  out: [{ type: 'openDoor', term: c.hardState.term }],
});

/** Ends all leader work: stops serving clients, cancels pending reads and closes snapshot streams. */
export const stepDown = (c: RaftContext): Outcome => {
  const out: Effect[] = [];
  if (c.doorOpen) out.push({ type: 'closeDoor', term: c.hardState.term });
  out.push(...voidLeaderReads(c));
  for (const [to, progress] of c.progress)
    if (progress.phase === 'snapshotting') out.push({ type: 'dropSnapshot', to });
  const next: Partial<RaftContext> = {
    leader: null,
    heard_tick: c.ticks,
    leader_tick: c.ticks,
    doorOpen: false,
    reading: null,
    readsWaiting: [],
    transfer: null,
    successor: bestSuccessor(c) ?? null,
    progress: new Map(),
    uncommitted: [],
    uncommitted_bytes: 0,
    // If the cause is a newer term or removal, the next action overwrites this.
    cause: because(quorumLost(c) ? 'quorumLost' : 'cannotLead'),
  };
  return { next, out };
};

/* ---- ticks ------------------------------------------------------------------------------------------------------- */

export const heartbeatDue = (c: RaftContext): boolean =>
  (c.ticks + 1 - c.heard_tick) % c.settings.heartbeat_ticks === 0;

export const countLeaderTick = (c: RaftContext): Outcome => {
  const ticks = c.ticks + 1;
  return { next: { ticks, movement: trackMovement(updated(c, { ticks })) }, out: [] };
};

/** Each heartbeat starts a new round, so it also retries a read round whose messages were lost. */
export const sendHeartbeatsWith =
  (commitFor: typeof acknowledgedCommit) =>
  (c: RaftContext): Outcome =>
    followedBy(c, countLeaderTick(c), (then) => sendRound(then, commitFor));
export const sendHeartbeats = sendHeartbeatsWith(acknowledgedCommit);

/** Updates the ticks at which the disk and replication last made progress. Having nothing to do counts as progress. */
function trackMovement(c: RaftContext): Movement {
  const before = c.movement;
  const writing = c.tail.entries.length > 0 && c.durable === before.durable;
  const sum = towardsCommit(c);
  const waiting = lastIndex(c) > c.hardState.commit && sum === before.sum && quorumCouldMove(c);
  return {
    durable: c.durable,
    durable_tick: writing ? before.durable_tick : c.ticks,
    sum,
    sum_tick: waiting ? before.sum_tick : c.ticks,
  };
}

/**
 * A sum that grows as the next commit comes closer. Each voter's match index counts only up to the first entry that can
 * be committed, because a minority that stores later entries brings no commit.
 */
function towardsCommit(c: RaftContext): number {
  const next = Math.max(c.hardState.commit + 1, c.opened);
  let sum = next;
  for (const { id } of activeConfiguration(c).voters) {
    const held = id === c.self ? c.durable : (c.progress.get(id)?.match ?? 0);
    sum += Math.min(held, next);
  }
  return sum;
}

/** Whether a quorum is active and not busy with a snapshot. Inactive members are left to `quorumLost`. */
const quorumCouldMove = (c: RaftContext): boolean =>
  isQuorum(
    activeConfiguration(c),
    (id) => isRecentlyActive(c, id, c.ticks) && (id === c.self || c.progress.get(id)?.phase !== 'snapshotting'),
  );

export const quorumLost = (c: RaftContext): boolean => !isQuorumActive(c, c.ticks + 1);

/**
 * [safety] A leader that can only send heartbeats must step down. That is the case if
 * - a write to its own log takes an election timeout,
 * - entries wait that long to be committed although a quorum is active, or
 * - its client or bulk connection is down.
 */
export const cannotLead = (c: RaftContext): boolean => {
  if (!hasOtherVoters(c)) return false;
  const { election_ticks } = c.settings;
  const now = c.ticks + 1;
  return (
    c.silent.size > 0 || now - c.movement.durable_tick > election_ticks || now - c.movement.sum_tick > election_ticks
  );
};

/** After stepping down, asks the best successor to campaign at once. */
export const resign = (c: RaftContext): Outcome => {
  if (c.successor === null) return nothing;
  return { next: {}, out: [{ type: 'send', letters: [invitation(c, c.successor)] }] };
};

const invitation = (c: RaftContext, to: MemberId): Envelope => ({
  to,
  message: { type: 'campaign.asked', from: c.self, term: c.hardState.term },
});

/** The recently active voter with the highest match index. */
function bestSuccessor(c: RaftContext): MemberId | undefined {
  let best: MemberId | undefined;
  let match = -1;
  for (const [id, progress] of c.progress) {
    if (!isVoter(c, id) || !isRecentlyActive(c, id, c.ticks) || progress.phase === 'snapshotting') continue;
    if (progress.match > match) [best, match] = [id, progress.match];
  }
  return best;
}

/* ---- transfer (thesis §3.10) ------------------------------------------------------------------------------------- */

const targetOf = (c: RaftContext, event: EventOf<'transfer.asked'>): MemberId | undefined =>
  event.target === null ? bestSuccessor(c) : event.target;

export const canHandOver = (c: RaftContext, event: EventOf<'transfer.asked'>): boolean => {
  const target = targetOf(c, event);
  return target !== undefined && target !== c.self && isVoter(c, target);
};

export const startTransfer: Handler<EventOf<'transfer.asked'>> = (c, event) => {
  const target = targetOf(c, event);
  if (target === undefined) return nothing;
  const timeout_ticks = Math.min(c.settings.election_ticks, limits.transfer_ticks_max);
  return { next: { transfer: { target, due_tick: c.ticks + timeout_ticks, asked: false } }, out: [] };
};

/** The target has the entire log and has not been invited to campaign yet. */
export const targetCaughtUp = (c: RaftContext): boolean =>
  c.transfer !== null && !c.transfer.asked && c.progress.get(c.transfer.target)?.match === lastIndex(c);

export const inviteTarget = (c: RaftContext): Outcome => {
  if (c.transfer === null) return nothing;
  return {
    next: { transfer: { ...c.transfer, asked: true } },
    out: [{ type: 'send', letters: [invitation(c, c.transfer.target)] }],
  };
};

export const transferOverdue = (c: RaftContext): boolean => c.transfer === null || c.ticks >= c.transfer.due_tick;

export const giveUpTransfer = (_c: RaftContext): Outcome => ({ next: { transfer: null }, out: [] });
