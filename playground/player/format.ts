/** How messages, entries and effects are written in scenarios. */
import { unreachable } from '../../common/base/invariant.js';
import type {
  Effect,
  Entry,
  HardState,
  Envelope,
  LogPersisted,
  LogPosition,
  PeerMessage,
  RaftEvent,
} from '../../common/raft-types.js';

/** `3/t2` is index 3 in term 2. */
export const mark = ({ index, term }: LogPosition): string => `${index}/t${term}`;

const decoder = new TextDecoder();

/** A command's text, without the zeros that pad a large one. */
export function textOf(data: Uint8Array): string {
  const end = data.indexOf(0);
  return decoder.decode(end < 0 ? data : data.subarray(0, end));
}

export function dataOf(text: string, bytes_min: number): Uint8Array {
  const encoded = new TextEncoder().encode(text);
  const data = new Uint8Array(Math.max(encoded.length, bytes_min));
  data.set(encoded);
  return data;
}

export function entryWords(entry: Entry): string {
  if (entry.kind === 'empty') return `${mark(entry)} empty`;
  if (entry.kind === 'command') return `${mark(entry)} "${textOf(entry.data)}"`;
  const { voters, learners } = entry.configuration;
  const names = [...voters.map(({ id }) => `${id}`), ...learners.map(({ id }) => `${id}(learner)`)];
  return `${mark(entry)} members ${names.join(' ')}`;
}

const entriesWords = (entries: readonly Entry[]): string => `[${entries.map(entryWords).join(', ')}]`;

export function messageWords(message: PeerMessage | LogPersisted): string {
  const head = `${message.type} t${message.term}`;
  switch (message.type) {
    case 'log.persisted':
      return `${head} up to ${mark(message.lastLog)}`;
    case 'preVote':
      return `${head} last ${mark(message.lastLog)}`;
    case 'requestVote':
      return `${head} last ${mark(message.lastLog)}${message.leaderTransfer ? ' by transfer' : ''}`;
    case 'preVoteResponse':
    case 'requestVoteResponse':
      return `${head} ${message.voteGranted ? 'granted' : 'refused'}`;
    case 'appendEntries':
      return `${head} after ${mark(message.prevLog)} ${entriesWords(message.entries)} commit ${message.leaderCommit}`;
    case 'appendEntriesResponse':
      return `${head} up to ${message.matchIndex}`;
    case 'appendEntriesRejection': {
      const snapshot = message.needsSnapshot ? ', needs a snapshot' : '';
      return `${head} after ${message.prevLogIndex}, hint ${mark(message.hint)}${snapshot}`;
    }
    case 'heartbeat':
      return `${head} commit ${message.leaderCommit} round ${message.round}`;
    case 'heartbeatResponse':
      return `${head} round ${message.round}`;
    case 'installSnapshot':
      return `${head} at ${mark(message.snapshot)}`;
    case 'installSnapshotRejection':
      return `${head} at ${message.index}: ${message.reason}`;
    case 'readIndex':
      return `${head} read ${message.id}`;
    case 'readIndexResponse':
      return `${head} read ${message.id} ${message.index === null ? 'no index' : `index ${message.index}`}`;
    case 'logEndResponse':
      return `${head} last ${mark(message.lastLog)}${message.isLeader ? ', leads' : ''}`;
    case 'logEnd':
    case 'timeoutNow':
      return head;
    default:
      return unreachable(message);
  }
}

/** What a node's other actors report to its chart. */
export function reportWords(report: RaftEvent): string {
  if (report.type === 'snapshot.installed') return `has installed a snapshot at ${mark(report.lastIncluded)}`;
  if (report.type === 'snapshot.prepared') return `has a snapshot for ${report.to}`;
  if (report.type === 'state.flushed') return `has flushed ${report.index}`;
  return report.type;
}

const envelopeWords = ({ to, message }: Envelope): string => `->${to} ${messageWords(message)}`;

const hardStateWords = (state: HardState): string =>
  `t${state.currentTerm} vote ${state.votedFor ?? '-'} commit ${state.commitIndex}`;

/** One line for an effect; its messages on lines of their own. */
export function effectWords(effect: Effect): readonly string[] {
  switch (effect.type) {
    case 'persist': {
      const what = effect.entries.length === 0 ? '' : ` ${entriesWords(effect.entries)}`;
      return [
        `persist ${hardStateWords(effect.hardState)}${what} then`,
        ...effect.messages.map((envelope) => `  ${envelopeWords(envelope)}`),
      ];
    }
    case 'send':
      return effect.messages.map(envelopeWords);
    case 'apply':
      return [`apply ${entriesWords(effect.entries)}`];
    case 'confirmAppended':
      return [`confirm proposals ${effect.ids.join(' ')} from ${effect.first}/t${effect.term}`];
    case 'rejectProposals':
      return [`reject proposals ${effect.ids.join(' ')}: ${effect.reason}`];
    case 'answerRead':
      return [`answer read ${effect.id} at ${effect.index}`];
    case 'cancelReads':
      return [`cancel reads ${effect.ids.join(' ')}`];
    case 'startServing':
    case 'stopServing':
      return [`${effect.type} t${effect.term}`];
    case 'reportStatus':
      return [`report ${effect.role} t${effect.term}, leader ${effect.leader ?? '-'}`];
    case 'prepareSnapshot':
    case 'dropSnapshot':
      return [`${effect.type} for ${effect.to}`];
    case 'fetchSnapshot':
      return [`fetchSnapshot of ${effect.from} at ${mark(effect.snapshot)}`];
    case 'abandonSnapshot':
      return ['abandonSnapshot'];
    case 'trimLog':
      return [`trimLog up to ${mark(effect.lastIncluded)}`];
    case 'leaveCluster':
      return ['leaveCluster'];
    default:
      return unreachable(effect);
  }
}

/** A state with the state inside it, such as `leader.serving`. */
export const stateName = (value: string | object): string =>
  typeof value === 'string' ? value : Object.entries(value).flat().join('.');
