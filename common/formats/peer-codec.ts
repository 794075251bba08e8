/** Peer messages as tuples: [kind, from, term, …]. Entries are sent in the same bytes that the log holds. */
import {
  bytes,
  count,
  flag,
  id64,
  list,
  refuse,
  type Tuple,
  tuple,
  text,
  UnknownVersionError,
} from '../decoding/decode-checks.js';
import type { Entry, Index, LogPosition, PeerMessage, ReadId, Round, SnapshotOffer, Term } from '../raft-types.js';
import { decodeEntry, encodeEntry, pack, unpack } from './codec.js';
import { configurationFromTuple, configurationToTuple } from './configuration-codec.js';

const PEER_VERSION = 1;

export const indexOf = count as (value: unknown, what: string) => Index;
export const termOf = count as (value: unknown, what: string) => Term;

/** How a field is checked when it arrives, and how it is converted for sending, if at all. */
interface Field<Value> {
  readonly read: (value: unknown, what: string) => Value;
  readonly write?: (value: Value) => unknown;
}

const counter = <Count extends number>(): Field<Count> => ({ read: count as Field<Count>['read'] });
const index = counter<Index>();
const round = counter<Round>();
const id = counter<ReadId>();
const campaign = counter<number>();
const boot = counter<number>();
const yesOrNo: Field<boolean> = { read: flag };
const indexOrNull: Field<Index | null> = { read: (value, what) => (value === null ? null : indexOf(value, what)) };

const position: Field<LogPosition> = {
  read(value, what) {
    const [at, of] = tuple(value, 2, what);
    return { index: indexOf(at, what), term: termOf(of, what) };
  },
  write: (at) => [at.index, at.term],
};

const entries: Field<readonly Entry[]> = {
  read: (value, what) => list(value, what).map((entry) => decodeEntry(bytes(entry, what))),
  write: (all) => all.map(encodeEntry),
};

const snapshot: Field<SnapshotOffer> = {
  read(value, what) {
    const [name, size_bytes, at, of, configuration] = tuple(value, 5, what);
    return {
      id: text(name, 'snapshot.id'),
      size_bytes: count(size_bytes, 'snapshot.size_bytes'),
      index: indexOf(at, 'snapshot.index'),
      term: termOf(of, 'snapshot.term'),
      configuration: configurationFromTuple(configuration),
    };
  },
  write: (offer) => [offer.id, offer.size_bytes, offer.index, offer.term, configurationToTuple(offer.configuration)],
};

/** `inTransitAfter` is never sent: the leader's own transport adds it. */
type FieldsOf<Message> = {
  readonly [Name in Exclude<keyof Message, 'type' | 'from' | 'term' | 'inTransitAfter'>]: Field<Message[Name]>;
};

/** Each message's kind and further fields. Kinds are only ever added, and the fields are sent in this order. */
const formats: { readonly [Message in PeerMessage as Message['type']]: readonly [number, FieldsOf<Message>] } = {
  preVote: [1, { lastLog: position, campaign }],
  preVoteResponse: [2, { campaign, voteGranted: yesOrNo }],
  requestVote: [3, { lastLog: position, campaign, leaderTransfer: yesOrNo }],
  requestVoteResponse: [4, { campaign, voteGranted: yesOrNo }],
  appendEntries: [5, { prevLog: position, leaderCommit: index, entries }],
  appendEntriesResponse: [6, { matchIndex: index }],
  appendEntriesRejection: [7, { prevLogIndex: index, hint: position, needsSnapshot: yesOrNo }],
  heartbeat: [8, { leaderCommit: index, round }],
  heartbeatResponse: [9, { round }],
  installSnapshot: [10, { snapshot }],
  installSnapshotRejection: [11, { index, reason: { read: text } }],
  readIndex: [12, { id }],
  readIndexResponse: [13, { id, index: indexOrNull }],
  timeoutNow: [14, {}],
  logEnd: [15, { boot }],
  logEndResponse: [16, { boot, lastLog: position, isLeader: yesOrNo }],
};

const byKind = new Map<unknown, { readonly type: string; readonly fields: readonly [string, Field<unknown>][] }>(
  Object.entries(formats).map(([type, [kind, fields]]) => [kind, { type, fields: Object.entries(fields) }]),
);

function messageToTuple(message: PeerMessage): Tuple {
  const [kind] = formats[message.type];
  const values: unknown[] = [kind, message.from, message.term];
  for (const [name, { write }] of byKind.get(kind)?.fields ?? []) {
    const value = message[name as keyof PeerMessage];
    values.push(write === undefined ? value : write(value));
  }
  return values;
}

function messageFromTuple(value: unknown): PeerMessage {
  const values = list(value, 'peer message');
  const { type, fields } =
    byKind.get(values[0]) ?? refuse('peer message', `a kind from 1 to ${byKind.size}`, values[0]);
  const [, from, term, ...rest] = tuple(values, 3 + fields.length, type);
  const message: Record<string, unknown> = { type, from: id64(from, 'from'), term: termOf(term, 'term') };
  for (const [name, { read }] of fields) message[name] = read(rest.shift(), name);
  return message as unknown as PeerMessage;
}

/** The payload of one frame. */
export const encodePeerMessages = (messages: readonly PeerMessage[]): Uint8Array =>
  pack([PEER_VERSION, messages.map(messageToTuple)]);

/** A wrong shape is refused by a DecodeError. Entries are views of `payload`, and keep it alive. */
export function decodePeerMessages(payload: Uint8Array): PeerMessage[] {
  const values = list(unpack(payload), 'peer frame');
  const version = count(values[0], 'peer frame.version');
  if (version !== PEER_VERSION) throw new UnknownVersionError('peer frame', version, PEER_VERSION);
  return list(tuple(values, 2, 'peer frame')[1], 'peer frame.messages').map(messageFromTuple);
}
