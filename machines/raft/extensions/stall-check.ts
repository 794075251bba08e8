/** Detects a leader whose heartbeats still arrive, but which cannot write, commit or reach its clients. */
import type { EventOf, Index, MemberId } from '../../../common/raft-types.js';
import type { Handler, RaftContext, StallCheck } from '../context.js';
import { activeConfiguration, hasOtherVoters, isVoter } from '../membership.js';
import { isQuorum, isRecentlyActive } from '../quorum.js';
import { lastIndex } from '../unstable-log.js';

/**
 * [safety] A leader that can only send heartbeats must step down. That is the case if
 * - a write to its own log takes an election timeout,
 * - entries wait that long to be committed although a quorum is active and they have crossed the links, or
 * - its client or bulk connection is down.
 */
export const isStalled = (c: RaftContext): boolean => {
  if (!hasOtherVoters(c)) return false;
  const { election_ticks } = c.settings;
  const now = c.ticks + 1;
  return (
    c.linksDown.size > 0 ||
    now - c.stallCheck.persisted_tick > election_ticks ||
    now - c.stallCheck.match_tick > election_ticks
  );
};

export const initialStallCheck = (c: RaftContext): StallCheck => ({
  persistedIndex: c.persistedIndex,
  persisted_tick: c.ticks,
  matchSum: -1,
  match_tick: c.ticks,
});

/** Updates the ticks at which the disk and replication last made progress. Having nothing to do counts as progress. */
export function nextStallCheck(c: RaftContext): StallCheck {
  const before = c.stallCheck;
  const writing = c.unstable.entries.length > 0 && c.persistedIndex === before.persistedIndex;
  const matchSum = towardsCommit(c);
  const waiting = lastIndex(c) > c.hardState.commitIndex && matchSum === before.matchSum && quorumCouldMove(c);
  return {
    persistedIndex: c.persistedIndex,
    persisted_tick: writing ? before.persisted_tick : c.ticks,
    matchSum,
    match_tick: waiting ? before.match_tick : c.ticks,
  };
}

/** Entries on their way to a voter count as progress, if the next commit still lacks that voter. */
export function noteTransit(c: RaftContext, to: MemberId, matchIndex: Index): StallCheck {
  const isNeeded = isVoter(c, to) && matchIndex < nextCommit(c);
  return isNeeded ? { ...c.stallCheck, match_tick: c.ticks } : c.stallCheck;
}

const nextCommit = (c: RaftContext): number => Math.max(c.hardState.commitIndex + 1, c.noOpIndex);

/**
 * A sum that grows as the next commit comes closer. Each voter's match index counts only up to the first entry that can
 * be committed, because a minority that stores later entries brings no commit.
 */
function towardsCommit(c: RaftContext): number {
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
