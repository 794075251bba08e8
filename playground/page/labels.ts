/** The short words on members, messages and requests. */
import type { Entry, LogPosition, PeerMessage } from '../../common/raft-types.js';
import { capitalized, entryLabel, entryText } from '../explain/note.js';
import type { Request } from '../player/client.js';
import type { MemberView } from '../player/view.js';

/** The chart is a follower while no list of members names it. */
export const shownRole = ({ id, role, voters }: MemberView) =>
  role === 'follower' && !voters.includes(id) ? 'outside' : role;

export const roleLabel = (member: MemberView): string => shownRole(member).replace('preCandidate', 'pre-candidate');

/** A change of members shows its voters, and its learners after a plus. */
export function logLabel(entry: Entry): string {
  if (entry.kind !== 'configuration' || entry.index === 1) return entryLabel(entry);
  const { voters, learners } = entry.configuration;
  return [...voters.map(({ id }) => id), ...learners.map(({ id }) => `+${id}`)].join(' ');
}

export interface PacketLabel {
  /** What a request carries, below its name. */
  readonly detail?: string;
  readonly text: string;
  readonly tone: 'election' | 'entries' | 'yes' | 'no' | 'routine';
}

/** A request has its name from the Raft paper or the thesis. A response shows its answer. */
export function messageLabel(message: PeerMessage): PacketLabel {
  switch (message.type) {
    case 'preVote':
    case 'requestVote':
    case 'timeoutNow':
      return { text: capitalized(message.type), tone: 'election' };
    case 'preVoteResponse':
    case 'requestVoteResponse':
      return message.voteGranted ? { text: 'yes', tone: 'yes' } : { text: 'no', tone: 'no' };
    case 'appendEntries': {
      const [first, ...more] = message.entries;
      const text = 'AppendEntries';
      if (first === undefined) return { text, detail: `commit ${message.leaderCommit}`, tone: 'routine' };
      const content = first.kind === 'command' ? entryLabel(first) : `entry ${first.index}`;
      const detail = more.length === 0 ? content : `${message.entries.length} entries`;
      return { text, detail, tone: 'entries' };
    }
    case 'appendEntriesResponse':
      return { text: `have ${message.matchIndex}`, tone: 'yes' };
    case 'appendEntriesRejection':
    case 'installSnapshotRejection':
      return { text: 'reject', tone: 'no' };
    case 'heartbeat':
    case 'readIndex':
    case 'logEnd':
      return { text: capitalized(message.type), tone: 'routine' };
    case 'logEndResponse':
      return { text: `last ${message.lastLog.index}`, tone: 'routine' };
    case 'heartbeatResponse':
      return { text: `term ${message.term}`, tone: 'routine' };
    case 'installSnapshot':
      return { text: 'InstallSnapshot', tone: 'entries' };
    case 'readIndexResponse':
      return message.index === null
        ? { text: 'no index', tone: 'no' }
        : { text: `index ${message.index}`, tone: 'yes' };
  }
}

/** A message's fields. A position in the log is two of them, as in the paper: `prevLogIndex` and `prevLogTerm`. */
export function messageFields({ type: _type, from: _from, ...fields }: PeerMessage): readonly (readonly string[])[] {
  return Object.entries<unknown>(fields).flatMap(([name, value]) => {
    if (Array.isArray(value))
      return [[name, value.length === 0 ? 'none' : (value as Entry[]).map(entryText).join(', ')]];
    if (typeof value !== 'object' || value === null) return [[name, String(value)]];
    const { index, term } = value as LogPosition;
    return [
      [`${name}Index`, `${index}`],
      [`${name}Term`, `${term}`],
    ];
  });
}

export const requestLabel = ({ kind, value }: Request): string => (kind === 'write' ? `write ${value}` : 'read');

export function outcomeLabel({ kind, outcome, value }: Request): string {
  if (outcome === 'done') return kind === 'write' ? 'OK' : (value ?? 'no value');
  return { waiting: 'waiting', failed: 'refused', unknown: 'unknown' }[outcome];
}
