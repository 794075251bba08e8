/** Detects a leader whose heartbeats still arrive, but which cannot write, commit or reach its clients. */
import type { EventOf, Index, MemberId } from '../../../common/raft-types.js';
import type { Handler, RaftContext, StallCheck } from '../context.js';
import { activeConfiguration, hasOtherVoters, isVoter } from '../membership.js';
import { isQuorum, isRecentlyActive } from '../quorum.js';
import { lastIndex } from '../unstable-log.js';

/** Differs from every real `matchSum`, so that a new leader's first tick counts as progress. */
const NO_SUM_YET = -1;

/**
 * [safety] A leader that can only send heartbeats must step down. That is the case if
 * - a write to its own log takes an election timeout,
 * - entries wait that long to be committed although a quorum is active and they have crossed the links, or
 * - its client or bulk connection is down.
 */
export const isStalled = (c: RaftContext): boolean => {
  if (!hasOtherVoters(c)) return false;
  const { election_ticks } = c.settings;
  const now = c.ticks + 1; // The current tick is not counted yet.
  return (
    c.linksDown.size > 0 ||
    now - c.stallCheck.persisted_tick > election_ticks ||
    now - c.stallCheck.match_tick > election_ticks
  );
};

export const initialStallCheck = (c: RaftContext): StallCheck => ({
  persistedIndex: c.persistedIndex,
  persisted_tick: c.ticks,
  matchSum: NO_SUM_YET,
  match_tick: c.ticks,
});

/** Updates the ticks at which the disk and replication last made progress. Having nothing to do counts as progress. */
export function nextStallCheck(c: RaftContext): StallCheck {
  const before = c.stallCheck;
  const isWriteStuck = c.unstable.entries.length > 0 && c.persistedIndex === before.persistedIndex;
  const matchSum = sumOfMatches(c);
  const isCommitStuck = lastIndex(c) > c.hardState.commitIndex && matchSum === before.matchSum && quorumCouldMove(c);
  return {
    persistedIndex: c.persistedIndex,
    persisted_tick: isWriteStuck ? before.persisted_tick : c.ticks,
    matchSum,
    match_tick: isCommitStuck ? before.match_tick : c.ticks,
  };
}

/** Entries on their way to a voter count as progress, if the next commit still lacks that voter. */
export function noteTransit(c: RaftContext, to: MemberId, matchIndex: Index): StallCheck {
  const isNeeded = isVoter(c, to) && matchIndex < nextCommit(c);
  return isNeeded ? { ...c.stallCheck, match_tick: c.ticks } : c.stallCheck;
}

/** The first entry that can be committed. A new leader commits nothing before its own no-op. */
const nextCommit = (c: RaftContext): number => Math.max(c.hardState.commitIndex + 1, c.noOpIndex);

/**
 * A number that changes only if the next commit moves or comes closer: its index, plus each voter's match index up to
 * that index. With the next commit at 8 and voters at 20, 7 and 5, it is 8 + (8 + 7 + 5). The first voter's later
 * entries do not count, because a minority that stores them brings no commit.
 */
function sumOfMatches(c: RaftContext): number {
  const next = nextCommit(c);
  let matchSum = next;
  for (const { id } of activeConfiguration(c).voters) {
    const held = id === c.self ? c.persistedIndex : (c.progress.get(id)?.matchIndex ?? 0);
    matchSum += Math.min(held, next);
  }
  return matchSum;
}

/** Whether a quorum is active and not busy with a snapshot. Inactive members are left to `quorumLost`. */
const quorumCouldMove = (c: RaftContext): boolean =>
  isQuorum(
    activeConfiguration(c),
    (id) => isRecentlyActive(c, id, c.ticks) && (id === c.self || c.progress.get(id)?.state !== 'snapshot'),
  );

/** A member neither campaigns nor goes on leading while a connection that a leader needs is down. */
export const markLinkDown: Handler<EventOf<'link.down'>> = (c, event) => ({
  next: { linksDown: new Set(c.linksDown).add(event.link) },
  out: [],
});
export const markLinkUp: Handler<EventOf<'link.up'>> = (c, event) => {
  const linksDown = new Set(c.linksDown);
  linksDown.delete(event.link);
  return { next: { linksDown }, out: [] };
};
