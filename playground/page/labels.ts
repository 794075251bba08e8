/** The short words on members, messages and requests. */
import type { Entry, PeerMessage } from '../../common/raft-types.js';
import { entryLabel } from '../explain/note.js';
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
  readonly text: string;
  readonly tone: 'election' | 'entries' | 'yes' | 'no' | 'routine';
}

export function messageLabel(message: PeerMessage): PacketLabel {
  switch (message.type) {
    case 'preVote':
      return { text: 'pre-vote?', tone: 'election' };
    case 'requestVote':
      return { text: 'vote?', tone: 'election' };
    case 'timeoutNow':
      return { text: 'take over', tone: 'election' };
    case 'preVoteResponse':
    case 'requestVoteResponse':
      return message.voteGranted ? { text: 'yes', tone: 'yes' } : { text: 'no', tone: 'no' };
    case 'appendEntries': {
      const [first, ...more] = message.entries;
      if (first === undefined) return { text: `commit ${message.leaderCommit}`, tone: 'routine' };
      return { text: more.length === 0 ? entryLabel(first) : `${message.entries.length} entries`, tone: 'entries' };
    }
    case 'appendEntriesResponse':
      return { text: `have ${message.matchIndex}`, tone: 'yes' };
    case 'appendEntriesRejection':
    case 'installSnapshotRejection':
      return { text: 'reject', tone: 'no' };
    case 'heartbeat':
      return { text: '♥', tone: 'routine' };
    case 'heartbeatResponse':
      return { text: `term ${message.term}`, tone: 'routine' };
    case 'installSnapshot':
      return { text: 'snapshot', tone: 'entries' };
    case 'readIndex':
      return { text: 'index?', tone: 'routine' };
    case 'readIndexResponse':
      return message.index === null
        ? { text: 'no index', tone: 'no' }
        : { text: `index ${message.index}`, tone: 'yes' };
  }
}

export const requestLabel = ({ kind, value }: Request): string => (kind === 'write' ? `write ${value}` : 'read');

export function outcomeLabel({ kind, outcome, value }: Request): string {
  if (outcome === 'done') return kind === 'write' ? 'OK' : (value ?? 'no value');
  return { waiting: 'waiting', failed: 'refused', unknown: 'unknown' }[outcome];
}
