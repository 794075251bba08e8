/**
 * The writes that have no outcome yet. Each goes through three stages: it is gathered for the next round, proposed to
 * Raft, and appended to the log at an index. It ends when its entry is applied or can no longer come, or on a timeout.
 */
import { endOf, type TimeLimit } from '../../../common/api/deadline.js';
import { errorOf, type QuorateError } from '../../../common/api/errors.js';
import { index, type Index, type Proposal, type ProposalId, type Term } from '../../../common/raft-types.js';
import { compareBytes } from '../../../common/base/bytes.js';
import { invariant } from '../../../common/base/invariant.js';
import type { AppliedEntry } from '../../../store/ports.js';
import type { ProposalResult } from '../../shared/messages/proposals.js';
import type { Counts } from '../../shared/ports.js';
import { TransientMap } from '../../../common/base/transient-map.js';
import type { RequestTrace } from '../../../common/api/trace.js';

/** The origin of a write: a client, or the node itself. */
export interface Writer extends TimeLimit {
  done(outcome: ProposalResult): void;
  readonly trace?: RequestTrace | undefined;
  /** Frees what was reserved for the write. After a timeout, that is once its entry is applied or replaced. */
  readonly release?: (() => void) | undefined;
}

export interface PendingWrite {
  readonly writer: Writer;
  readonly id: ProposalId;
  readonly term: Term;
  readonly data: Uint8Array;
  readonly end_ms: number;
  /** Its log index; null until Raft has appended it. */
  index: Index | null;
}

/** What is kept of a write that has timed out. The whole writer would keep the decoded request in memory. */
interface OverdueWrite extends Pick<PendingWrite, 'term' | 'data'> {
  readonly index: Index;
  readonly writer: Pick<Writer, 'release'>;
}

/** A large pending write, with the writers of its retries. */
interface LargeWrite {
  readonly write: PendingWrite;
  readonly retries: Writer[];
}

/** Below this size, replicating a retry again is cheaper than searching for the pending original. */
const LARGE_BYTES = 64 * 1024;

/** The error of a write whose entry another leader has replaced. A later leader may still commit the entry. */
const REPLACED = errorOf('LeaderChanged', true);

export class PendingWrites {
  #nextId = 1;
  #gathered: PendingWrite[] = [];
  readonly #proposed = new TransientMap<ProposalId, PendingWrite>();
  readonly #appended = new TransientMap<Index, PendingWrite>();
  /** Appended and timed out. They will still be applied, so they count as a backlog. */
  readonly #overdue: OverdueWrite[] = [];
  readonly #large = new Set<LargeWrite>();
  #unapplied_bytes = 0;
  /** The term of the last applied entry. */
  #appliedTerm = 0;
  /** The latest term that had proposals, and how many of them have no outcome. */
  #inFlightTerm = 0 as Term;
  #inFlight = 0;

  constructor(private readonly counts: Pick<Counts, 'proposals_failed'>) {}

  /** The number of writes whose writers wait. */
  get size(): number {
    return this.#gathered.length + this.#proposed.size + this.#appended.size;
  }

