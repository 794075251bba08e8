/**
 * What must never go wrong: the five properties of the Raft paper's figure 3, two promises to clients, and that the
 * chart does not throw. `checkStep` judges what one member has just done, and `checkState` all members together.
 */
import type { MemberId } from '../../common/raft-types.js';
import { entryAt, holds, type LogEntry, type Member } from './member.js';
import type { Outcome } from './steps.js';

export type Property =
  | 'Election Safety'
  | 'Leader Append-Only'
  | 'Log Matching'
  | 'Leader Completeness'
  | 'State Machine Safety'
  | 'Durability'
  | 'Fresh Reads'
  | 'No Failure';

export class Violation extends Error {
  constructor(
    readonly property: Property,
    readonly detail: string,
  ) {
    super(`${property} is violated: ${detail}`);
  }
}

/** Any other error is a mistake in the checker, and is thrown again. */
export function asViolation(error: unknown): Violation {
  if (error instanceof Violation) return error;
  throw error;
}

/** An entry, with the term and the voters of the member that committed it first. */
interface Committed extends LogEntry {
  readonly inTerm: number;
  readonly voters: readonly MemberId[];
}

/** What the properties must remember of the past, because the members may have forgotten it. */
export interface History {
  /** The leader of each term. */
  readonly leaders: ReadonlyMap<number, MemberId>;
  /** Every entry that some member has committed, from index 1 on. */
  readonly committed: readonly Committed[];
  /** The reads that wait for an answer, each with the index that was committed when it began. */
  readonly reads: readonly { readonly id: number; readonly committedIndex: number }[];
}

export const noHistory: History = { leaders: new Map(), committed: [], reads: [] };

/* ---- steps ------------------------------------------------------------------------------------------------------- */

/** Returns the history with this step: the same object, if the step adds nothing to it. */
export function checkStep(earlier: History, outcome: Outcome): History {
  const { before, after, error } = outcome;
  if (error !== null) throw new Violation('No Failure', `member ${before.id} stops with the error "${error}"`);
  checkAppendOnly(before, after);
  let history = recordLeader(earlier, before, after);
  history = recordReads(history, outcome);
  history = recordCommits(history, outcome);
  checkApplied(history, outcome);
  return history;
}

/** Election Safety: a term has at most one leader. It is elected once, since a restart would make it forget entries. */
function recordLeader(history: History, before: Member, { isLeader, id, term }: Member): History {
  if (!isLeader) return history;
  const known = history.leaders.get(term);
  if (known === id && before.isLeader) return history;
  if (known === id) throw new Violation('Election Safety', `member ${id} wins term ${term} twice`);
  if (known !== undefined) throw new Violation('Election Safety', `members ${known} and ${id} both lead term ${term}`);
  return { ...history, leaders: new Map(history.leaders).set(term, id) };
}

/** Leader Append-Only: a leader never overwrites or deletes an entry of its log. */
function checkAppendOnly(before: Member, after: Member): void {
  if (!before.isLeader || !after.isLeader || before.term !== after.term) return;
  const lost = before.log.entries.find((entry) => !holds(after.log, entry));
  if (lost !== undefined) throw new Violation('Leader Append-Only', `leader ${after.id} drops its entry ${lost.text}`);
}

function recordCommits(history: History, { after: member, applied }: Outcome): History {
  let { committed } = history;
  while (committed.length < member.commitIndex) {
    const index = committed.length + 1;
    // One step may commit an entry, apply it and trim it from the log.
    const entry = entryAt(member.log, index) ?? applied.find((each) => each.entry.index === index)?.entry;
    if (entry === undefined) {
      throw new Violation('State Machine Safety', `member ${member.id} commits index ${index}, but has no such entry`);
    }
    committed = [...committed, { ...entry, inTerm: member.term, voters: member.voters }];
  }
  return committed === history.committed ? history : { ...history, committed };
}

