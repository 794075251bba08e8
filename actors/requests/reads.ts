/** Pending reads. Each waits for a read index, then for the state to reach that index, then for its handler. */
import type { Header } from '../../common/api/store-types.js';
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import { index, type Index, type ReadId, bootCount } from '../../common/raft-types.js';
import type { PendingRequest, Result } from '../../transport/ports/client-api.js';
import type { Failures } from './failures.js';
import { headerOf } from '../status/header.js';
import { countRead } from '../stats/metric-counters.js';
import type { Group } from './writes.js';
import { handleRead, ofKeys, type ReadContext, withoutState } from './read-handlers.js';
import { TransientMap } from '../../common/base/transient-map.js';
import { denial } from '../../machines/guard.js';
import { postIfOpen } from '../dispatch.js';
import { indexOf } from '../../common/api/principal.js';
import { isHeaderProbe } from '../../common/api/default-requests.js';

interface PendingRead {
  readonly pending: PendingRequest;
  readonly deadline_ms: number;
  /** The write of the same message that came before it. */
  readonly after: Group['last'];
  index: Index;
}

export interface Reads {
  readonly of: ReadContext & {
    readonly failures: Failures;
    /** Has the applied changes flushed now, because a read waits for them. */
    readonly requestFlush: () => void;
  };
  nextId: number;
  wasAdmitted: boolean;
  /** The state is flushed up to here. */
  flushed: Index;
  /** It is applied in memory up to here. */
  applied: Index;
  /** The highest index whose effects this member has shown, in an answer or to a watcher. */
  answered: Index;
  gathered: PendingRead[];
  readonly inFlight: TransientMap<ReadId, readonly PendingRead[]>;
  waiting: PendingRead[];
  /** The header of the last answer. */
  header: Header | null;
  /** The number of reads whose handlers are running. */
  serving: number;
}

export const openReads = (of: Reads['of']): Reads => ({
  of,
  // [safety] Ids from before a restart are not reused, because an answer to one may still be in flight.
  nextId: bootCount(of.self.epoch) * 2 ** 32 + 1,
  wasAdmitted: false,
  flushed: of.applied,
  applied: of.applied,
  // Anything known to be committed may have been answered before the restart.
  answered: of.committed,
  gathered: [],
  inFlight: new TransientMap(),
  waiting: [],
  header: null,
  serving: 0,
});

export function readsWaiting({ inFlight, gathered, waiting, serving }: Reads): number {
  let count = gathered.length + waiting.length + serving;
  if (inFlight.size > 0) for (const batch of inFlight.values()) count += batch.length;
  return count;
}

/** [safety] A member that began empty passes through states from before its time, in which auth may be off. */
export function checkAdmitted(reads: Reads): boolean {
  reads.wasAdmitted ||= reads.of.ports.kv.hasAdmitted(reads.of.self.member.id);
  return reads.wasAdmitted;
}

export function addRead(
  reads: Reads,
  pending: PendingRequest,
  route: 'readIndex' | 'local',
  now_ms: number,
  group: Group,
): void {
  const read: PendingRead = { pending, deadline_ms: now_ms + pending.timeout_ms, after: group.last, index: index(0) };
  if (route === 'readIndex') {
    reads.gathered.push(read);
    return;
  }
  serveWhenReached(reads, read, localIndex(reads, pending));
  if (read.index > reads.applied) postIfOpen(reads.of.system, 'peers', { type: 'waiting' });
}

/** [safety] No read is older than this member's earlier answers, or than the index that the client has seen. */
const localIndex = ({ answered, applied }: Reads, { request: { op }, after_index = 0 }: PendingRequest): Index =>
  index(withoutState.has(op) ? 0 : Math.max(answered, after_index, ofKeys.has(op) ? applied : 0));

/**
 * A read index costs every member as much as dozens of the reads that share it, so only one is requested at a time.
 * Reads that arrive meanwhile share the next.
 */
export const isReadIndexDue = ({ inFlight }: Reads): boolean => inFlight.size === 0;

/**
 * All reads that are taken share one id, which is never used again. While writes wait, so do the reads that came behind
 * them.
 */
export function takeReads(reads: Reads, now_ms: number, writesWait: boolean): ReadId | null {
  const all = keepWaiting(reads.gathered, now_ms);
  const stays = (read: PendingRead): boolean => writesWait && read.after !== null;
  const batch = all.filter((read) => !stays(read));
  reads.gathered = all.filter(stays);
  if (batch.length === 0) return null;
  const id = reads.nextId as ReadId;
  reads.nextId++;
  reads.inFlight.set(id, batch);
  return id;
}

export function serveIndexed(reads: Reads, id: ReadId, upTo: Index): void {
  const batch = reads.inFlight.get(id) ?? [];
  reads.inFlight.delete(id);
  for (const read of batch) {
    serveWhenReached(reads, read, index(Math.max(upTo, read.after?.index ?? 0, reads.answered)));
  }
}

/** Fails the reads whose read index request was overtaken by a change of leader. */
export function cancelReads(reads: Reads, ids: readonly ReadId[]): void {
  const leader = reads.of.memberState.raftStatus?.leader ?? null;
  const error = errorOf(leader === null ? 'NoLeader' : 'LeaderChanged');
  reads.of.ports.vitals.counts.read_indexes_failed += ids.length;
  for (const id of ids) {
    for (const read of reads.inFlight.get(id) ?? []) refuse(read, error);
    reads.inFlight.delete(id);
  }
}

