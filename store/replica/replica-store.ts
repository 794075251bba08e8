/**
 * A replica's data directory. A *replica* is a process outside Raft that keeps a *copy* of the keys under some
 * prefixes, and serves reads from it. The copy is a revision store (mvcc.ts) to which the cluster's changes are
 * applied.
 *
 * If the copy cannot be continued, a new one replaces it. Its keys are first collected in a `Draft`, and then written
 * in key order by a `CopyWriter`. replica-file.ts has what is saved about the copy, and replica-states.ts its
 * directories.
 */
import { pairBytes } from '../../common/api/sizes.js';
import type { KeyValue } from '../../common/api/store-types.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { hex16 } from '../../common/base/bytes.js';
import type { Clock } from '../../common/base/clock.js';
import { invariant } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { ClusterId } from '../../common/raft-types.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import type { EventBatch } from '../apply/apply-events.js';
import type { DirectoryLock } from '../engine/directory-lock.js';
import type { Disk, Engine, EngineFactory, EngineWrite } from '../engine/ports.js';
import { DamagedError, DirectoryError } from '../errors.js';
import { MvccStore } from '../mvcc.js';
import type { AppliedChanges, KvStore } from '../ports.js';
import { asBuffer, toLatin1 } from '../rows/bytes.js';
import { numberPartKey, pagePrefix } from '../rows/keys.js';
import { EMPTY_MARK, page } from '../state/index-journal.js';
import { append } from '../state/key-history.js';
import { decodeRecord, encodeRecord, revisionKey } from '../state/revision-record.js';
import { type Base, baseKey, EMPTY_BASE, encodeJson, makeQueue, positionWrite } from '../state/store-state.js';
import { compactionWrite } from '../state/usage.js';
import { moveWrites } from '../tables/lease-table.js';
import { ReplicaFile, sharedRanges } from './replica-file.js';
import { ReplicaStates } from './replica-states.js';

interface ReplicaStoreOptions {
  readonly disk: Disk;
  readonly engines: EngineFactory;
  readonly lock: DirectoryLock;
  readonly clock: Clock;
  readonly cluster_name: string;
  readonly prefixes: readonly Uint8Array[];
  /** In place of the limit `replica_history_bytes`, for tests. */
  readonly history_bytes?: number;
}

/** A new copy that is being written while the current state still serves reads. */
interface Copy {
  /** The keys must ascend, across all calls. */
  add(kvs: readonly KeyValue[]): Promise<void>;
  /** Replaces the current state with the copy, atomically and durably. */
  finish(): Promise<void>;
  /** Does nothing after `finish`. */
  abort(): Promise<void>;
}

/** The empty state that is open while there is no copy. */
const NO_COPY = 'store/0';

export class ReplicaStore {
  /** Why the stored copy cannot be continued and must be replaced. Null if it can. */
  lost: string | null = null;
  /** The keys of the replica's prefixes. */
  readonly ranges: readonly KeyRange[];
  readonly draft: Draft;
  readonly #store: MvccStore;
  readonly #states: ReplicaStates;
  readonly #prefixes: readonly string[];
  /** Serializes the changes of the state. */
  readonly #inTurn = makeQueue();
  #held: readonly KeyRange[] = [];
  #cluster: ClusterId | null;
  /** Why the last attempt of `recover` failed, and when the next may begin. */
  #recovery: { readonly error: unknown; readonly retry_ms: number } | null = null;

