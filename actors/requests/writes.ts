/** Pending writes. Each is gathered, proposed, appended, and answered when its entry is applied. */
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import { index, type Index, type Proposal, type ProposalId, type Term } from '../../common/raft-types.js';
import { compareBytes } from '../../common/base/bytes.js';
import type { AppliedEntry } from '../../store/ports.js';
import type { ProposalResult } from '../shared/messages/proposals.js';
import type { Counts } from '../shared/ports.js';
import { TransientMap } from '../../common/base/transient-map.js';

/** The origin of a write: a client, or the node itself. */
export interface Writer {
  readonly timeout_ms: number;
  done(outcome: ProposalResult): void;
  /** Frees what was reserved for the write. After a timeout, that is once its entry is applied or replaced. */
  readonly release?: (() => void) | undefined;
}

export interface PendingWrite {
  readonly writer: Writer;
  readonly id: ProposalId;
  readonly term: Term;
  readonly data: Uint8Array;
  readonly deadline_ms: number;
  /** Its log index; null until Raft has appended it. */
  index: Index | null;
}

/** All that is kept of a write that has timed out. Its writer would keep the decoded request in memory. */
interface OverdueWrite extends Pick<PendingWrite, 'term' | 'data'> {
  readonly index: Index;
  readonly writer: Pick<Writer, 'release'>;
}

/** The requests of one message. A read sees the earlier writes of its message. */
export interface Group {
  last: { readonly index: Index | null } | null;
}

export interface Writes {
  next: number;
  gathered: PendingWrite[];
  readonly proposed: TransientMap<ProposalId, PendingWrite>;
  /** The bytes of the commands that are not applied yet. */
  bytes: number;
  /** Appended, and not yet applied. */
  readonly appended: TransientMap<Index, PendingWrite>;
  /** Appended and timed out. They will still be applied, so they count as a backlog. */
  readonly overdue: OverdueWrite[];
  /** The number of proposals without an outcome, in the latest term that had any. */
  inFlight: { readonly term: Term; count: number };
  readonly counts: Pick<Counts, 'proposals_failed'>;
}

export const openWrites = (counts: Writes['counts']): Writes => ({
  next: 1,
  gathered: [],
  bytes: 0,
  proposed: new TransientMap(),
  appended: new TransientMap(),
  overdue: [],
  inFlight: { term: 0 as Term, count: 0 },
  counts,
});

export const writesWaiting = (writes: Writes): number =>
  writes.gathered.length + writes.proposed.size + writes.appended.size;

export function gatherWrite(
  writes: Writes,
  writer: Writer,
  term: Term,
  data: Uint8Array,
  now_ms: number,
): PendingWrite {
  const id = writes.next as ProposalId;
  writes.next++;
  const write: PendingWrite = { writer, id, term, data, deadline_ms: now_ms + writer.timeout_ms, index: null };
  writes.gathered.push(write);
  writes.bytes += data.length;
  return write;
}

/** Below this size, replicating a retry again is cheaper than searching for the pending original. */
const LARGE_BYTES = 64 * 1024;

interface LargeWrite {
  readonly write: PendingWrite;
  readonly others: Writer[];
}

export type Repeats = Set<LargeWrite>;

/**
 * Like gatherWrite, but the retry of a large pending write joins it instead of being replicated again. `data` holds the
 * request's id, so equal bytes in the same term are the same request.
 */
export const gatherOnce =
  (repeats: Repeats): typeof gatherWrite =>
  (writes, writer, term, data, now_ms) => {
    if (data.length < LARGE_BYTES) return gatherWrite(writes, writer, term, data, now_ms);
    for (const { write, others } of repeats) {
      if (write.term !== term || write.data.length !== data.length || compareBytes(write.data, data) !== 0) continue;
      others.push(writer);
      writer.release?.();
      return write;
    }
    const others: Writer[] = [];
    const done = (outcome: ProposalResult): void => {
      repeats.delete(large);
      for (const each of [writer, ...others]) each.done(outcome);
    };
    const large = { write: gatherWrite(writes, { ...writer, done }, term, data, now_ms), others };
    repeats.add(large);
    return large.write;
  };

