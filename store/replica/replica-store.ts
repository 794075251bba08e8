/** A replica's data directory: a revision store with a copy of some prefixes, and what must be known after a crash. */
import { pairBytes } from '../../common/api/sizes.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { hex16, toHex } from '../../common/base/bytes.js';
import type { Clock } from '../../common/base/clock.js';
import { invariant } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { ClusterId } from '../../common/raft-types.js';
import type { EventBatch } from '../apply/apply-events.js';
import type { DirectoryLock } from '../engine/directory-lock.js';
import type { Disk, Engine, EngineFactory } from '../engine/ports.js';
import { DamagedError, DirectoryError } from '../errors.js';
import { MvccStore } from '../mvcc.js';
import type { FlushResult, KvStore, SnapshotSink } from '../ports.js';
import { StateDirectories } from '../snapshot/state-directories.js';
import { makeQueue } from '../state/store-state.js';
import { CopyWriter } from './copy-writer.js';
import { openReplicaFile, type ReplicaFile, writeReplicaFile } from './replica-file.js';

interface ReplicaStoreOptions {
  readonly disk: Disk;
  readonly engines: EngineFactory;
  readonly lock: DirectoryLock;
  readonly clock: Clock;
  readonly cluster_name: string;
  readonly prefixes: readonly Uint8Array[];
  /** Tests lower it. */
  readonly history_bytes?: number;
}

/** A new copy, beside the state that serves. */
interface Copy {
  /** In key order, across all calls. */
  add(kvs: readonly KeyValue[]): Promise<void>;
  /** Makes it the state that serves, atomically and durably. */
  finish(): Promise<void>;
  /** Does nothing after `finish`. */
  abort(): Promise<void>;
}

/** The empty state that is open while there is no copy. */
const NO_COPY = 'store/0';
/** After a crash, the copy counts as older than it is by this much at most. */
const CONTACT_SAVE_MS = 5_000;

export class ReplicaStore {
  /** Why an earlier copy cannot be used. */
  lost: string | null = null;
  readonly #store: MvccStore;
  readonly #directories: StateDirectories;
  readonly #prefixes: readonly string[];
  /** Changes of the state take turns, and so do writes of the file. */
  readonly #inTurn = makeQueue();
  readonly #inFileTurn = makeQueue();
  #file: ReplicaFile;
  #saved: ReplicaFile;
  #unfinished: { readonly directory: string; readonly engine: Engine } | null = null;
  #closed = false;
  #recovery: { readonly error: unknown; readonly retry_ms: number } | null = null;

  private constructor(
    private readonly options: ReplicaStoreOptions,
    file: ReplicaFile,
  ) {
    this.#store = new MvccStore(options.engines, options.clock);
    this.#directories = new StateDirectories(options.disk, options.engines);
    this.#prefixes = [...new Set(options.prefixes.map(toHex))].sort();
    this.#file = this.#saved = file;
  }

