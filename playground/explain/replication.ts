/** Why an entry was appended, stored, rejected or committed, or is not committed yet. */
import type { ConfigurationChange, Entry, EventOf, Index, RejectionReason } from '../../common/raft-types.js';
import { index } from '../../common/raft-types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { activeConfiguration, changePending } from '../../machines/raft/membership.js';
import { quorumMatch } from '../../machines/raft/quorum.js';
import { lastIndex, termAt } from '../../machines/raft/unstable-log.js';
import type { Handled } from '../player/cluster.js';
import {
  configurationText,
  effectsOf,
  entriesText,
  hasSent,
  membersText,
  messagesOf,
  type Note,
  positionText,
  quorumText,
  voterIds,
} from './note.js';

const appendedEntries = (handled: Handled): readonly Entry[] =>
  effectsOf(handled, 'persist').flatMap(({ entries }) => entries);

/** The entries after `from` and up to `to`, on disk or in memory. */
function entriesBetween({ log, unstable }: RaftContext, from: number, to: number): readonly Entry[] {
  const onDisk = log.slice(index(log.start.index + 1), index(unstable.first - 1), Infinity);
  return [...onDisk, ...unstable.entries].filter((entry) => entry.index > from && entry.index <= to);
}

/** The voters of which a leader knows that they have this index on disk. */
const holdersOf = (leader: RaftContext, at: Index) =>
  voterIds(leader).filter((id) => {
    const stored = id === leader.self ? leader.persistedIndex : leader.progress.get(id)?.matchIndex;
    return stored !== undefined && stored >= at;
  });

export function proposalNote(handled: Handled, proposal: EventOf<'propose' | 'proposeConfChange'>): Note {
  const { by, after } = handled;
  const [rejection] = effectsOf(handled, 'rejectProposals');
  const what = proposal.type === 'propose' ? "the client's write" : changeText(proposal.change);
  if (rejection !== undefined) {
    return { by, weight: 'key', text: `rejected ${what}: ${rejectionText(handled, rejection.reason)}.` };
  }
  const appended = `appended ${what} to its log, as ${entriesText(appendedEntries(handled))}.`;
  if (proposal.type === 'propose') return { by, weight: 'key', text: `${appended} The client has no answer yet.` };
  const now = `${configurationText(activeConfiguration(after))}, and a quorum is ${quorumText(after)}`;
  return { by, weight: 'key', text: `${appended} From now on, ${now}.` };
}

function changeText(change: ConfigurationChange): string {
  if (change.type === 'remove') return `the removal of member ${change.member}`;
  if (change.type === 'promote') return `the promotion of member ${change.member}`;
  return `the ${change.type === 'update' ? 'update' : 'addition'} of member ${change.member.id}`;
}

function rejectionText({ before }: Handled, reason: RejectionReason): string {
  switch (reason) {
    case 'notLeader':
      return `it is not the leader, and ${before.leader === null ? 'knows none' : `follows member ${before.leader}`}`;
    case 'staleTerm':
      return 'the request is from another term';
    case 'transferringLeadership':
      return 'it is handing over the leadership';
    case 'tooManyUncommitted':
      return 'too many entries wait to be committed';
    case 'changeInProgress':
      if (!before.isServing) return 'it has not yet committed an entry of its own term';
      if (changePending(before))
        return `the change in entry ${before.configurations.at(-1)?.index} is not committed yet`;
      return `it does not fit the list of members, in which ${configurationText(activeConfiguration(before))}`;
  }
}

