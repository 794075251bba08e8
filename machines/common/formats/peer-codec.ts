/** Peer messages as tuples: [kind, from, term, …]. Entries are sent in the same bytes that the log holds. */
import { unreachable } from '../base/invariant.js';
import { bytes, count, flag, id64, list, refuse, type Tuple, tuple, text } from './decode-checks.js';
import type { Entry, Index, Mark, MemberId, PeerMessage, ReadId, Round, SnapshotOffer, Term } from '../raft-types.js';
import { configurationFromTuple, configurationToTuple } from './configuration-codec.js';

/** Numbers on the wire: only ever added to. */
const kinds = {
  'preVote.asked': 1,
  'preVote.answered': 2,
  'vote.asked': 3,
  'vote.answered': 4,
  'append.sent': 5,
  'append.accepted': 6,
  'append.refused': 7,
  'heartbeat.sent': 8,
  'heartbeat.answered': 9,
  'snapshot.offered': 10,
  'snapshot.refused': 11,
  'readIndex.asked': 12,
  'readIndex.answered': 13,
  'campaign.asked': 14,
} as const satisfies Record<PeerMessage['type'], number>;
const types = new Map<unknown, PeerMessage['type']>(
  Object.entries(kinds).map(([type, number]) => [number, type as PeerMessage['type']]),
);

export const indexOf = (value: unknown, what: string): Index => count(value, what) as Index;
export const termOf = (value: unknown, what: string): Term => count(value, what) as Term;
const markToTuple = (mark: Mark): Tuple => [mark.index, mark.term];

function markFromTuple(value: unknown, what: string): Mark {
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
    case 'preVote.asked':
      return [markToTuple(message.last), message.campaign];
    case 'vote.asked':
      return [markToTuple(message.last), message.campaign, message.transfer];
    case 'preVote.answered':
    case 'vote.answered':
      return [message.campaign, message.granted];
    case 'append.sent':
      return [markToTuple(message.previous), message.commit, message.entries.map(encodeEntry)];
    case 'append.accepted':
      return [message.upTo];
    case 'append.refused':
      return [message.previous, markToTuple(message.hint), message.needsSnapshot];
    case 'heartbeat.sent':
      return [message.commit, message.round];
    case 'heartbeat.answered':
      return [message.round];
    case 'snapshot.offered':
      return [offerToTuple(message.snapshot)];
    case 'snapshot.refused':
      return [message.index, message.reason];
    case 'readIndex.asked':
      return [message.id];
    case 'readIndex.answered':
      return [message.id, message.index];
    case 'campaign.asked':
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
    case 'preVote.asked':
      body(2);
      return { type, from, term, last: markFromTuple(a, `${type}.last`), campaign: count(b, `${type}.campaign`) };
    case 'vote.asked': {
      body(3);
      const last = markFromTuple(a, `${type}.last`);
      return { type, from, term, last, campaign: count(b, `${type}.campaign`), transfer: flag(c, `${type}.transfer`) };
    }
    case 'preVote.answered':
    case 'vote.answered':
      body(2);
      return { type, from, term, campaign: count(a, `${type}.campaign`), granted: flag(b, `${type}.granted`) };
    case 'append.sent': {
      body(3);
      const previous = markFromTuple(a, `${type}.previous`);
      const entries = list(c, `${type}.entries`).map((entry) => decodeEntry(bytes(entry, `${type}.entry`)));
      return { type, from, term, previous, commit: indexOf(b, `${type}.commit`), entries };
    }
    case 'append.accepted':
      body(1);
      return { type, from, term, upTo: indexOf(a, `${type}.upTo`) };
    case 'append.refused': {
      body(3);
      const [previous, hint] = [indexOf(a, `${type}.previous`), markFromTuple(b, `${type}.hint`)];
      return { type, from, term, previous, hint, needsSnapshot: flag(c, `${type}.needsSnapshot`) };
    }
    case 'heartbeat.sent':
      body(2);
      return { type, from, term, commit: indexOf(a, `${type}.commit`), round: count(b, `${type}.round`) as Round };
    case 'heartbeat.answered':
      body(1);
      return { type, from, term, round: count(a, `${type}.round`) as Round };
    case 'snapshot.offered':
      body(1);
      return { type, from, term, snapshot: offerFromTuple(a) };
    case 'snapshot.refused':
      body(2);
      return { type, from, term, index: indexOf(a, `${type}.index`), reason: text(b, `${type}.reason`) };
    case 'readIndex.asked':
      body(1);
      return { type, from, term, id: count(a, `${type}.id`) as ReadId };
    case 'readIndex.answered': {
      body(2);
      const id = count(a, `${type}.id`) as ReadId;
      return { type, from, term, id, index: b === null ? null : indexOf(b, `${type}.index`) };
    }
    case 'campaign.asked':
      body(0);
      return { type, from, term };
    default:
      return unreachable(type);
  }
}