/** [safety] No later read of this member is answered from before this index. */
export function noteShown(reads: Reads, at: Index, revision: number): void {
  const { memberState } = reads.of;
  if (at > reads.answered) reads.answered = at;
  if (revision > memberState.shown_revision) memberState.shown_revision = revision;
}

export function serveApplied(reads: Reads, upTo: Index): void {
  if (upTo > reads.applied) reads.applied = upTo;
  if (reads.waiting.length === 0) return;
  const { waiting } = reads;
  reads.waiting = [];
  for (const read of waiting) if (!tryToServe(reads, read)) reads.waiting.push(read);
  if (reads.waiting.some((read) => read.index <= reads.applied)) reads.of.requestFlush();
}

export function serveFlushed(reads: Reads, upTo: Index): void {
  if (upTo > reads.flushed) reads.flushed = upTo;
  serveApplied(reads, upTo);
}

export function expireReads(reads: Reads, now_ms: number): void {
  reads.waiting = keepWaiting(reads.waiting, now_ms);
  for (const [id, batch] of reads.inFlight) {
    const kept = keepWaiting(batch, now_ms);
    if (kept.length === 0) {
      reads.inFlight.delete(id);
      reads.of.ports.vitals.counts.read_indexes_failed++;
    } else if (kept.length < batch.length) reads.inFlight.set(id, kept);
  }
}

function keepWaiting(batch: readonly PendingRead[], now_ms: number): PendingRead[] {
  return batch.filter((read) => {
    if (read.deadline_ms > now_ms) return true;
    refuse(read, errorOf('Timeout'));
    return false;
  });
}

function serveWhenReached(reads: Reads, read: PendingRead, upTo: Index): void {
  read.index = index(Math.max(upTo, indexOf(read.pending.principal)));
  if (tryToServe(reads, read)) return;
  // If the read before it waits for a flush, the end of that one asks for the next.
  const isRequested = (reads.waiting.at(-1)?.index ?? Infinity) <= reads.applied;
  reads.waiting.push(read);
  if (read.index <= reads.applied && !isRequested) reads.of.requestFlush();
}

/**
 * Every read passes here. [safety] None is answered before the state it promises is applied. That is enough for a
 * timeline, and for a single key in memory; all other reads wait until it is flushed too.
 */
function tryToServe(reads: Reads, read: PendingRead): boolean {
  if (read.index > reads.applied) return false;
  const { request, principal } = read.pending;
  try {
    if (!checkAdmitted(reads) && !withoutState.has(request.op)) return false;
    const denied = denial(reads.of.ports.kv, principal, request);
    if (denied !== null && !(request.op === 'kv.range' && isHeaderProbe(request.body))) throw denied;
    if (request.op === 'kv.timeline') {
      answerAt(reads, read, reads.applied, handleRead(read.pending, reads.of, reads.applied) as Result);
      return true;
    }
    const cached = denied === null ? fromCache(reads, read) : headerOnly(reads);
    if (cached !== null) {
      noteShown(reads, cached.index, cached.result.revision);
      answerAt(reads, read, cached.index, { op: 'kv.range', body: cached.result });
    } else if (read.index > reads.flushed) return false;
    else serve(reads, read);
  } catch (error) {
    reads.of.failures.fail(read.pending, error);
  }
  return true;
}

/** [safety] Of the applied state: the flushed one may be older than the read index. */
function headerOnly({ of }: Reads) {
  const { index: at, revision } = of.ports.kv.unflushed(Infinity);
  return { index: at, result: { revision, kvs: [], more: false, count: 0 } };
}

function answerAt(reads: Reads, read: PendingRead, at: Index, result: Result): void {
  countRead(reads.of.ports.vitals.counts, result);
  reads.of.failures.answer(read.pending, { ok: true, header: headerAt(reads, at, result), result });
}

/** The result of a range that memory has, or null. */
function fromCache({ of }: Reads, { pending: { request, tally }, index: at }: PendingRead) {
  return request.op === 'kv.range' ? of.ports.kv.rangeCached(request.body, at, tally) : null;
}

function serve(reads: Reads, read: PendingRead): void {
  const at = reads.flushed;
  const result = handleRead(read.pending, reads.of, at);
  if (!(result instanceof Promise)) return answerAt(reads, read, at, result);
  reads.serving++;
  result
    .finally(() => {
      reads.serving--;
    })
    .then((fetched) => answerAt(reads, read, at, fetched))
    .catch((error: unknown) => reads.of.failures.fail(read.pending, error));
}

/** Reads of one turn have one header. */
export function headerAt(reads: Reads, at: Index, result: Result): Header {
  const { cluster, self, memberState, ports } = reads.of;
  const revision = 'revision' in result.body ? result.body.revision : ports.kv.status.revision;
  const last = reads.header;
  if (last?.revision === revision && last.raft_index === at && last.raft_term === memberState.term) return last;
  reads.header = headerOf(cluster, self.member.id, revision, memberState.term, at, ports.kv);
  return reads.header;
}

const refuse = (read: PendingRead, error: QuorateError): void => read.pending.answer({ ok: false, error });
