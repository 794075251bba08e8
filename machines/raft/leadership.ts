/** Becoming leader, heartbeats, check quorum, stepping down and leadership transfer. */
import { limits } from '../../common/limits.js';
import type { Effect, Entry, EventOf, Envelope, MemberId, Round } from '../../common/raft-types.js';
import { index } from '../../common/raft-types.js';
import type { Handler, Step, RaftContext } from './context.js';
import { because, entryBytes, followedBy, nothing, send, updated } from './context.js';
import { electionElapsed } from './election.js';
import { initialStallCheck, nextStallCheck } from './extensions/stall-check.js';
import { isVoter } from './membership.js';
import { isRecentlyActive, isQuorumActive } from './quorum.js';
import { sendRound, cancelLeaderReads } from './read-index.js';
import { appendAsLeader, progressOfMembers } from './replication.js';
import { lastIndex } from './unstable-log.js';

/** Begins the term with a no-op entry: committing it commits all earlier entries (Raft §8). */
export const becomeLeader = (c: RaftContext): Step => {
  const noOpIndex = index(lastIndex(c) + 1);
  const next: Partial<RaftContext> = {
    leader: c.self,
    election_reset_tick: c.ticks,
    noOpIndex,
    isServing: false,
    uncommitted: [],
    uncommitted_bytes: 0,
    round: 0 as Round,
    readRound: null,
    queuedReads: [],
    leaderTransferee: null,
    progress: new Map(),
    stallCheck: initialStallCheck(c),
    cause: because('electionWon'),
  };
  const after = updated(c, next);
  const progress = progressOfMembers(after);
  const entry: Entry = { index: noOpIndex, term: c.hardState.currentTerm, kind: 'empty' };
  return followedBy(c, { next: { ...next, progress }, out: [] }, (then) =>
    appendAsLeader(then, [entry], entryBytes(entry), []),
  );
};

/** The first entry of this term is committed: from now on read indexes are valid and the membership may change. */
export const noOpCommitted = (c: RaftContext): boolean => c.hardState.commitIndex >= c.noOpIndex;

export const startServing = (c: RaftContext): Step => ({
  next: { isServing: true },
  out: [{ type: 'startServing', term: c.hardState.currentTerm, firstIndex: c.noOpIndex }],
});

/** Ends all leader work: stops serving clients, cancels pending reads and closes snapshot streams. */
export const stepDown = (c: RaftContext): Step => {
  const out: Effect[] = [];
  if (c.isServing) out.push({ type: 'stopServing', term: c.hardState.currentTerm });
  out.push(...cancelLeaderReads(c));
  for (const [to, progress] of c.progress) if (progress.state === 'snapshot') out.push({ type: 'dropSnapshot', to });
  const next: Partial<RaftContext> = {
    leader: null,
    election_reset_tick: c.ticks,
    leader_contact_tick: c.ticks,
    isServing: false,
    readRound: null,
    queuedReads: [],
    leaderTransferee: null,
    successor: bestSuccessor(c) ?? null,
    progress: new Map(),
    uncommitted: [],
    uncommitted_bytes: 0,
    // If the cause is a newer term or removal, the next action overwrites this.
    cause: because(quorumLost(c) ? 'quorumLost' : 'stalled'),
  };
  return { next, out };
};

/* ---- ticks ------------------------------------------------------------------------------------------------------- */

export const heartbeatTimeoutElapsed = (c: RaftContext): boolean =>
  (electionElapsed(c) + 1) % c.settings.heartbeat_ticks === 0;

export const tickHeartbeat = (c: RaftContext): Step => {
  const ticks = c.ticks + 1;
  return { next: { ticks, stallCheck: nextStallCheck(updated(c, { ticks })) }, out: [] };
};

/** Each heartbeat starts a new round, so it also retries a read round whose messages were lost. */
export const sendHeartbeats = (c: RaftContext): Step => followedBy(c, tickHeartbeat(c), sendRound);

export const quorumLost = (c: RaftContext): boolean => !isQuorumActive(c, c.ticks + 1);

/** After stepping down, asks the best successor to campaign at once. */
export const transferToSuccessor = (c: RaftContext): Step => {
  if (c.successor === null) return nothing;
  return send(timeoutNow(c, c.successor));
};

const timeoutNow = (c: RaftContext, to: MemberId): Envelope => ({
  to,
  message: { type: 'timeoutNow', from: c.self, term: c.hardState.currentTerm },
});

/** The recently active voter with the highest match index. */
function bestSuccessor(c: RaftContext): MemberId | undefined {
  let best: MemberId | undefined;
  let match = -1;
  for (const [id, progress] of c.progress) {
    if (!isVoter(c, id) || !isRecentlyActive(c, id, c.ticks) || progress.state === 'snapshot') continue;
    if (progress.matchIndex > match) {
      best = id;
      match = progress.matchIndex;
    }
  }
  return best;
}

/* ---- transfer (thesis §3.10) ------------------------------------------------------------------------------------- */

const transfereeOf = (c: RaftContext, event: EventOf<'transferLeadership'>): MemberId | undefined =>
  event.target === null ? bestSuccessor(c) : event.target;

export const canTransfer = (c: RaftContext, event: EventOf<'transferLeadership'>): boolean => {
  const target = transfereeOf(c, event);
  return target !== undefined && target !== c.self && isVoter(c, target);
};

export const startTransfer: Handler<EventOf<'transferLeadership'>> = (c, event) => {
  const target = transfereeOf(c, event);
  if (target === undefined) return nothing;
  const timeout_ticks = Math.min(c.settings.election_ticks, limits.transfer_ticks_max);
  return {
    next: { leaderTransferee: { id: target, deadline_tick: c.ticks + timeout_ticks, timeoutNowSent: false } },
    out: [],
  };
};

/** The target has the entire log and has not been sent `timeoutNow` yet. */
export const transfereeCaughtUp = (c: RaftContext): boolean =>
  c.leaderTransferee !== null &&
  !c.leaderTransferee.timeoutNowSent &&
  c.progress.get(c.leaderTransferee.id)?.matchIndex === lastIndex(c);

export const sendTimeoutNow = (c: RaftContext): Step => {
  if (c.leaderTransferee === null) return nothing;
  return {
    next: { leaderTransferee: { ...c.leaderTransferee, timeoutNowSent: true } },
    out: [{ type: 'send', messages: [timeoutNow(c, c.leaderTransferee.id)] }],
  };
};

export const transferTimedOut = (c: RaftContext): boolean =>
  c.leaderTransferee === null || c.ticks >= c.leaderTransferee.deadline_tick;

export const abortTransfer = (_c: RaftContext): Step => ({ next: { leaderTransferee: null }, out: [] });