  /** Throws DirectoryError, DamagedError and DiskError. A damaged copy is no error: it is `lost`. */
  static async open(options: ReplicaStoreOptions): Promise<ReplicaStore> {
    const { disk, lock } = options;
    await disk.makeDirectory('.').catch((error: unknown) => {
      throw new DirectoryError(`the data directory cannot be made: ${String(error)}`, { cause: error });
    });
    await lock.acquire();
    try {
      const store = new ReplicaStore(options, await openReplicaFile(disk, options.cluster_name));
      await store.#openState();
      return store;
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  async #openState(): Promise<void> {
    const { copy } = this.#file;
    await this.options.disk.makeDirectory('store');
    await this.#directories.sweep(copy?.directory ?? NO_COPY);
    if (copy === null) return void (await this.#store.reset(NO_COPY));
    try {
      await this.#store.open(copy.directory);
      if (this.#store.copied_revision === undefined) throw new DamagedError(`${copy.directory} is empty`);
      this.#raiseFloor(this.revision);
      // The old copy stays until a new one is whole, so a start with the old prefixes can still use it.
      const isHeld = (prefix: string, n: number): boolean => prefix === copy.prefixes[n];
      const isSame = copy.prefixes.length === this.#prefixes.length && this.#prefixes.every(isHeld);
      if (!isSame) this.lost = 'the stored copy has other prefixes';
    } catch (error) {
      if (!(error instanceof DamagedError)) throw error;
      this.lost = `the stored copy is damaged: ${error.message}`;
      this.#file = { ...this.#file, copy: null };
      await this.#store.reset(NO_COPY);
    }
  }

  /** For reads only, and only while `has_copy`. It is the same object across copies. */
  get kv(): KvStore {
    return this.#store;
  }

  get has_copy(): boolean {
    return this.#store.directory !== NO_COPY && this.lost === null;
  }

  /** The cluster of the first copy. It outlasts damage and a change of prefixes. */
  get cluster(): ClusterId | null {
    return this.#file.cluster === null ? null : (BigInt(`0x${this.#file.cluster}`) as ClusterId);
  }

  get revision(): number {
    return this.#store.status.revision;
  }

  /** The first revision whose events are known. A copy lacks the deletes of its own revision. */
  get events_from(): number {
    return Math.max(this.#store.status.compact_revision, (this.#store.copied_revision ?? 0) + 1);
  }

  get contact_ms(): number {
    return this.#file.contact_ms;
  }

  /** [safety] No local read may be served while `revision` is below it. */
  get floor(): number {
    return this.#file.floor;
  }

  /** Empty unless the replica has stopped following for good. */
  get halted(): string {
    return this.#file.halted ?? '';
  }

  noteHalted(halted: string): Promise<void> {
    this.#file = { ...this.#file, halted };
    return this.#save();
  }

  /** The copy has all that the cluster had at this time. */
  noteContact(contact_ms: number): void {
    this.#file = { ...this.#file, contact_ms };
    const isDue = (): boolean =>
      this.contact_ms < this.#saved.contact_ms || this.contact_ms >= this.#saved.contact_ms + CONTACT_SAVE_MS;
    // An earlier time on the disk is safe.
    this.#save(isDue).catch(() => undefined);
  }

  /** [safety] Await it before an answer of the cluster is passed on. Concurrent calls share a write. */
  async noteAnswered(revision: number): Promise<void> {
    this.#raiseFloor(revision);
    const isDue = (): boolean => revision > Math.max(this.#saved.floor, this.revision);
    if (isDue()) await this.#save(isDue);
  }

  /** Writes whole revisions in one synced batch. After a failure, reads go on and writes fail until `recover`. */
  apply(revisions: EventBatch['revisions'], upTo: number): Promise<FlushResult> {
    return this.#inTurn(async () => {
      // The newest `history_bytes` of events always stay, for watchers that are behind.
      const { history } = this.#file;
      const isFull = history.bytes >= (this.options.history_bytes ?? limits.replica_history_bytes);
      const next = isFull ? { revision: this.revision, bytes: 0 } : { ...history };
      const flushed = await this.#write({ revisions, upTo, compact_revision: isFull ? history.revision : -1 });
      for (const { events } of flushed.events) {
        for (const { kv } of events) next.bytes += limits.key_memory_bytes + pairBytes(kv);
      }
      this.#file = { ...this.#file, history: next };
      return flushed;
    });
  }

  /** At the replica's own revision, if that is lower. */
  compact(compact_revision: number): Promise<FlushResult> {
    return this.#inTurn(() => this.#write({ revisions: [], upTo: 0, compact_revision }));
  }

  async #write(batch: EventBatch): Promise<FlushResult> {
    invariant(this.has_copy, 'events are applied to a copy', { lost: this.lost });
    const flushed = await this.#store.writeEvents(batch);
    this.#raiseFloor(flushed.revision);
    return flushed;
  }

  /** An earlier unfinished copy is removed. */
  beginCopy(cluster: ClusterId, revision: number): Promise<Copy> {
    return this.#inTurn(async () => {
      this.#requireSuccessor(cluster, revision);
      await this.#removeOtherStates();
      const directory = await this.#directories.unused();
      const copy = (this.#unfinished = { directory, engine: await this.options.engines.open(directory) });
      const writer = new CopyWriter(copy.engine, revision);
      const step = (work: () => Promise<void>): Promise<void> =>
        this.#inTurn(() => (this.#unfinished === copy ? work() : Promise.reject(new Error('the copy has ended'))));
      return {
        add: (kvs) => step(() => writer.add(kvs)),
        finish: () =>
          step(async () => {
            this.#requireSuccessor(cluster, revision);
            await writer.finish(this.#store.unflushed(Infinity).index + 1);
            await copy.engine.close();
            this.#unfinished = null;
            await this.#switchTo(directory, cluster);
            this.#file = { ...this.#file, history: { revision, bytes: 0 } };
          }),
        abort: () => this.#inTurn(async () => (this.#unfinished === copy ? this.#dropUnfinished() : undefined)),
      };
    });
  }

  /** [safety] A cluster that was founded empty by mistake must not wipe the copy. */
  #requireSuccessor(cluster: ClusterId, revision: number): void {
    const follows = (this.cluster ?? cluster) === cluster && revision >= this.revision;
    invariant(follows, 'a new copy is of the same cluster, and is not older', { cluster, revision });
  }

  async #switchTo(directory: string, cluster: ClusterId): Promise<void> {
    const before = this.#file.copy;
    await this.options.disk.syncDirectory('store');
    try {
      this.#file = { ...this.#file, cluster: hex16(cluster), copy: { directory, prefixes: this.#prefixes } };
      // [safety] The file first: after an answer from the new copy, no restart may return to the old one.
      await this.#save();
      await this.#store.switchTo(directory);
    } catch (error) {
      // A state with a failed write may also fail to close, after the new one has taken its place.
      if (this.#store.directory !== directory) {
        this.#file = { ...this.#file, copy: before };
        throw error;
      }
    }
    this.#raiseFloor(this.revision);
    this.lost = null;
    // The next copy or start tries again.
    await this.#directories.sweep(directory).catch(() => undefined);
  }