  private constructor(
    private readonly options: ReplicaStoreOptions,
    readonly file: ReplicaFile,
  ) {
    const { cluster } = file.current;
    this.#store = new MvccStore(options.engines, options.clock);
    this.#states = new ReplicaStates(options, this.#store, file);
    this.#prefixes = [...new Set(options.prefixes.map((prefix) => prefix.toHex()))].sort();
    this.#cluster = cluster === null ? null : (BigInt(`0x${cluster}`) as ClusterId);
    this.ranges = sharedRanges(this.#prefixes);
    this.draft = new Draft(options.engines);
  }

  /** Throws DirectoryError, DamagedError and DiskError. A damaged copy does not throw, but sets `lost`. */
  static async open(options: ReplicaStoreOptions): Promise<ReplicaStore> {
    const { disk, lock } = options;
    await disk.makeDirectory('.').catch((error: unknown) => {
      throw new DirectoryError(`cannot create the data directory: ${String(error)}`, { cause: error });
    });
    await lock.acquire();
    try {
      const store = new ReplicaStore(options, await ReplicaFile.open(disk, options.cluster_name));
      await store.#openState();
      return store;
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  async #openState(): Promise<void> {
    const { copy } = this.file.current;
    await this.#states.keepOnly(copy?.directory ?? NO_COPY);
    await this.draft.clear();
    if (copy === null) {
      await this.#store.reset(NO_COPY);
      return;
    }
    try {
      await this.#store.open(copy.directory, ({ index, revision }, findings) => {
        if (index > 0 && revision >= (copy.revision ?? 0)) return;
        const gap = index === 0 ? 'is empty' : `ends at revision ${revision}, but had reached ${copy.revision}`;
        throw new DamagedError([...findings, `${copy.directory} ${gap}`].join('; '));
      });
      if (this.#store.copied_revision === undefined) throw new DamagedError(`${copy.directory} is empty`);
      // Until a new copy is complete, the old copy serves the keys that are still within the replica's prefixes.
      this.#held = sharedRanges(this.#prefixes, copy.prefixes);
      if (copy.prefixes.join() !== this.#prefixes.join()) this.lost = 'the stored copy was made for different prefixes';
    } catch (error) {
      if (!(error instanceof DamagedError)) throw error;
      // [safety] replica.json still names the damaged copy, because the damage may be gone at the next start.
      this.lost = `the stored copy is damaged: ${error.message}`;
      await this.#store.reset(NO_COPY);
    }
  }

  /** The store is for reads only, and only while there is a copy. It stays the same object across copies. */
  get kv(): KvStore {
    return this.#store;
  }

  /** The key ranges that the copy can serve. */
  get held(): readonly KeyRange[] {
    return this.#held;
  }

  get hasCopy(): boolean {
    return this.#held.length > 0;
  }

  /** The copy has exactly the replica's prefixes, so it can follow their changes. */
  get hasAllPrefixes(): boolean {
    return this.hasCopy && this.lost === null;
  }

  /** The cluster that the last copy came from. It stays set after damage or a change of prefixes. */
  get cluster(): ClusterId | null {
    return this.#cluster;
  }

  get revision(): number {
    return this.#store.status.revision;
  }

  /** A timeline of the cluster that has the copy's revision, or 0 if none is known. */
  get timeline(): number {
    return this.#store.copied_timeline;
  }

  /** The first revision whose events are known. A copy lacks the deletes of its own revision. */
  get eventsFrom(): number {
    return Math.max(this.#store.status.compact_revision, (this.#store.copied_revision ?? 0) + 1);
  }

  /* ---- following ------------------------------------------------------------------------------------------------- */

  /** Writes whole revisions in one synced batch. After a failure, reads go on and writes fail until `recover`. */
  apply(revisions: EventBatch['revisions'], upTo: number, timeline = 0): Promise<AppliedChanges> {
    return this.#inTurn(async () => {
      // Each time `history_bytes` of events have gathered, the events before them are compacted. So at least that
      // many bytes of events always stay, for watchers that are behind.
      const { history } = this.file.current;
      const isFull = history.bytes >= (this.options.history_bytes ?? limits.replica_history_bytes);
      const next = isFull ? { revision: this.revision, bytes: 0 } : { ...history };
      const compact_revision = isFull ? history.revision : -1;
      const flushed = await this.#write({ revisions, upTo, timeline, compact_revision });
      for (const { events } of flushed.events) {
        for (const { kv } of events) next.bytes += limits.key_memory_bytes + pairBytes(kv);
      }
      const { copy } = this.file.current;
      this.file.change({ history: next, copy: copy && { ...copy, revision: flushed.revision } });
      return flushed;
    });
  }

  /** Compacts at this revision, or at the copy's revision if that is lower. */
  compact(compact_revision: number): Promise<AppliedChanges> {
    return this.#inTurn(() => this.#write({ revisions: [], upTo: 0, compact_revision }));
  }

  #write(batch: EventBatch): Promise<AppliedChanges> {
    invariant(this.hasAllPrefixes, 'events are applied to a copy', { lost: this.lost });
    return this.#store.writeEvents(batch);
  }

  /* ---- a new copy ------------------------------------------------------------------------------------------------ */