export function appendNote(handled: Handled, append: EventOf<'appendEntries'>): Note {
  const { by, before } = handled;
  const { from, prevLog } = append;
  const response = messagesOf(handled).find(({ type }) => type.startsWith('appendEntries'));
  if (response === undefined)
    return { by, weight: 'plain', text: `took no entries from member ${from}, because it waits for a snapshot.` };
  if (response.type === 'appendEntriesRejection') {
    if (response.needsSnapshot) return { by, weight: 'key', text: 'asked for a snapshot, because its store is lost.' };
    const ownTerm = termAt(before, prevLog.index);
    const own =
      ownTerm === undefined ? `its log ends at ${lastIndex(before)}` : `its entry there is of term ${ownTerm}`;
    const text = `rejected the entries of member ${from}: they follow ${positionText(prevLog)}, but ${own}.`;
    return { by, weight: 'key', text };
  }
  const entries = appendedEntries(handled);
  if (entries.length === 0) return { by, weight: 'routine', text: `already had all that member ${from} sent.` };
  const reason = `the logs agreed up to entry ${prevLog.index}`;
  return { by, weight: 'plain', text: `accepted ${entriesText(entries)} from member ${from}: ${reason}.` };
}

/** Why an acknowledgement commits nothing. One that does is explained by `commitNotes`. */
export function acknowledgementNotes(
  { by, before, after }: Handled,
  { matchIndex }: EventOf<'appendEntriesResponse'>,
): readonly Note[] {
  const { commitIndex, currentTerm } = after.hardState;
  if (commitIndex > before.hardState.commitIndex) return [];
  if (after.leader !== by) return [{ by, weight: 'routine', text: 'ignored an acknowledgement: it no longer leads.' }];
  const held = quorumMatch(after);
  // A quorum has an entry that is not committed, so the entry is of an earlier term (Figure 8 of the Raft paper).
  if (held > commitIndex) {
    const text =
      `did not commit ${entriesText(entriesBetween(after, held - 1, held))}, although ` +
      `${membersText(holdersOf(after, held))}, a quorum, have it: ` +
      `the entry is of term ${termAt(after, held)}, and a leader counts copies only for its own term, ${currentTerm}.`;
    return [{ by, weight: 'key', topic: 'commit', text }];
  }
  if (matchIndex <= commitIndex) {
    return [{ by, weight: 'routine', text: 'received an acknowledgement of entries that are already committed.' }];
  }
  const entry = entriesText(entriesBetween(after, matchIndex - 1, matchIndex));
  const holders = holdersOf(after, matchIndex);
  const known = holders.length === 0 ? 'no voter' : `only ${membersText(holders)}`;
  const text = `could not commit ${entry} yet: ${known} had reported it on disk, and a quorum is ${quorumText(after)}.`;
  return [{ by, weight: 'plain', topic: 'commit', text }];
}

export function rejectionNote(handled: Handled, { from }: EventOf<'appendEntriesRejection'>): Note {
  const { by } = handled;
  const again = messagesOf(handled).find((message) => message.type === 'appendEntries');
  if (again === undefined) return { by, weight: 'routine', text: `received a rejection from member ${from}.` };
  const text = `went back to where the logs may agree, and sent what follows entry ${again.prevLog.index}.`;
  return { by, weight: 'plain', text };
}

export function heartbeatResponseNote(handled: Handled): Note {
  const { by } = handled;
  if (!hasSent(handled, 'appendEntries')) {
    return { by, weight: 'routine', text: 'received the answers to its heartbeat.' };
  }
  const text = 'heard from a follower that had not acknowledged all entries, and sent them again.';
  return { by, weight: 'plain', text };
}

export function commitNotes(handled: Handled): readonly Note[] {
  const { by, before, after } = handled;
  const { commitIndex } = after.hardState;
  const entries = entriesBetween(after, before.hardState.commitIndex, commitIndex);
  if (entries.length === 0) return [];
  const isAcknowledgement = handled.event.type === 'appendEntriesResponse' || handled.event.type === 'log.persisted';
  if (before.leader !== by || !isAcknowledgement) {
    const text = `learned that the leader has committed ${entriesText(entries)}.`;
    return [{ by, weight: 'plain', text }];
  }
  // A leader that has just removed itself has forgotten what the others hold.
  const holders = after.leader === by ? membersText(holdersOf(after, commitIndex)) : 'the other voters';
  const reason = `${holders}, a quorum (${quorumText(after)}), had entry ${commitIndex} on disk`;
  const text = `committed ${entriesText(entries)}, because ${reason}.`;
  return [{ by, weight: 'key', topic: 'commit', text }];
}
