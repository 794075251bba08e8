/**
 * The revision store: a member's replicated state, with the history of each key, in RocksDB or another Engine.
 *
 * RocksDB's rows are keyed by revision, not by the user's key. Each change adds a row under its revision and its place
 * within that revision, and overwrites nothing (state/revision-record.ts):
 *
 *     put a=1              r 2 0    a=1, created at 2, version 1
 *     txn: a=2 and b=3     r 3 0    a=2, created at 2, version 2
 *                          r 3 1    b=3, created at 3, version 1
 *     delete a             r 4 0    a tombstone for a
 *
 * So a watch reads history in one scan. A get first asks the key index in memory (state/key-index.ts), which lists the
 * rows of each key: to read `a` at revision 3, it takes the last of 2.0, 3.0 and 4.0 that is not newer. A compaction
 * deletes the rows that no remaining revision needs.
 *
 * `apply` changes only an overlay in memory, which reads check first. `flush` writes those changes with a journal row,
 * which names their keys and the last log entry. A start rebuilds the index from its checkpoint and that journal,
 * without reading values. rows/keys.ts lists all kinds of rows. This class joins apply/, read/, state/ and snapshot/.
 */
import { invariant } from '../common/base/invariant.js';
import { hasStarted } from '../common/api/members.js';
import { limits } from '../common/limits.js';
import type { Clock } from '../common/base/clock.js';
import type { ClusterId, Entry, Index, Revision } from '../common/raft-types.js';
import { emptyPending, type Pending, settleBatch, writeBatch } from './state/write-batch.js';
import { applyBatch, recordedResult } from './apply/apply-batch.js';
import { applyEvents, type EventBatch } from './apply/apply-events.js';
import { errorInCost } from './apply/command-cost.js';
import { exportState } from './etcd-file/export.js';
import { hashKv, hashState } from './read/hash.js';
import { readHistory, readPage } from './read/history.js';
import { PAST_LAST_KEY } from './state/key-index.js';
import { estimateHistory, estimateUsage } from './read/usage-estimate.js';
import { readPrevious } from './read/previous.js';
import { readKeyChanges } from './read/key-changes.js';
import type {
  AppliedChanges,
  AppliedEntry,
  KvStatus,
  KvStore,
  LeaseView,
  SnapshotSource,
  StateCheck,
  StoreMark,
} from './ports.js';
import type { EngineFactory } from './engine/ports.js';
import { readLeaseKeys, readKeyInMemory, readRange, readTxn } from './read/reads.js';
import { recoverState } from './state/recovery.js';
import type { StoreState } from './state/store-state.js';
import { streamOf } from './snapshot/snapshot-stream.js';
import { initialBackgroundWork, isBackgroundWorkDue, runBackgroundWork, sizesOf } from './state/background-work.js';
import { verifyState } from './state/verify.js';
import { forgetSwept, makeWaiters } from './state/compaction.js';
import { SizesOfState } from './state/prefix-size-view.js';
import { EMPTY_MARK } from './state/index-journal.js';
import { bytesInUse, memoryInUse } from './state/usage.js';

export class MvccStore implements KvStore {
  #state: StoreState | null = null;
  #pending = emptyPending();
  /** The changes of the flush under way. */
  #writing: Pending | null = null;
  #background: Promise<void> | null = null;
  /** A failure of a flush or of background work. The next call throws it, which stops the node. */
  #failure: Error | null = null;
  readonly #waiters = { flushed: makeWaiters(), swept: makeWaiters(), reclaimed: makeWaiters() };
  #backgroundWork = initialBackgroundWork();
  /** The directory of the most recently opened state. */
  directory = '';
  #observer: Parameters<KvStore['observe']>[0];
  /** The size of the journal at which it is *folded* into a checkpoint of the index. Tests lower it to force that. */
  journal_bytes_before_fold: number = limits.journal_bytes_before_fold;

  constructor(
    private readonly engines: EngineFactory,
    private readonly clock: Clock,
    private readonly memory_limit?: number,
  ) {}

  async open(stateDirectory: string, check?: StateCheck): Promise<{ readonly applied: Index }> {
    invariant(this.#state === null, 'a store is opened once before it is closed', { stateDirectory });
    return this.#begin(stateDirectory, check);
  }

  async switchTo(stateDirectory: string): Promise<{ readonly applied: Index }> {
    const old = this.#usableState();
    const begun = await this.#begin(stateDirectory);
    old.closed = true;
    await old.inTurn(() => old.engine.close());
    return begun;
  }

  async #begin(stateDirectory: string, check?: StateCheck): Promise<{ readonly applied: Index }> {
    let state: StoreState | undefined;
    let size_bytes = 0;
    await this.engines.open(stateDirectory, async (engine, findings) => {
      state = await recoverState(engine, this.clock, this.memory_limit);
      check?.(state.flushed, findings);
      // A sweep removes compacted history in the background, and the member would seem full until its first sweep ends.
      // With less data, skip this for a quick start.
      if (memoryInUse(state) > state.memory_limit / 2) await forgetSwept(state);
      size_bytes = await engine.size_bytes();
    });
    invariant(state !== undefined, 'an engine is open only after it was accepted', { stateDirectory });
    this.#pending = emptyPending();
    this.#failure = null;
    this.#backgroundWork = initialBackgroundWork(size_bytes, this.clock.now_ms());
    this.#state = state;
    this.directory = stateDirectory;
    // A compaction sweep that a crash interrupted left no trace in memory, so it starts over (B-25).
    state.finished_compaction = -1;
    this.#work();
    return { applied: state.flushed.index as Index };
  }