  get gathered(): number {
    return this.#gathered.length;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Whether the next write to be proposed has the same term as the writes in flight. */
  get continuesTerm(): boolean {
    return this.#gathered[0]?.term === this.#inFlightTerm;
  }

  /** Includes the writes that have timed out, and the writes that are not appended yet. */
  get unapplied(): number {
    return this.size + this.#overdue.length;
  }

  get unapplied_bytes(): number {
    return this.#unapplied_bytes;
  }

  gather(writer: Writer, term: Term, data: Uint8Array, now_ms: number): PendingWrite {
    const write = this.#create(writer, term, data, now_ms);
    this.#gathered.push(write);
    return write;
  }

  /** Like `gather`, but the write goes before all that are gathered. */
  gatherFirst(writer: Writer, term: Term, data: Uint8Array, now_ms: number): void {
    this.#gathered.unshift(this.#create(writer, term, data, now_ms));
  }

  /**
   * Like `gather`, but the retry of a large pending write joins it instead of being replicated again. `data` holds the
   * request's id, so equal bytes in the same term are the same request.
   */
  gatherOnce(writer: Writer, term: Term, data: Uint8Array, now_ms: number): PendingWrite {
    if (data.length < LARGE_BYTES) return this.gather(writer, term, data, now_ms);
    for (const { write, retries } of this.#large) {
      if (write.term !== term || write.data.length !== data.length || compareBytes(write.data, data) !== 0) continue;
      retries.push(writer);
      writer.release?.();
      return write;
    }
    return this.#gatherLarge(writer, term, data, now_ms);
  }

  /** Takes the gathered writes as proposals, by term. Writes that timed out during a stall fail. */
  takeGathered(now_ms: number): ReadonlyMap<Term, readonly Proposal[]> {
    const batches = new Map<Term, Proposal[]>();
    for (const write of this.#gathered) {
      if (write.term !== this.#inFlightTerm) {
        this.#inFlightTerm = write.term;
        this.#inFlight = 0;
      }
      this.#inFlight++;
      if (write.end_ms <= now_ms) {
        this.#fail(write, errorOf('Timeout', false));
        continue;
      }
      this.#proposed.set(write.id, write);
      batches.getOrInsert(write.term, []).push({ id: write.id, data: write.data });
    }
    this.#gathered = [];
    return batches;
  }

  /** Raft has appended these proposals, in this order, from index `first` on. */
  appended(ids: readonly ProposalId[], first: Index): void {
    ids.forEach((id, offset) => {
      const write = this.#proposed.get(id);
      if (!write) return;
      this.#proposed.delete(id);
      write.index = index(first + offset);
      const overwritten = this.#appended.get(write.index);
      if (overwritten) this.#fail(overwritten, REPLACED);
      this.#appended.set(write.index, write);
    });
  }

  /** Raft has rejected these proposals. This node has not appended them, and never will. */
  rejected(ids: readonly ProposalId[], error: QuorateError): void {
    for (const id of ids) {
      const write = this.#proposed.get(id);
      this.#proposed.delete(id);
      if (write) this.#fail(write, error);
    }
  }

  /**
   * [safety] An entry is matched by index and term, never by index alone, because another leader's entry may have
   * replaced ours. A write that was appended and replaced ends as "may have been applied".
   */
  applied(reached: Index, entries: readonly AppliedEntry[], committed_ms?: number): void {
    const term = entries.at(-1)?.term ?? this.#appliedTerm;
    // A snapshot has no entries.
    const mayPassWrites = entries.length === 0 || term > this.#appliedTerm;
    this.#appliedTerm = term;
    if (this.#overdue.length > 0) this.#releaseOverdue(reached);
    if (this.#appended.size === 0) return;
    for (const entry of entries) {
      const write = this.#appended.get(entry.index);
      if (!write) continue;
      this.#appended.delete(entry.index);
      this.#release(write);
      if (write.term === entry.term) write.writer.trace?.applied(entry.events.length, committed_ms);
      this.#finish(write, write.term === entry.term ? { ok: true, entry } : { ok: false, error: REPLACED });
    }
    if (mayPassWrites) this.#failPassed(reached);
  }

  expire(now_ms: number): void {
    if (this.size === 0) return;
    this.#expireIn(this.#proposed, now_ms);
    this.#expireIn(this.#appended, now_ms);
  }

  #create(writer: Writer, term: Term, data: Uint8Array, now_ms: number): PendingWrite {
    const id = this.#nextId as ProposalId;
    this.#nextId++;
    this.#unapplied_bytes += data.length;
    return { writer, id, term, data, end_ms: endOf(writer, now_ms), index: null };
  }

  #gatherLarge(writer: Writer, term: Term, data: Uint8Array, now_ms: number): PendingWrite {
    const retries: Writer[] = [];
    const done = (outcome: ProposalResult): void => {
      this.#large.delete(large);
      for (const each of [writer, ...retries]) each.done(outcome);
    };
    const large = { write: this.gather({ ...writer, done }, term, data, now_ms), retries };
    this.#large.add(large);
    return large.write;
  }

  #expireIn<Key>(stage: TransientMap<Key, PendingWrite>, now_ms: number): void {
    for (const [key, write] of stage) {
      if (write.end_ms > now_ms) continue;
      stage.delete(key);
      // A write that the log has lost must not wait for the next entry: it may fill the window, and then none comes.
      if (write.index === null || write.term < this.#appliedTerm) this.#release(write);
      else this.#overdue.push({ ...write, index: write.index, writer: { release: write.writer.release } });
      this.#finish(write, { ok: false, error: errorOf('Timeout', true) });
    }
  }

  /** Whether such an entry can no longer come. Terms only rise along the log. */
  #hasPassed(reached: Index, at: Index, term: Term): boolean {
    return at <= reached || term < this.#appliedTerm;
  }

  #failPassed(reached: Index): void {
    for (const [at, write] of this.#appended) {
      if (!this.#hasPassed(reached, at, write.term)) continue;
      this.#appended.delete(at);
      this.#fail(write, REPLACED);
    }
  }

  #releaseOverdue(reached: Index): void {
    for (const write of this.#overdue.splice(0)) {
      if (this.#hasPassed(reached, write.index, write.term)) this.#release(write);
      else this.#overdue.push(write);
    }
  }

  #release(write: PendingWrite | OverdueWrite): void {
    this.#unapplied_bytes -= write.data.length;
    invariant(this.#unapplied_bytes >= 0, "a write's bytes are released only once", this.#unapplied_bytes);
    write.writer.release?.();
  }

  #finish(write: PendingWrite, outcome: ProposalResult): void {
    if (write.term === this.#inFlightTerm) this.#inFlight--;
    if (!outcome.ok) this.counts.proposals_failed++;
    write.writer.done(outcome);
  }

  #fail(write: PendingWrite, error: QuorateError): void {
    this.#release(write);
    this.#finish(write, { ok: false, error });
  }
}
