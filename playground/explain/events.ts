/** The notes on one event that a chart has handled. They are read from its effects and its context, never guessed. */
import type { PeerMessage, RaftEvent } from '../../common/raft-types.js';
import { counted } from '../../common/text/amounts.js';
import { newerTerm, olderTerm } from '../../machines/raft/election.js';
import type { Handled } from '../player/cluster.js';
import { roleNotes, voteRequestNote, voteResponseNotes } from './elections.js';
import { effectsOf, hasSent, messagesOf, type Note, quorumText } from './note.js';
import {
  appendNote,
  commitNotes,
  heartbeatResponseNote,
  proposalNote,
  rejectionNote,
  acknowledgementNotes,
} from './replication.js';

export const isPeerMessage = (event: RaftEvent): event is PeerMessage => 'from' in event;

export function eventNotes(handled: Handled): readonly Note[] {
  const role = roleNotes(handled);
  const keepsRole = role.length === 0;
  // The note on a new role names the term too, and makes routine notes needless.
  const term = keepsRole ? termNotes(handled) : [];
  const own = ownNotes(handled).filter(({ weight }) => keepsRole || weight !== 'routine');
  const commit = commitNotes(handled);
  // A newer term changes the role before the message is handled. Any other role follows from what was handled.
  const isRoleFirst = newerTerm(handled.before, handled.event);
  const notes = isRoleFirst ? [...role, ...term, ...own, ...commit] : [...own, ...commit, ...role];
  return [...notes, ...effectNotes(handled)];
}

/** A note if a message has raised the member's term. A vote request and a heartbeat have notes of their own. */
function termNotes({ by, event, before, after }: Handled): readonly Note[] {
  if (!isPeerMessage(event) || event.type === 'requestVote' || event.type === 'heartbeat') return [];
  const term = after.hardState.currentTerm;
  if (term <= before.hardState.currentTerm) return [];
  return [{ by, weight: 'plain', text: `moved on to term ${term}, which member ${event.from} had reached.` }];
}

/** What the member did with the event itself. */
function ownNotes(handled: Handled): readonly Note[] {
  const { by, event, before } = handled;
  if (isPeerMessage(event) && handled.stateBefore === 'removed') {
    return [{ by, weight: 'plain', text: `had left the cluster, and ignored a message of member ${event.from}.` }];
  }
  if (event.type === 'preVote' || event.type === 'requestVote') return [voteRequestNote(handled, event)];
  if (isPeerMessage(event) && olderTerm(before, event)) return [olderTermNote(handled, event)];
  switch (event.type) {
    case 'tick':
      return tickNotes(handled);
    case 'preVoteResponse':
    case 'requestVoteResponse':
      return voteResponseNotes(handled, event);
    case 'propose':
    case 'proposeConfChange':
      return [proposalNote(handled, event)];
    case 'appendEntries':
      return [appendNote(handled, event)];
    case 'appendEntriesResponse':
      return acknowledgementNotes(handled, event);
    case 'log.persisted':
      return [{ by, weight: 'routine', text: 'completed a write to its disk.' }];
    case 'appendEntriesRejection':
      return [rejectionNote(handled, event)];
    case 'heartbeat':
      return [heartbeatNote(handled, event)];
    case 'heartbeatResponse':
      return [heartbeatResponseNote(handled)];
    case 'clientRead':
    case 'readIndex':
      return readNotes(handled);
    default:
      return [{ by, weight: 'plain', text: otherText(event) }];
  }
}

function olderTermNote(handled: Handled, message: PeerMessage): Note {
  const { by, before } = handled;
  const isAnswered = messagesOf(handled).length > 0;
  const reason = `its term is ${before.hardState.currentTerm}, and the message is of the older term ${message.term}`;
  if (isAnswered) return { by, weight: 'key', text: `rejected a message of member ${message.from}: ${reason}.` };
  return { by, weight: 'routine', text: `ignored a message of member ${message.from}: ${reason}.` };
}

function heartbeatNote({ by, before, after }: Handled, { from, term }: PeerMessage): Note {
  if (before.leader === after.leader) {
    return { by, weight: 'routine', text: 'heard a heartbeat, and restarted its election timer.' };
  }
  const text = `heard a heartbeat, and recognized member ${from} as the leader of term ${term}.`;
  return { by, weight: 'plain', text };
}

function tickNotes(handled: Handled): readonly Note[] {
  const { by, before, after } = handled;
  if (hasSent(handled, 'heartbeat')) {
    const text = `sent heartbeats: its heartbeat timer of ${counted(after.settings.heartbeat_ticks, 'tick')} ran out.`;
    return [{ by, weight: 'routine', text }];
  }
  if (before.leader === null || after.leader !== null) return [];
  return [{ by, weight: 'routine', text: 'forgot its silent leader, but may not campaign.' }];
}

function readNotes(handled: Handled): readonly Note[] {
  const { by, before, after } = handled;
  if (hasSent(handled, 'readIndex')) {
    return [{ by, weight: 'key', text: `asked its leader, member ${after.leader}, how far to apply before it reads.` }];
  }
  if (before.isServing) {
    const quorum = `a quorum (${quorumText(after)})`;
    const text = `held the read back until ${quorum} answers a new heartbeat: another member may lead by now.`;
    return [{ by, weight: 'key', text }];
  }
  let reason = 'it is not the leader';
  if (before.leader === null) reason = 'it knows no leader';
  if (before.leader === by) reason = 'it has not yet committed an entry of its own term';
  return [{ by, weight: 'key', text: `refused the read: ${reason}.` }];
}

function otherText(event: RaftEvent): string {
  if (event.type === 'readIndexResponse') {
    return `got ${event.index === null ? 'no index' : 'an index'} for its read from member ${event.from}.`;
  }
  if (event.type === 'installSnapshot') return `was offered a snapshot up to entry ${event.snapshot.index}.`;
  if (event.type === 'snapshot.installed') return `installed a snapshot up to entry ${event.lastIncluded.index}.`;
  if (event.type === 'snapshot.prepared') return `finished a snapshot for member ${event.to}.`;
  if (event.type === 'state.flushed') return `flushed its store up to entry ${event.index}.`;
  if (event.type === 'transferLeadership') return 'was asked to hand over the leadership.';
  if (event.type === 'timeoutNow') return `was asked by member ${event.from} to campaign at once.`;
  if (event.type === 'leader.gone') return `was told by NATS that member ${event.leader} is gone.`;
  if (event.type === 'discoverLeader') return 'looked for a leader.';
  if (event.type === 'link.down') return `lost its ${event.link} connection.`;
  return `handled the event ${event.type}.`;
}

/** What any event may lead to: a snapshot, a trimmed log, a confirmed read, or a handover. */
function effectNotes(handled: Handled): readonly Note[] {
  const { by, before, after } = handled;
  const texts = [
    ...effectsOf(handled, 'prepareSnapshot').map(
      ({ to }) => `began a snapshot: its log cannot bring member ${to} up to date.`,
    ),
    ...effectsOf(handled, 'trimLog').map(({ lastIncluded }) => `trimmed its log up to entry ${lastIncluded.index}.`),
  ];
  const hasReadRoundEnded = before.readRound !== null && after.readRound?.round !== before.readRound.round;
  if (hasReadRoundEnded && after.isServing) {
    texts.push(`heard from a quorum (${quorumText(after)}), so it was still the leader when the read began.`);
  }
  if (hasSent(handled, 'timeoutNow')) texts.push('asked a successor to campaign at once.');
  return texts.map((text) => ({ by, weight: 'plain', text }));
}