  /** Removes an earlier unfinished copy. To switch clusters, pass the current cluster's id as `replaced`. */
  beginCopy(cluster: ClusterId, revision: number, replaced?: ClusterId | null, timeline = 0): Promise<Copy> {
    return this.#inTurn(async () => {
      this.#requireSuccessor(cluster, revision, replaced);
      const state = await this.#states.begin();
      const writer = new CopyWriter(state.engine, revision, timeline);
      const step = (work: () => Promise<void>): Promise<void> =>
        this.#inTurn(() =>
          this.#states.isUnfinished(state)
            ? work()
            : Promise.reject(new Error('the copy was already finished or abandoned')),
        );
      const finish = async (): Promise<void> => {
        this.#requireSuccessor(cluster, revision, replaced);
        await writer.finish(this.#store.flushed.index + 1);
        await this.#states.finish(state);
        await this.#serveCopy(state.directory, cluster, revision);
      };
      const abort = async (): Promise<void> => {
        if (this.#states.isUnfinished(state)) await this.#states.dropUnfinished();
      };
      return {
        add: (kvs) => step(() => writer.add(kvs)),
        finish: () => step(finish),
        abort: () => this.#inTurn(abort),
      };
    });
  }

  async #serveCopy(directory: string, cluster: ClusterId, revision: number): Promise<void> {
    await this.#states.switchTo(directory, {
      cluster: hex16(cluster),
      copy: { directory, prefixes: this.#prefixes, revision },
      history: { revision, bytes: 0 },
      halted: cluster === this.cluster ? this.file.halted : '',
      floor: 0,
    });
    this.#cluster = cluster;
    this.#held = this.ranges;
    this.lost = null;
    await this.#states.sweep();
  }

  /** [safety] A cluster that was founded empty by mistake must not wipe the copy. */
  #requireSuccessor(cluster: ClusterId, revision: number, replaced: ClusterId | null = null): void {
    const isNotOlder = !this.hasCopy || revision >= this.revision;
    const follows = cluster === this.cluster ? isNotOlder : this.cluster === replaced;
    invariant(follows, 'a new copy is of the same cluster, and is not older', { cluster, revision });
  }

  /* ---- a disk that has failed ------------------------------------------------------------------------------------ */

  /** Discards a copy that was found to be damaged, so that later starts do not use it either. */
  discard(reason: string): Promise<void> {
    this.lost = `the stored copy is damaged: ${reason}`;
    this.#held = [];
    this.file.change({ copy: null });
    return this.file.save();
  }

  /**
   * Makes the store writable after a failed write, or throws. The flushed state moves to a new directory, with its
   * history. Reopening in place would need less space, but would stop all reads if the disk were still full.
   */
  recover(): Promise<void> {
    return this.#inTurn(async () => {
      const { clock } = this.options;
      if (!this.#store.hasFailed || !this.hasAllPrefixes || this.cluster === null) return this.file.save();
      const began_ms = clock.now_ms();
      if (this.#recovery !== null && began_ms < this.#recovery.retry_ms) throw this.#recovery.error;
      await this.#states.rewrite(this.cluster, this.#prefixes).catch((error: unknown) => {
        // An attempt may fill the disk, so attempts take a tenth of the time at most.
        this.#recovery = { error, retry_ms: began_ms + 10 * (clock.now_ms() - began_ms) };
        throw error;
      });
    });
  }

  close(): Promise<void> {
    return this.#inTurn(async () => {
      await this.file.close();
      try {
        await this.draft.clear();
        await this.#states.dropUnfinished();
        await this.#store.close();
      } finally {
        await this.options.lock.release();
      }
    });
  }
}

const DIRECTORY = 'draft';
/** A row is `FIRST | key`, with the value `mod_revision:8 | record`. */
const FIRST = Uint8Array.of(1);
const AFTER_ALL = Uint8Array.of(2);
const REVISION_BYTES = 8;
const PAGE_BYTES = 2 * 1024 * 1024;

/**
 * The keys of an unfinished copy, on disk. Pages and changes arrive in any order, and are read back in key order.
 * Calls must not overlap. Nothing is synced, because no draft is used after a restart.
 */
class Draft {
  #engine: Engine | null = null;

  constructor(private readonly engines: EngineFactory) {}

  /** A key with version 0 is deleted. */
  async write(kvs: readonly KeyValue[]): Promise<void> {
    if (kvs.length === 0) return;
    this.#engine ??= await this.engines.open(DIRECTORY);
    await this.#engine.write(kvs.map(writeOf), false);
  }

