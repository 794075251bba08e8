/** Describes a step in plain sentences: what happened, and what changed because of it. */
import type { PeerMessage, RaftEvent } from '../../common/raft-types.js';
import type { Handled, Step } from '../player/session.js';
import type { MemberView } from '../player/view.js';

const messageTexts: Readonly<Record<PeerMessage['type'], string>> = {
  preVote: 'a request for a pre-vote',
  preVoteResponse: 'a pre-vote',
  requestVote: 'a request for a vote',
  requestVoteResponse: 'a vote',
  appendEntries: 'log entries',
  appendEntriesResponse: 'an acknowledgement of entries',
  appendEntriesRejection: 'a rejection of entries',
  heartbeat: 'a heartbeat',
  heartbeatResponse: 'an answer to a heartbeat',
  installSnapshot: 'the offer of a snapshot',
  installSnapshotRejection: 'a rejection of a snapshot',
  readIndex: 'a request for a read index',
  readIndexResponse: 'the answer to its request for a read index',
  timeoutNow: 'the order to start an election',
};

export const isPeerMessage = (event: RaftEvent): event is PeerMessage => event.type in messageTexts;

function messageText(message: PeerMessage): string {
  if ('voteGranted' in message && !message.voteGranted) return `a refusal of ${messageTexts[message.type]}`;
  if (message.type === 'appendEntries' && message.entries.length === 0) return 'the commit index';
  return messageTexts[message.type];
}

function eventText({ by, event, lines }: Handled): string {
  if (isPeerMessage(event) && event.from !== by)
    return `Member ${by} receives ${messageText(event)} from ${event.from}.`;
  if (isPeerMessage(event) || event.type === 'log.persisted') return `Member ${by} completes a write to its disk.`;
  if (event.type === 'tick') return `A timer of member ${by} expires.`;
  if (event.type === 'propose') return `A client proposes a write at member ${by}.`;
  if (event.type === 'clientRead') return `A client starts a read at member ${by}.`;
  return `Member ${lines[0]}.`;
}

function answerTexts({ by, lines }: Handled): readonly string[] {
  const answers = lines.map((line) => /^ +(answer|cancel|reject) (.*)/.exec(line)).filter((found) => found !== null);
  return answers.map(([, verb, rest = '']) => {
    if (verb === 'reject') return `Member ${by} rejects the proposal (${rest.split(': ')[1]}).`;
    return verb === 'cancel'
      ? `Member ${by} cancels the read.`
      : `Member ${by} answers ${rest.replace(' at ', ' at index ')}.`;
  });
}

function changeTexts(now: MemberView, before: MemberView = now): readonly string[] {
  const who = `Member ${now.id}`;
  if (now.isIsolated !== before.isIsolated) return [`${who} is ${now.isIsolated ? 'isolated' : 'connected again'}.`];
  if (now.role === 'stopped') return before.role === 'stopped' ? [] : [`${who} stops. Only its disk remains.`];
  if (before.role === 'stopped') return [`${who} restarts from its disk.`];
  if (now.role !== before.role) return [`${who} is now ${now.role} in term ${now.currentTerm}.`];
  return now.commitIndex > before.commitIndex ? [`${who} commits up to index ${now.commitIndex}.`] : [];
}

/** What a command does when no member reacts to it. */
function commandText({ move, side }: Step): string {
  const verb = move.command.replace('quietly ', '').split(' ')[0] ?? '';
  if (verb === 'drop') return 'The network drops the selected messages.';
  if (verb === 'delay') return 'The message waits until you deliver or drop it.';
  if (verb === 'damage') return 'The stopped member loses its applied state, but keeps its log.';
  if (verb === 'partition') {
    return side.length === 0 ? 'The partition ends.' : `A partition separates ${side.join(', ')} from the others.`;
  }
  return /^(tick|elapse|idle|wait|step|campaign)$/.test(verb) ? 'Time passes.' : 'No member handles an event.';
}

export function stepText(step: Step, before: Step | undefined): string {
  if (step.move.command.startsWith('nodes')) return 'A new cluster starts.';
  const events = [...new Set(step.events.map(eventText))];
  const sentences = [
    ...(events.length > 2 ? [`The members handle ${step.events.length} events.`] : events),
    ...step.events.flatMap(answerTexts),
    ...step.members.flatMap((member, i) => changeTexts(member, before?.members[i])),
  ];
  return sentences.join(' ') || commandText(step);
}