/** Takes the gathered writes, by term. Those that timed out during a stall are dropped. */
export function takeWrites(writes: Writes, now_ms: number): ReadonlyMap<Term, readonly Proposal[]> {
  const batches = new Map<Term, Proposal[]>();
  for (const write of writes.gathered) {
    if (write.term !== writes.inFlight.term) writes.inFlight = { term: write.term, count: 0 };
    writes.inFlight.count++;
    if (write.deadline_ms <= now_ms) {
      end(writes, write, timedOut(false));
      continue;
    }
    writes.proposed.set(write.id, write);
    const proposal = { id: write.id, data: write.data };
    const batch = batches.get(write.term);
    if (batch) batch.push(proposal);
    else batches.set(write.term, [proposal]);
  }
  writes.gathered = [];
  return batches;
}

export function markAppended(writes: Writes, ids: readonly ProposalId[], first: Index): void {
  ids.forEach((id, offset) => {
    const write = writes.proposed.get(id);
    if (!write) return;
    writes.proposed.delete(id);
    write.index = index(first + offset);
    const overwritten = writes.appended.get(write.index);
    if (overwritten) end(writes, overwritten, lost);
    writes.appended.set(write.index, write);
  });
}

/** Fails proposals that Raft rejected. This node has not appended them, and never will. */
export function refuseWrites(writes: Writes, ids: readonly ProposalId[], error: QuorateError): void {
  for (const id of ids) {
    const write = writes.proposed.get(id);
    writes.proposed.delete(id);
    if (write) end(writes, write, error);
  }
}

/**
 * [safety] An entry is matched by index and term, never by index alone, because another leader's entry may have
 * replaced ours. A write that was appended and replaced ends as "may have been applied".
 */
export function answerWrites(writes: Writes, entries: readonly AppliedEntry[]): void {
  const last = entries.at(-1);
  if (last !== undefined && writes.overdue.length > 0) releaseOverdue(writes, last);
  if (writes.appended.size === 0) return;
  for (const entry of entries) {
    const write = writes.appended.get(entry.index);
    if (!write) continue;
    writes.appended.delete(entry.index);
    if (write.term !== entry.term) end(writes, write, lost);
    else {
      release(writes, write);
      answer(writes, write, { ok: true, entry });
    }
  }
}

export function expireWrites(writes: Writes, now_ms: number): void {
  expireIn(writes, writes.proposed, now_ms);
  expireIn(writes, writes.appended, now_ms);
}

function expireIn<K>(writes: Writes, pending: TransientMap<K, PendingWrite>, now_ms: number): void {
  for (const [key, write] of pending) {
    if (write.deadline_ms > now_ms) continue;
    pending.delete(key);
    if (write.index === null) release(writes, write);
    else writes.overdue.push({ ...write, index: write.index, writer: { release: write.writer.release } });
    answer(writes, write, { ok: false, error: timedOut(true) });
  }
}

/** Terms only rise along the log, so no entry of an earlier term follows `applied`. */
function releaseOverdue(writes: Writes, applied: AppliedEntry): void {
  for (const write of writes.overdue.splice(0)) {
    if (write.term < applied.term || write.index <= applied.index) release(writes, write);
    else writes.overdue.push(write);
  }
}

function release(writes: Writes, write: PendingWrite | OverdueWrite): void {
  writes.bytes -= write.data.length;
  write.writer.release?.();
}

function answer(writes: Writes, write: PendingWrite, outcome: ProposalResult): void {
  if (write.term === writes.inFlight.term) writes.inFlight.count--;
  if (!outcome.ok) writes.counts.proposals_failed++;
  write.writer.done(outcome);
}

function end(writes: Writes, write: PendingWrite, error: QuorateError): void {
  release(writes, write);
  answer(writes, write, { ok: false, error });
}

const timedOut = (maybe_applied: boolean): QuorateError => errorOf('Timeout', maybe_applied);

const lost = errorOf('LeaderChanged', true);
