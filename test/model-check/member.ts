/** One state of one member: its chart, its disk and its pending writes, and what the properties need to know of it. */
import type { Entry, LogPosition, MemberId } from '../../common/raft-types.js';
import { roleOf } from '../../machines/raft/raft.machine.js';
import type { SavedNode } from '../../playground/player/cluster.js';
import { entryWords } from '../../playground/player/format.js';

export interface LogEntry extends LogPosition {
  /** The whole entry, such as `3/t2 "a"`. */
  readonly text: string;
}

export interface Log {
  /** A snapshot has replaced the entries up to here. */
  readonly start: LogPosition;
  readonly entries: readonly LogEntry[];
}

export interface Member {
  /** Tells this state from all others. */
  readonly number: number;
  readonly node: SavedNode;
  readonly id: MemberId;
  readonly isLeader: boolean;
  readonly term: number;
  readonly commitIndex: number;
  /** The log as the chart sees it, with the entries that are not synced yet. */
  readonly log: Log;
  /** The log that a crash would leave. */
  readonly disk: Log;
  /** The last entry that it has applied. */
  readonly applied: LogPosition;
  /** The voters of the last configuration in its log. */
  readonly voters: readonly MemberId[];
}

export const logEntryOf = (entry: Entry): LogEntry => ({
  index: entry.index,
  term: entry.term,
  text: entryWords(entry),
});

export const entryAt = (log: Log, index: number): LogEntry | undefined => log.entries[index - log.start.index - 1];

/** Whether the log has the entry, or a snapshot that covers it. */
export const holds = (log: Log, entry: LogEntry): boolean =>
  entry.index <= log.start.index || entryAt(log, entry.index)?.text === entry.text;

/** Calls none of the chart's functions on logs and quorums: a bug in one of them must not hide itself. */
export function memberOf(node: SavedNode, number: number): Member {
  const { snapshot, log } = node;
  const { start } = log;
  const { hardState } = snapshot?.context ?? log;
  const unstable = snapshot?.context.unstable ?? { first: Infinity, entries: [] };
  const stable = log.all.filter(({ index }) => index < unstable.first);
  const entries = [...stable, ...unstable.entries.filter(({ index }) => index > start.index)];
  const { configuration } = entries.findLast((entry) => entry.kind === 'configuration') ?? start;
  return {
    number,
    node,
    id: node.id,
    isLeader: snapshot !== null && roleOf(snapshot) === 'leader',
    term: hardState.currentTerm,
    commitIndex: hardState.commitIndex,
    log: { start, entries: entries.map(logEntryOf) },
    disk: { start, entries: log.all.map(logEntryOf) },
    applied: node.state,
    voters: configuration.voters.map(({ id }) => id),
  };
}