  /**
   * Makes the store writable after a failed write, or throws. The flushed state moves to a new directory, with its
   * history. Closing and opening it would need less space, but would end all reads if the disk were still full.
   */
  recover(): Promise<void> {
    return this.#inTurn(async () => {
      const { clock } = this.options;
      if (!this.#store.has_failed || !this.has_copy || this.cluster === null) return this.#save();
      const began_ms = clock.now_ms();
      if (this.#recovery !== null && began_ms < this.#recovery.retry_ms) throw this.#recovery.error;
      await this.#rewriteState(this.cluster).catch((error: unknown) => {
        // An attempt may fill the disk, so attempts take a tenth of the time at most.
        this.#recovery = { error, retry_ms: began_ms + 10 * (clock.now_ms() - began_ms) };
        throw error;
      });
    });
  }

  async #rewriteState(cluster: ClusterId): Promise<void> {
    await this.#removeOtherStates();
    const source = await this.#store.snapshot(cluster, this.options.cluster_name);
    let sink: SnapshotSink | undefined;
    try {
      sink = await this.#directories.receive();
      for (let piece = await source.next(); piece !== null; piece = await source.next()) await sink.add(piece);
      await this.#switchTo((await sink.finish()).stateDirectory, cluster);
    } finally {
      await Promise.allSettled([source.close(), sink?.abort()]);
    }
  }

  async #removeOtherStates(): Promise<void> {
    await this.#dropUnfinished();
    // After a failed switch, the file may name one of them. On a full disk, they must go even if this fails.
    await this.#save().finally(() => this.#directories.sweep(this.#store.directory));
  }

  async #dropUnfinished(): Promise<void> {
    const copy = this.#unfinished;
    this.#unfinished = null;
    if (copy === null) return;
    await copy.engine.close().catch(() => undefined);
    await this.options.engines.destroy(copy.directory);
  }

  /** Gives up a copy that was found to be damaged, also for later starts. */
  discard(reason: string): Promise<void> {
    this.lost = `the stored copy is damaged: ${reason}`;
    this.#file = { ...this.#file, copy: null };
    return this.#save();
  }

  close(): Promise<void> {
    return this.#inTurn(async () => {
      const saved = this.#save().catch(() => undefined);
      this.#closed = true;
      await saved;
      try {
        await this.#dropUnfinished();
        await this.#store.close();
      } finally {
        await this.options.lock.release();
      }
    });
  }

  #raiseFloor(floor: number): void {
    if (floor > this.floor) this.#file = { ...this.#file, floor };
  }

  async #save(isDue = (): boolean => this.#file !== this.#saved): Promise<void> {
    if (this.#closed) throw new Error('the store was closed');
    await this.#inFileTurn(async () => {
      if (!isDue()) return;
      const file = this.#file;
      await writeReplicaFile(this.options.disk, file);
      this.#saved = file;
    });
  }
}
