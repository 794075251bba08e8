/** The playground's clients: their writes and reads, and the answers that follow from the effects of the charts. */
import type { Effect, LogPosition, MemberId } from '../../common/raft-types.js';
import { index, memberId } from '../../common/raft-types.js';
import type { Handled } from './cluster.js';
import { textOf } from './format.js';
import type { MemberView } from './view.js';

export interface Request {
  readonly kind: 'write' | 'read';
  /** The id of the proposal or of the read. */
  readonly id: number;
  readonly client: 'A' | 'B';
  readonly to: MemberId;
  /** What a write stores, or what a read has returned. */
  readonly value: string | null;
  /** A write is `unknown` if its member stopped or stepped down first: another leader may still commit it. */
  readonly outcome: 'waiting' | 'done' | 'failed' | 'unknown';
  /** Where the leader has appended a write. */
  readonly position?: LogPosition;
  /** A read is answered when its member has applied this index. */
  readonly readIndex?: number;
}

export interface Client {
  readonly name: string;
  readonly requests: readonly Request[];
  /** A member on its side of the network. */
  readonly near: MemberId;
}

/** Client A stays with the member that it asked last. The members that this one cannot reach have client B. */
const homeOf = (requests: readonly Request[]): MemberId =>
  requests.findLast(({ client }) => client === 'A')?.to ?? memberId(1n);

/** One client, or two once the network has split. */
export function clientsOf(requests: readonly Request[], members: readonly MemberView[]): readonly Client[] {
  const home = homeOf(requests);
  const ofA = requests.filter(({ client }) => client === 'A');
  const ofB = requests.filter(({ client }) => client === 'B');
  const away = ofB.at(-1)?.to ?? members.findLast(({ id, reaches }) => id !== home && !reaches.includes(home))?.id;
  if (away === undefined) return [{ name: 'Client', requests, near: home }];
  return [
    { name: 'Client A', requests: ofA, near: home },
    { name: 'Client B', requests: ofB, near: away },
  ];
}

/** The requests after a step. A request that the step did not change stays the same object. */
export function requestsAfter(
  earlier: readonly Request[],
  events: readonly Handled[],
  members: readonly MemberView[],
): readonly Request[] {
  let requests = earlier;
  for (const handled of events) {
    const home = homeOf(requests);
    const isNearHome =
      handled.by === home || members.some(({ id, reaches }) => id === handled.by && reaches.includes(home));
    requests = [...requests, ...newRequests(handled, isNearHome ? 'A' : 'B')];
    for (const effect of handled.effects) {
      requests = requests.map((request) => (waitsAt(request, handled.by) ? afterEffect(request, effect) : request));
    }
  }
  return requests.map((request) => {
    const member = members.find(({ id }) => waitsAt(request, id));
    return member === undefined ? request : afterStep(request, member);
  });
}

const waitsAt = (request: Request, id: MemberId): boolean => request.outcome === 'waiting' && request.to === id;

function newRequests({ by: to, event }: Handled, client: Request['client']): readonly Request[] {
  const sent = { client, to, outcome: 'waiting' } as const;
  if (event.type === 'clientRead') return [{ ...sent, kind: 'read', id: event.id, value: null }];
  if (event.type !== 'propose') return [];
  return event.batch.map(({ id, data }) => ({ ...sent, kind: 'write', id, value: textOf(data) }));
}

const afterEffect = (request: Request, effect: Effect): Request =>
  request.kind === 'write' ? writeAfter(request, effect) : readAfter(request, effect);

function writeAfter(write: Request, effect: Effect): Request {
  const offset = 'ids' in effect ? effect.ids.findIndex((id) => id === write.id) : -1;
  if (effect.type === 'rejectProposals' && offset >= 0) return { ...write, outcome: 'failed' };
  if (effect.type === 'confirmAppended' && offset >= 0) {
    return { ...write, position: { index: index(effect.first + offset), term: effect.term } };
  }
  if (effect.type === 'reportStatus' && effect.role !== 'leader') return { ...write, outcome: 'unknown' };
  const isOwn = (entry: LogPosition) => entry.index === write.position?.index && entry.term === write.position.term;
  if (effect.type === 'apply' && effect.entries.some(isOwn)) return { ...write, outcome: 'done' };
  return write;
}

function readAfter(read: Request, effect: Effect): Request {
  if (effect.type === 'answerRead' && effect.id === read.id) return { ...read, readIndex: effect.index };
  if (effect.type === 'cancelReads' && effect.ids.some((id) => id === read.id)) return { ...read, outcome: 'failed' };
  return read;
}

function afterStep(request: Request, member: MemberView): Request {
  if (member.role === 'stopped') return { ...request, outcome: request.kind === 'write' ? 'unknown' : 'failed' };
  const isReadable = request.readIndex !== undefined && request.readIndex <= member.appliedIndex;
  return isReadable ? { ...request, outcome: 'done', value: member.storedValue } : request;
}
