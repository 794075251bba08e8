/** The playground's client: its writes and reads, and the answers that follow from the effects of the charts. */
import type { Effect, LogPosition, MemberId } from '../../common/raft-types.js';
import { index } from '../../common/raft-types.js';
import type { Handled } from './cluster.js';
import { textOf } from './format.js';
import type { MemberView } from './view.js';

export interface Request {
  readonly kind: 'write' | 'read';
  /** The id of the proposal or of the read. */
  readonly id: number;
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

/** The requests after a step. A request that the step did not change stays the same object. */
export function requestsAfter(
  earlier: readonly Request[],
  events: readonly Handled[],
  members: readonly MemberView[],
): readonly Request[] {
  let requests = earlier;
  for (const handled of events) {
    requests = [...requests, ...newRequests(handled)];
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

function newRequests({ by: to, event }: Handled): readonly Request[] {
  if (event.type === 'clientRead') return [{ kind: 'read', id: event.id, to, value: null, outcome: 'waiting' }];
  if (event.type !== 'propose') return [];
  return event.batch.map(({ id, data }) => ({ kind: 'write', id, to, value: textOf(data), outcome: 'waiting' }));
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
