/**
 * The log as Raft sees it: a view of the stored entries, overlaid by the unstable (not yet persisted) ones.
 *
 *   stored:   start ── 5 6 7 8 9          a conflict at 7 was truncated, its replacement is not yet on disk:
 *   unstable:              7'8'           first = 7, so 7' and 8' replace 7 and 8, and the stored 9 does not count
 */
import { invariant } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { Entry, Index, LogPosition, Term } from '../../common/raft-types.js';
import { index, term } from '../../common/raft-types.js';
import type { RaftContext, Unstable } from './context.js';
import { entryBytes } from './context.js';

type Log = Pick<RaftContext, 'log' | 'unstable'>;

export const lastIndex = (c: Log): Index => index(c.unstable.first + c.unstable.entries.length - 1);

/** The term of the entry at `at`, also at the log's start; undefined outside. */
export function termAt(c: Log, at: Index): Term | undefined {
  if (at >= c.unstable.first) return c.unstable.entries[at - c.unstable.first]?.term;
  return c.log.termAt(at);
}

/**
 * The index and term of the last entry. Installing a snapshot cuts the stored log before `snapshot.installed` arrives;
 * if that removed the last entry, the end of the stored log is used.
 */
export function lastPosition(c: Pick<RaftContext, 'log' | 'unstable' | 'incomingSnapshot'>): LogPosition {
  const last = lastIndex(c);
  const found = termAt(c, last);
  if (found === undefined && c.incomingSnapshot !== null)
    return { index: c.log.last, term: c.log.termAt(c.log.last) ?? c.log.start.term };
  invariant(found !== undefined, 'a position lies within the log', { last, unstable: c.unstable.first });
  return { index: last, term: found };
}

/** The entries from `from` on that fit into one append. */
export function sliceForAppend(c: Log, from: Index): readonly Entry[] {
  const last = lastIndex(c);
  if (from > last) return [];
  const to = index(Math.min(last, from + limits.entries_per_append_max - 1));
  if (from < c.unstable.first) {
    return c.log.slice(from, index(Math.min(to, c.unstable.first - 1)), limits.bytes_per_append_max);
  }
  const begin = from - c.unstable.first;
  let bytes = 0;
  let end = begin;
  for (const stop = to - c.unstable.first + 1; end < stop && bytes < limits.bytes_per_append_max; end++) {
    bytes += entryBytes(c.unstable.entries[end] as Entry);
  }
  if (begin === 0 && end === c.unstable.entries.length) return c.unstable.entries;
  return c.unstable.entries.slice(begin, end);
}

/** The unstable entries after appending `entries`, which replace them from their first index on. */
export function appended(c: Log, entries: readonly Entry[]): Unstable {
  const from = entries[0]?.index;
  if (from === undefined) return c.unstable;
  const last = lastIndex(c);
  invariant(from <= last + 1, 'the log has no holes', { from, last });
  if (from <= c.unstable.first) return { first: from, entries };
  const kept = from - c.unstable.first;
  const before = kept === c.unstable.entries.length ? c.unstable.entries : c.unstable.entries.slice(0, kept);
  return { first: c.unstable.first, entries: before.concat(entries) };
}

/** The unstable entries without those up to `upTo`, which are persisted now. */
export function stableTo(unstable: Unstable, upTo: Index): Unstable {
  if (upTo < unstable.first) return unstable;
  const kept = upTo + 1 - unstable.first;
  return { first: index(upTo + 1), entries: kept >= unstable.entries.length ? [] : unstable.entries.slice(kept) };
}

/** Whether a log that ends at `theirs` is at least as up-to-date as this one (Raft §5.4.1). */
export function isUpToDate(c: Parameters<typeof lastPosition>[0], theirs: LogPosition): boolean {
  return reaches(theirs, lastPosition(c));
}

/** Whether a log that ends at `theirs` is at least as up-to-date as one that ends at `own`. */
export function reaches(theirs: LogPosition, own: LogPosition): boolean {
  return theirs.term > own.term || (theirs.term === own.term && theirs.index >= own.index);
}

/** The last position at or before `at` whose term is at most `maxTerm`: where two logs may still agree (Raft §5.3). */
export function findConflictByTerm(c: Log, at: Index, maxTerm: Term): LogPosition {
  let candidate = index(Math.min(at, lastIndex(c)));
  for (; candidate > c.log.start.index; candidate = index(candidate - 1)) {
    const found = termAt(c, candidate);
    if (found !== undefined && found <= maxTerm) return { index: candidate, term: found };
  }
  return { index: c.log.start.index, term: term(c.log.start.term) };
}
