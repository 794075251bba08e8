/** Pending reads. Each waits for a read index, then for the state to reach that index, then for its handler. */
import type { Header } from '../../../common/api/store-types.js';
import { errorOf, type QuorateError } from '../../../common/api/errors.js';
import { index, type Index, type ReadId, bootCount } from '../../../common/raft-types.js';
import type { PendingRequest, Result } from '../../../transport/ports/client-api.js';
import type { Failures } from '../failures.js';
import { headerOf } from '../../shared/header.js';
import { countRead } from '../../shared/metric-counters.js';
import type { Group } from '../writes.js';
import { handleRead, type ReadContext, withoutState } from './handlers.js';
import { TransientMap } from '../../../common/base/transient-map.js';
import { denial } from '../../../machines/guard.js';
import { postIfOpen } from '../../shared/messages/dispatch.js';
import { indexOf } from '../../../common/api/principal.js';
import { isHeaderProbe } from '../../../common/api/default-requests.js';
import { newTally, type Tally } from '../../../common/api/cost.js';
import { RunningReads } from './running-reads.js';

interface PendingRead {
  readonly pending: PendingRequest;
  readonly deadline_ms: number;
  /** The last write that preceded this read in the same message. */
  readonly after: Group['last'];
  index: Index;
}

export interface Reads {
  readonly of: ReadContext & { readonly failures: Failures };
  nextId: number;
  wasAdmitted: boolean;
  /** The last index that the apply actor has reported. The store may already be further. */
  applied: Index;
  gathered: PendingRead[];
  readonly inFlight: TransientMap<ReadId, readonly PendingRead[]>;
  waiting: PendingRead[];
  /** The header of the last answer. */
  header: Header | null;
  readonly running: RunningReads;
}

export const openReads = (of: Reads['of']): Reads => ({
  of,
  // [safety] Ids from before a restart are not reused, because an answer to one may still be in flight.
  nextId: bootCount(of.self.epoch) * 2 ** 32 + 1,
  wasAdmitted: false,
  applied: of.applied,
  gathered: [],
  inFlight: new TransientMap(),
  waiting: [],
  header: null,
  running: new RunningReads(),
});

export function readsWaiting({ inFlight, gathered, waiting, running }: Reads): number {
  let count = gathered.length + waiting.length + running.size;
  if (inFlight.size > 0) for (const batch of inFlight.values()) count += batch.length;
  return count;
}

/** [safety] A new member replays states from before it joined, in which auth may still be disabled. */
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
  // [safety] No read is older than what the client has seen, or what this member may have served before it restarted.
  const oldest = Math.max(reads.of.committed, pending.after_index ?? 0);
  serveWhenReached(reads, read, withoutState.has(pending.request.op) ? 0 : oldest);
  if (read.index > reads.applied) postIfOpen(reads.of.system, 'peers', { type: 'waiting' });
}

/**
 * Groups the gathered reads under one new id. If writes are being held back, so are the reads that followed them in the
 * same message.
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
    serveWhenReached(reads, read, Math.max(upTo, read.after?.index ?? 0, reads.of.committed));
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

export function serveApplied(reads: Reads, upTo: Index): void {
  if (upTo > reads.applied) reads.applied = upTo;
  if (reads.waiting.length === 0) return;
  const { waiting } = reads;
  reads.waiting = [];
  for (const read of waiting) if (!tryToServe(reads, read)) reads.waiting.push(read);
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

function serveWhenReached(reads: Reads, read: PendingRead, upTo: number): void {
  read.index = index(Math.max(upTo, indexOf(read.pending.principal)));
  if (!tryToServe(reads, read)) reads.waiting.push(read);
}

/** Every read passes through here. [safety] None is served before its index is applied. */
function tryToServe(reads: Reads, { index: needed, pending }: PendingRead): boolean {
  if (needed > reads.applied) return false;
  try {
    if (!checkAdmitted(reads) && !withoutState.has(pending.request.op)) return false;
    serve(reads, pending);
  } catch (error) {
    reads.of.failures.fail(pending, error);
  }
  return true;
}

function serve(reads: Reads, pending: PendingRequest): void {
  const { ports, failures } = reads.of;
  // [safety] Read in the same step as the handler's revision, because clients use it to detect stale answers.
  const at = index(ports.kv.applied.index);
  const answer = (result: Result): void => {
    countRead(ports.vitals.counts, result);
    failures.answer(pending, { ok: true, header: headerAt(reads, at, result), result });
  };
  const { tally = newTally() } = pending;
  const result = resultOf(reads, pending, at, tally);
  if (!(result instanceof Promise)) return answer(result);
  reads.running
    .track(pending, tally, result)
    .then(answer)
    .catch((error: unknown) => failures.fail(pending, error));
}

/** A caller without rights may still probe for the current revision. */
function resultOf({ of }: Reads, pending: PendingRequest, at: Index, tally: Tally): Result | Promise<Result> {
  const { request, principal } = pending;
  const denied = denial(of.ports.kv, principal, request);
  if (denied === null) return handleRead(pending, of, at, tally);
  if (request.op !== 'kv.range' || !isHeaderProbe(request.body)) throw denied;
  return { op: request.op, body: { revision: of.ports.kv.status.revision, kvs: [], more: false, count: 0 } };
}

/** Consecutive answers from the same state share one header object. */
export function headerAt(reads: Reads, at: Index, result: Result): Header {
  const { cluster, self, memberState, ports } = reads.of;
  const revision = 'revision' in result.body ? result.body.revision : ports.kv.status.revision;
  const last = reads.header;
  if (last?.revision === revision && last.raft_index === at && last.raft_term === memberState.term) return last;
  reads.header = headerOf(cluster, self.member.id, revision, memberState.term, at, ports.kv);
  return reads.header;
}

const refuse = (read: PendingRead, error: QuorateError): void => read.pending.answer({ ok: false, error });