  async *pages(): AsyncIterable<readonly KeyValue[]> {
    for await (const rows of this.#engine?.iterate(FIRST, AFTER_ALL, PAGE_BYTES) ?? []) {
      yield rows.map(([, value]) => decodeRecord(value.subarray(REVISION_BYTES), asBuffer(value).readDoubleBE()));
    }
  }

  async clear(): Promise<void> {
    const engine = this.#engine;
    this.#engine = null;
    // An engine with a failed write may also fail to close.
    await engine?.close().catch(() => undefined);
    await this.engines.destroy(DIRECTORY);
  }
}

function writeOf(kv: KeyValue): EngineWrite {
  const key = Buffer.concat([FIRST, kv.key]);
  if (kv.version === 0) return { type: 'delete', key };
  const revision = Buffer.alloc(REVISION_BYTES);
  revision.writeDoubleBE(kv.mod_revision);
  return { type: 'put', key, value: Buffer.concat([revision, encodeRecord({ tombstone: false, kv })]) };
}

const COUNTERS = 2 ** 21;

/**
 * Writes the keys of one revision into an empty engine, as a state without history. The keys come in order, so the
 * pages of the key index are written as they come: memory does not grow, and opening the state replays nothing.
 */
class CopyWriter {
  /**
   * The next sub-revision of each revision, since its keys need distinct sub-revisions. Revisions that share a counter
   * just skip numbers. Most keys get sub-revision 0, which takes the least space in the key index.
   */
  readonly #positions = new Uint32Array(COUNTERS);
  readonly #records = { records: 0, record_bytes: 0 };
  readonly #pages = { pages: 0, page_bytes: 0 };
  #lastKey = '';
  /** The number of keys passed to `add` and not yet written. It stays above 0 after a failed write. */
  #unwritten = 0;

  constructor(
    private readonly engine: Engine,
    private readonly revision: number,
    private readonly timeline: number,
  ) {}

  async add(kvs: readonly KeyValue[]): Promise<void> {
    this.#unwritten += kvs.length;
    for (let at = 0; at < kvs.length; at += sliceSizes.copy_page_keys) {
      await this.engine.write(this.#writesOf(kvs.slice(at, at + sliceSizes.copy_page_keys)), false);
    }
    this.#unwritten -= kvs.length;
  }

  /** The state is durable when this resolves. `index` is the number of its first batch. */
  async finish(index: number): Promise<void> {
    const { revision, timeline } = this;
    invariant(this.#unwritten === 0, 'a finished copy lacks no key', { unwritten: this.#unwritten });
    const mark = { ...EMPTY_MARK, ...this.#records, index, revision, compact_revision: revision };
    const base: Base = { ...EMPTY_BASE, ...this.#pages, mark, copied_revision: revision };
    const write: EngineWrite = { type: 'put', key: baseKey, value: encodeJson(base) };
    await this.engine.write([write, compactionWrite(revision, mark), positionWrite({ timeline, revision })], true);
  }

  #writesOf(kvs: readonly KeyValue[]): readonly EngineWrite[] {
    const writes: EngineWrite[] = [];
    const entries = kvs.map((kv) => {
      const { mod_revision: main, create_revision: create, version } = kv;
      const key = toLatin1(kv.key);
      invariant(key > this.#lastKey && main <= this.revision, 'a copy has the keys of one revision, in order', {
        main,
      });
      this.#lastKey = key;
      const sub = this.#positions[main % COUNTERS] ?? 0;
      this.#positions[main % COUNTERS] = sub + 1;
      const value = encodeRecord({ tombstone: false, kv });
      this.#records.records++;
      this.#records.record_bytes += value.length;
      writes.push({ type: 'put', key: revisionKey(main, sub), value }, ...moveWrites(key, { from: 0n, to: kv.lease }));
      return { key, history: append(undefined, { main, sub, tombstone: false, create, version }) };
    });
    // `page` is shared within the process, so nothing may throw or wait while it is filled.
    for (const { key, history } of entries) page.add(key, history);
    const value = page.take();
    this.#pages.page_bytes += value.length;
    writes.push({ type: 'put', key: numberPartKey(pagePrefix, EMPTY_BASE.generation, this.#pages.pages), value });
    this.#pages.pages++;
    return writes;
  }
}