  async reset(stateDirectory: string): Promise<{ readonly applied: Index }> {
    await this.close();
    await this.engines.destroy(stateDirectory);
    return this.open(stateDirectory);
  }

  async apply(
    entries: readonly Entry[],
    isAwaited: (entry: Entry) => boolean = () => true,
  ): Promise<readonly AppliedEntry[]> {
    const state = this.#usableState();
    const next = state.applied.index + 1;
    const [first] = entries;
    if (first === undefined) return [];
    invariant(first.index === next, 'entries are applied in order, none twice', { next, got: first.index });
    const pending = (): Pending => {
      // [safety] The store may have been closed and opened again while a command was applied.
      if (state.closed) throw new Error('the store was closed');
      return this.#pending;
    };
    return applyBatch(state, entries, pending, isAwaited, this.#observer);
  }

  readonly observe: KvStore['observe'] = (observer) => {
    this.#observer = observer;
  };

  readonly hasApplied: KvStore['hasApplied'] = (id) => this.#usableState().requests.has(id);
  readonly recordedResult: KvStore['recordedResult'] = (command) => recordedResult(this.#usableState(), command);
  readonly errorInCost: KvStore['errorInCost'] = (operation, unapplied_puts) =>
    errorInCost(this.#usableState(), operation, unapplied_puts);

  async flush(): Promise<StoreMark> {
    const state = this.#usableState();
    const pending = this.#pending;
    if (pending.index === 0) return state.flushed;
    this.#pending = emptyPending();
    this.#writing = pending;
    const flushed = await state.inTurn(() => this.#writeBatch(state, pending));
    this.#writing = null;
    this.#waiters.flushed.reached(flushed.index);
    this.#work();
    return flushed;
  }

  async whenFlushed(): Promise<void> {
    const { applied, flushed } = this.#usableState();
    if (flushed.index < applied.index) await this.#waiters.flushed.wait(applied.index);
  }

  /** Does `apply` and `flush` in one step, for a replica. Calls must not overlap. */
  async writeEvents(batch: EventBatch): Promise<AppliedChanges> {
    if (this.#failure !== null) throw this.#failure;
    const events = await applyEvents(this.#usableState(), batch, this.#pending).catch((error: unknown) => {
      this.#failure = asError(error);
      throw this.#failure;
    });
    const { index, revision } = await this.flush();
    return { index, revision, events };
  }

  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  /** Undefined unless the state is a replica's copy. */
  get copied_revision(): number | undefined {
    return this.#state?.base.copied_revision;
  }

  get copied_timeline(): number {
    return this.#state?.copied_timeline ?? 0;
  }

  async #writeBatch(state: StoreState, pending: Pending): Promise<StoreMark> {
    const batch = await writeBatch(state, pending).catch((error: unknown) => {
      // [safety] A failed sync is never tried again: what the disk holds now is not known.
      this.#failure = asError(error);
      throw this.#failure;
    });
    this.#backgroundWork.grown_bytes += batch.mark.record_bytes - state.flushed.record_bytes + batch.journal_bytes;
    await settleBatch(state, pending, batch);
    return batch.mark;
  }

  get applied(): StoreMark {
    return this.#usableState().applied;
  }

  get flushed(): StoreMark {
    return this.#usableState().flushed;
  }

  /** 0 unless the store is open. */
  get applied_revision(): number {
    return this.#state?.applied.revision ?? 0;
  }

  get unflushed_bytes(): number {
    return this.#pending.bytes + (this.#writing?.bytes ?? 0);
  }

  get stored_bytes(): number {
    const state = this.#usableState();
    return Math.min(this.status.db_size, bytesInUse(state) - state.requests.bytes);
  }

  get memory(): KvStore['memory'] {
    const state = this.#usableState();
    return { memory_in_use: memoryInUse(state), memory_limit: state.memory_limit };
  }

  readonly memoryAfter: KvStore['memoryAfter'] = (unapplied_bytes) => memoryInUse(this.#usableState(), unapplied_bytes);

  get status(): KvStatus {
    const state = this.#usableState();
    const { revision, compact_revision } = state.applied;
    const { db_size, db_size_in_use } = sizesOf(state, this.#backgroundWork);
    return { revision: revision as Revision, compact_revision, db_size, db_size_in_use, keys: state.index.alive };
  }

  get auth(): KvStore['auth'] {
    return this.#usableState().auth;
  }

  readonly hashAuth: KvStore['hashAuth'] = (index) => this.#usableState().auth.hashAt(index);
  readonly hasAdmitted: KvStore['hasAdmitted'] = (id) => hasStarted(this.#usableState().applied_configuration, id);

  timelineOf(revision: number): number | undefined {
    return revision <= this.applied_revision ? this.#state?.timelines.current || undefined : undefined;
  }

  readonly judge: KvStore['judge'] = (position) => {
    const { timelines, overlay } = this.#usableState();
    return { revision: overlay.revision as Revision, verdict: timelines.judge(position, overlay.revision) };
  };

  get leases(): LeaseView {
    return this.#usableState().leases;
  }

  readonly range: KvStore['range'] = (request, tally) =>
    readKeyInMemory(this.#usableState(), request, tally) ?? this.#read((state) => readRange(state, request, tally));
  readonly read: KvStore['read'] = (txn, tally) => this.#read((state) => readTxn(state, txn, tally));
  readonly leaseKeys: KvStore['leaseKeys'] = (id) => this.#read((state) => readLeaseKeys(state, this.clock, id));
  readonly history: KvStore['history'] = (request) => this.#read((state) => readHistory(state, request));
  readonly keyChanges: KvStore['keyChanges'] = (request) => this.#read((state) => readKeyChanges(state, request));
  readonly previous: KvStore['previous'] = (events) => this.#read((state) => readPrevious(state, events));
  readonly page: KvStore['page'] = (request) => this.#read((state) => readPage(state, request));
  readonly hashKv: KvStore['hashKv'] = (revision) => this.#read((state) => hashKv(state, revision));
  readonly estimateUsage: KvStore['estimateUsage'] = () => this.#read(estimateUsage);
  readonly estimateHistory: KvStore['estimateHistory'] = (size) => this.#read((state) => estimateHistory(state, size));
  readonly countKeys: KvStore['countKeys'] = (prefix) =>
    this.#usableState().index.measure(prefix, prefix + PAST_LAST_KEY).alive;

  /** If the state is replaced during a read, the read is retried on the new state. */
  async #read<T>(work: (state: StoreState) => Promise<T>): Promise<T> {
    for (;;) {
      const state = this.#usableState();
      try {
        return await work(state);
      } catch (error) {
        if (!state.closed || this.#state === null) throw error;
      }
    }
  }

  async hashState(): Promise<{ readonly applied: Index; readonly hash: number }> {
    return hashState(this.#usableState());
  }

  async compacted(revision: number): Promise<void> {
    const state = this.#usableState();
    if (state.finished_compaction >= revision) return;
    await this.#waiters.swept.wait(revision);
  }

  noteAtQuota(isAtQuota: boolean): void {
    this.#backgroundWork.isAtQuota = isAtQuota;
    this.#work();
  }

  readonly prefixSizes: KvStore['prefixSizes'] = (rules) => {
    const state = this.#usableState();
    if (state.sizes.wanted !== rules) {
      state.sizes.want(rules, state.flushed.records === 0 && state.overlay.revision === EMPTY_MARK.revision);
      this.#work();
    }
    return new SizesOfState(state);
  };

  async reclaim(): Promise<void> {
    const done = this.#waiters.reclaimed.wait(this.#usableState().flushed.compact_revision);
    this.#work();
    await done;
  }

  verify(): Promise<void> {
    return this.#read((state) => verifyState(state, this.clock));
  }

  async snapshot(cluster: ClusterId, cluster_name: string): Promise<SnapshotSource> {
    return streamOf(this.#usableState(), cluster, cluster_name, this.status.db_size);
  }

  readonly exportEtcdFile: KvStore['exportEtcdFile'] = async (target) =>
    exportState(this.#usableState(), this.clock, target);

  async close(): Promise<void> {
    const state = this.#state;
    if (state === null) return;
    this.#state = null;
    state.closed = true;
    for (const each of Object.values(this.#waiters)) each.rejectAll(new Error('the store was closed'));
    await state.inTurn(() => state.engine.close());
  }

  #usableState(): StoreState {
    // A replica that cannot write still serves what it has flushed.
    if (this.#failure !== null && this.copied_revision === undefined) throw this.#failure;
    invariant(this.#state !== null, 'a store is open when it is used', {});
    return this.#state;
  }

  /** Starts any background work that is due, one run at a time. */
  #work(): void {
    const state = this.#state;
    if (state === null || this.#background !== null) return;
    const { clock, journal_bytes_before_fold } = this;
    const context = { clock, journal_bytes_before_fold, waiters: this.#waiters };
    if (!isBackgroundWorkDue(state, this.#backgroundWork, context)) return;
    this.#background = runBackgroundWork(state, this.#backgroundWork, context)
      .catch((error: unknown) => {
        if (state.closed) return;
        this.#failure ??= asError(error);
        for (const each of Object.values(this.#waiters)) each.rejectAll(error);
      })
      .finally(() => {
        this.#background = null;
        if (this.#failure === null) this.#work();
      });
  }
}

const asError = (error: unknown): Error => (error instanceof Error ? error : new Error(String(error)));