/** State Machine Safety, first half: a member applies only committed entries, and its state never goes back. */
function checkApplied({ committed }: History, { before, after, applied }: Outcome): void {
  for (const { entry, onIndex } of applied) {
    if (entry.index === onIndex + 1 && entry.text === committed[onIndex]?.text) continue;
    const detail = `member ${after.id} applies ${entry.text}, which is not the committed entry after ${onIndex}`;
    throw new Violation('State Machine Safety', detail);
  }
  const isRunning = after.node.snapshot !== null;
  if (isRunning && after.applied.index < before.applied.index) {
    const change = `from index ${before.applied.index} back to ${after.applied.index}`;
    throw new Violation('State Machine Safety', `the state of member ${after.id} goes ${change}`);
  }
}

/** Fresh Reads: a read sees every entry that was committed before the read began. */
function recordReads(history: History, { after, askedReads, answeredReads, cancelledReads }: Outcome): History {
  if (askedReads.length + answeredReads.length + cancelledReads.length === 0) return history;
  const reads = [...history.reads, ...askedReads.map((id) => ({ id, committedIndex: history.committed.length }))];
  for (const { id, index } of answeredReads) {
    const answer = `member ${after.id} answers read ${id} at index ${index}`;
    const read = reads.find((each) => each.id === id);
    if (read === undefined) throw new Violation('Fresh Reads', `${answer}, but that read is over`);
    if (index < read.committedIndex) {
      throw new Violation('Fresh Reads', `${answer}, but index ${read.committedIndex} was committed before it began`);
    }
  }
  const over = [...answeredReads.map(({ id }) => id), ...cancelledReads];
  return { ...history, reads: reads.filter(({ id }) => !over.includes(id)) };
}

/* ---- states ------------------------------------------------------------------------------------------------------ */

export function checkState(history: History, members: readonly Member[]): void {
  for (const member of members) {
    checkLeaderCompleteness(history, member);
    checkCommitted(history, member);
    for (const other of members) if (member.id < other.id) checkLogMatching(member, other);
  }
  for (const entry of history.committed) checkDurability(entry, members);
}

/** Log Matching: if two logs have an entry with the same index and term, they are equal up to that entry. */
function checkLogMatching(one: Member, other: Member): void {
  const shared = one.log.entries.findLast(({ index, term }) => entryAt(other.log, index)?.term === term);
  if (shared === undefined) return;
  const differing = one.log.entries.find((entry) => entry.index <= shared.index && !holds(other.log, entry));
  if (differing === undefined) return;
  const both = `members ${one.id} and ${other.id} both have an entry ${shared.index} of term ${shared.term}`;
  throw new Violation('Log Matching', `${both}, but differ at index ${differing.index}`);
}

/** Leader Completeness: a leader has every entry that was committed in an earlier term. */
function checkLeaderCompleteness({ committed }: History, { isLeader, id, term, log }: Member): void {
  if (!isLeader) return;
  const missing = committed.find((entry) => entry.inTerm < term && !holds(log, entry));
  if (missing === undefined) return;
  throw new Violation('Leader Completeness', `member ${id} leads term ${term} without the committed ${missing.text}`);
}

/** State Machine Safety, second half: no two members commit different entries at the same index. */
function checkCommitted({ committed }: History, { id, commitIndex, log }: Member): void {
  const missing = committed.find((entry) => entry.index <= commitIndex && !holds(log, entry));
  if (missing === undefined) return;
  const own = entryAt(log, missing.index)?.text ?? 'nothing';
  throw new Violation('State Machine Safety', `member ${id} commits ${own} in place of ${missing.text}`);
}

/** Durability: a committed entry stays on the disks of a majority of the voters. One in doubt counts too. */
function checkDurability(entry: Committed, members: readonly Member[]): void {
  const keeps = ({ disk, node }: Member): boolean => holds(disk, entry) || node.log.hardState.mayLackEntries === true;
  const holders = members.filter((member) => entry.voters.includes(member.id) && keeps(member));
  if (2 * holders.length > entry.voters.length) return;
  const share = `${holders.length} of ${entry.voters.length} voters`;
  throw new Violation('Durability', `${entry.text} is committed, but is on the disks of only ${share}`);
}
