/** Peer messages as tuples: [kind, from, term, …]. Entries are sent in the same bytes that the log holds. */
import { unreachable } from '../base/invariant.js';
import { bytes, count, flag, id64, list, refuse, type Tuple, tuple, text } from '../decoding/decode-checks.js';
import type {
  Entry,
  Index,
  LogPosition,
  MemberId,
  PeerMessage,
  ReadId,
  Round,
  SnapshotOffer,
  Term,
} from '../raft-types.js';
import { configurationFromTuple, configurationToTuple } from './configuration-codec.js';

/** Numbers on the wire: only ever added to. */
const kinds = {
  preVote: 1,
  preVoteResponse: 2,
  requestVote: 3,
  requestVoteResponse: 4,
  appendEntries: 5,
  appendEntriesResponse: 6,
  appendEntriesRejection: 7,
  heartbeat: 8,
  heartbeatResponse: 9,
  installSnapshot: 10,
  installSnapshotRejection: 11,
  readIndex: 12,
  readIndexResponse: 13,
  timeoutNow: 14,
} as const satisfies Record<PeerMessage['type'], number>;
const types = new Map<unknown, PeerMessage['type']>(
  Object.entries(kinds).map(([type, number]) => [number, type as PeerMessage['type']]),
);

export const indexOf = (value: unknown, what: string): Index => count(value, what) as Index;
export const termOf = (value: unknown, what: string): Term => count(value, what) as Term;
const positionToTuple = ({ index, term }: LogPosition): Tuple => [index, term];

function positionFromTuple(value: unknown, what: string): LogPosition {
  const [at, of] = tuple(value, 2, what);
  return { index: indexOf(at, what), term: termOf(of, what) };
}

const offerToTuple = (offer: SnapshotOffer): Tuple => [
  offer.id,
  offer.size_bytes,
  offer.index,
  offer.term,
  configurationToTuple(offer.configuration),
];

function offerFromTuple(value: unknown): SnapshotOffer {
  const [id, size_bytes, at, of, configuration] = tuple(value, 5, 'snapshot');
  return {
    id: text(id, 'snapshot.id'),
    size_bytes: count(size_bytes, 'snapshot.size_bytes'),
    index: indexOf(at, 'snapshot.index'),
    term: termOf(of, 'snapshot.term'),
    configuration: configurationFromTuple(configuration),
  };
}

export function messageToTuple(message: PeerMessage, encodeEntry: (entry: Entry) => Uint8Array): Tuple {
  return [kinds[message.type], message.from, message.term, ...bodyOf(message, encodeEntry)];
}

function bodyOf(message: PeerMessage, encodeEntry: (entry: Entry) => Uint8Array): Tuple {
  switch (message.type) {
    case 'preVote':
      return [positionToTuple(message.lastLog), message.campaign];
    case 'requestVote':
      return [positionToTuple(message.lastLog), message.campaign, message.leaderTransfer];
    case 'preVoteResponse':
    case 'requestVoteResponse':
      return [message.campaign, message.voteGranted];
    case 'appendEntries':
      return [positionToTuple(message.prevLog), message.leaderCommit, message.entries.map(encodeEntry)];
    case 'appendEntriesResponse':
      return [message.matchIndex];
    case 'appendEntriesRejection':
      return [message.prevLogIndex, positionToTuple(message.hint), message.needsSnapshot];
    case 'heartbeat':
      return [message.leaderCommit, message.round];
    case 'heartbeatResponse':
      return [message.round];
    case 'installSnapshot':
      return [offerToTuple(message.snapshot)];
    case 'installSnapshotRejection':
      return [message.index, message.reason];
    case 'readIndex':
      return [message.id];
    case 'readIndexResponse':
      return [message.id, message.index];
    case 'timeoutNow':
      return [];
    default:
      return unreachable(message);
  }
}

/** `value` may be anything: a wrong shape is refused by a DecodeError. */
export function messageFromTuple(value: unknown, decodeEntry: (bytes: Uint8Array) => Entry): PeerMessage {
  const values = list(value, 'peer message');
  const type = types.get(values[0]);
  if (type === undefined) return refuse('peer message', `a kind from 1 to ${types.size}`, values[0]);
  const from = id64(values[1], `${type}.from`) as MemberId;
  const term = termOf(values[2], `${type}.term`);
  const [, , , a, b, c] = values;
  const body = (length: number): Tuple => tuple(values, length + 3, type);
  switch (type) {
    case 'preVote':
    case 'requestVote': {
      body(type === 'preVote' ? 2 : 3);
      const lastLog = positionFromTuple(a, `${type}.lastLog`);
      const campaign = count(b, `${type}.campaign`);
      if (type === 'preVote') return { type, from, term, lastLog, campaign };
      return { type, from, term, lastLog, campaign, leaderTransfer: flag(c, `${type}.leaderTransfer`) };
    }
    case 'preVoteResponse':
    case 'requestVoteResponse':
      body(2);
      return { type, from, term, campaign: count(a, `${type}.campaign`), voteGranted: flag(b, `${type}.voteGranted`) };
    case 'appendEntries': {
      body(3);
      const prevLog = positionFromTuple(a, `${type}.prevLog`);
      const entries = list(c, `${type}.entries`).map((entry) => decodeEntry(bytes(entry, `${type}.entry`)));
      return { type, from, term, prevLog, leaderCommit: indexOf(b, `${type}.leaderCommit`), entries };
    }
    case 'appendEntriesResponse':
      body(1);
      return { type, from, term, matchIndex: indexOf(a, `${type}.matchIndex`) };
    case 'appendEntriesRejection': {
      body(3);
      const prevLogIndex = indexOf(a, `${type}.prevLogIndex`);
      const hint = positionFromTuple(b, `${type}.hint`);
      return { type, from, term, prevLogIndex, hint, needsSnapshot: flag(c, `${type}.needsSnapshot`) };
    }
    case 'heartbeat': {
      body(2);
      const leaderCommit = indexOf(a, `${type}.leaderCommit`);
      return { type, from, term, leaderCommit, round: count(b, `${type}.round`) as Round };
    }
    case 'heartbeatResponse':
      body(1);
      return { type, from, term, round: count(a, `${type}.round`) as Round };
    case 'installSnapshot':
      body(1);
      return { type, from, term, snapshot: offerFromTuple(a) };
    case 'installSnapshotRejection':
      body(2);
      return { type, from, term, index: indexOf(a, `${type}.index`), reason: text(b, `${type}.reason`) };
    case 'readIndex':
      body(1);
      return { type, from, term, id: count(a, `${type}.id`) as ReadId };
    case 'readIndexResponse': {
      body(2);
      const id = count(a, `${type}.id`) as ReadId;
      return { type, from, term, id, index: b === null ? null : indexOf(b, `${type}.index`) };
    }
    case 'timeoutNow':
      body(0);
      return { type, from, term };
    default:
      return unreachable(type);
  }
}
