/**
 * A running replica: it decides when its copy may answer a read, and serves watches from that copy.
 * [safety] While it is cut off, the copy answers every read. So the answer to a write of its keys is given only when
 * the copy has that write: a caller then reads its own writes, and a contender sees the holder of a lock.
 */
import {
  adoptCluster,
  clientRandom,
  CompactedWatchError,
  type Connection,
  dialled,
  onTimeoutOrAbort,
  type StreamPool,
  streamPool,
  subjectRootOf,
  undialled,
} from '../../../client/internal.js';
import { detailedError, errorOf, isError, QuorateError } from '../../../common/api/errors.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { contains, overlaps } from '../../../common/api/ranges.js';
import type { ReplicaStatus } from '../../../common/api/replica-status.js';
import type { Header } from '../../../common/api/store-types.js';
import { isSerializable } from '../../../common/api/transactions.js';
import type { KeyRange, WatchCreate } from '../../../common/api/watch-types.js';
import { hex16, toHex, toText } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import type { ClusterId, Index, MemberId } from '../../../common/raft-types.js';
import type { Answered, ClusterWatch, WatchListener } from '../../../transport/etcd-api/cluster-port.js';
import type { Request } from '../../../transport/ports/client-api.js';
import type { ClientLink } from '../../../transport/ports/link.js';
import { ownWatches } from '../../cluster-client/own-watches.js';
import { WatchAdapter } from '../../cluster-client/watch-adapter.js';
import { LocalWatches } from './local-watches.js';
import { Tracker, type TrackerOptions } from './tracker.js';

interface ReplicaOptions extends TrackerOptions {
  readonly name: string;
  /** It need not be connected. */
  readonly link: ClientLink;
  readonly cluster_name: string;
  readonly prefixes: readonly Uint8Array[];
  readonly login?: { readonly username: string; readonly password: () => string } | undefined;
  readonly stale_reads_ms: number;
  readonly watch_progress_ms?: number | undefined;
}

type Read = Request<'kv.range'> | Request<'kv.txn'>;

interface Patience {
  readonly timeout_ms?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

const TICK_MS = 100;
const REQUEST_TIMEOUT_MS = 10_000;
const FIRST_CONTACT_MS = 1_500;

export class Replica {
  readonly #tracker: Tracker;
  readonly #watches: LocalWatches;
  readonly #streams: StreamPool;
  readonly #subscribers = new Set<() => void>();
  /** Called at each tick, and when the state or the revision changes. */
  readonly #waiters = new Set<() => void>();
  /** The cluster whose revisions the local watchers have. */
  #watchedCluster: ClusterId | null;
  #timer: unknown;

  static async start(options: ReplicaOptions): Promise<Replica> {
    const { link, clock, login } = options;
    const parts = {
      clock,
      random: clientRandom,
      cluster: subjectRootOf({ clusterName: options.cluster_name }),
      timeout_ms: REQUEST_TIMEOUT_MS,
      watch_buffer_bytes: limits.watch_window_bytes_max,
    };
    const remote = await dialled({
      ...parts,
      ...(login && { credentials: { name: login.username, password: '' }, currentPassword: login.password }),
      dial: () => Promise.resolve(link),
      unordered: true,
      sendsAtOnce: true,
      ignoresSeenIndex: true,
      slack_ms: () => replica.#tracker.probes.slack_ms,
    });
    const hub: Parameters<typeof ownWatches>[1] = {
      status: () => ({ isReady: true }),
      watch: (stream, opening) => replica.#watches.open(stream, opening),
    };
    const own = ownWatches(parts, hub, options.name, () => null);
    const local = await dialled({ ...parts, own, dial: () => Promise.resolve(undialled) });
    const replica: Replica = new Replica(options, remote, local);
    // While the link is up, the first reads must not be answered as if it were down.
    const isDown = (): boolean => !link.connected || [...remote.state.queues.values()].some(({ unserved }) => unserved);
    const isKnown = (): boolean => replica.#tracker.state !== 'cutOff' || isDown();
    await replica.#until(isKnown, { timeout_ms: FIRST_CONTACT_MS }).catch(() => undefined);
    return replica;
  }

  /** `local` carries the watchers of this process to the hub. */
  private constructor(
    private readonly options: ReplicaOptions,
    remote: Connection,
    private readonly local: Connection,
  ) {
    const { store } = options;
    this.#watchedCluster = store.cluster;
    this.#watches = new LocalWatches({
      ...options,
      header: (revision) => this.#headerOfCopy(revision),
      failed: (error) => this.#tracker.fail(error),
    });
    this.#tracker = new Tracker(options, remote, {
      written: (flushed) => {
        if (flushed === null) this.#noteCopy();
        else this.#watches.written(flushed);
        this.#wake();
      },
      stateChanged: () => {
        if (!store.has_copy) this.#watches.stop();
        this.#wake();
        for (const subscriber of this.#subscribers) subscriber();
      },
    });
    this.#streams = streamPool(local);
    this.#tick();
  }

  /** Whether requests may be passed on to the cluster. */
  get isConnected(): boolean {
    return this.#tracker.isConnected;
  }

  get age_ms(): number | null {
    return this.#tracker.age.ms;
  }

  /** While the replica is connected, no answer is older than this revision. */
  get floor(): number {
    return this.#tracker.floor;
  }

  /** Resolves when there is a copy of all prefixes, or a copy of some and no way to get the others. */
  ready(): Promise<void> {
    const { store } = this.options;
    return this.#until(() => store.has_all || (store.has_copy && !this.isConnected), {});
  }

  untilConnected(signal: AbortSignal): Promise<void> {
    return this.#until(() => this.isConnected, { signal });
  }

  status(): ReplicaStatus {
    const { name, store, prefixes, stale_reads_ms } = this.options;
    const { state, reason, progress } = this.#tracker;
    const { has_copy, cluster, kv } = store;
    return {
      name,
      state,
      reason,
      prefixes: prefixes.map((prefix) => toText(prefix) ?? toHex(prefix)),
      cluster_id: cluster === null ? '' : hex16(cluster),
      has_copy,
      serves_reads: has_copy,
      revision: has_copy ? store.revision : 0,
      age_ms: this.age_ms,
      stale_reads_ms,
      keys: kv.status.keys,
      db_size: kv.status.db_size,
      watchers: this.#watches.count,
      new_copy: progress,
    };
  }

  /** Calls back after each change of the state. */
  subscribe(subscriber: () => void): void {
    this.#subscribers.add(subscriber);
  }

  /** Of the cluster that the replica passes requests on to, and while it is cut off, of its copy. */
  header(): Header {
    const { cluster, revision } = this.#tracker;
    if (this.isConnected && cluster !== null) return { ...this.#headerOfCopy(revision || 1), cluster_id: cluster };
    return this.#headerOfCopy(this.options.store.revision);
  }

  /** Whether the copy has all keys of this range. */
  readonly holds = (range: KeyRange): boolean => contains(this.options.store.held, range);

  holdsKeyOf(lease: bigint): boolean {
    return this.options.store.kv.leases.keyFrom(lease, '') !== undefined;
  }

  /* ---- reads ---------------------------------------------------------------------------------------------------- */

  /** A read of keys that the copy holds. Null: the replica is connected, and the cluster has to answer. */
  async read(request: Read, patience: Patience): Promise<(Answered & { readonly age_ms: number | null }) | null> {
    const { store, stale_reads_ms } = this.options;
    const { floor, revision } = this.#tracker;
    const serializable = request.op === 'kv.range' ? request.body.serializable : isSerializable(request.body);
    const isRecent = serializable && revision > 0 && revision >= floor;
    const isCurrent = isRecent || (await this.#catchUp(serializable ? floor : 'current', patience));
    const { age_ms, isConnected } = this;
    if (isConnected && !isCurrent) return null;
    if (!store.has_copy) throw cutOff('has no copy');
    if (!isCurrent && !serializable && (age_ms ?? Infinity) >= stale_reads_ms)
      throw cutOff('serves linearizable reads only within --stale-reads');
    try {
      const result = await this.#readCopy(request);
      return { ok: true, header: this.#headerOfCopy(result.body.revision), result, age_ms };
    } catch (error) {
      if (!(error instanceof QuorateError)) this.#tracker.fail(error);
      else if (!isError(error, 'Compacted') && !isError(error, 'FutureRev')) throw error;
      if (this.isConnected) return null;
      throw cutOff('cannot read this revision');
    }
  }

  /** [safety] It uses the replica's own login, so it is only for keys that the copy holds. */
  readAtCluster(request: Request, signal: AbortSignal): Promise<Answered> {
    return this.#tracker.upstream.read(request, signal);
  }

  async #readCopy({ op, body }: Read) {
    const { kv } = this.options.store;
    if (op === 'kv.txn') return { op, body: await kv.read(body) };
    return { op, body: kv.rangeCached(body, 0 as Index)?.result ?? (await kv.range(body)) };
  }

  /** Waits for a revision. False: the replica does not follow, or is far behind. */
  async #catchUp(wanted: number | 'current', patience: Patience): Promise<boolean> {
    const { clock } = this.options;
    const tracker = this.#tracker;
    if (tracker.state !== 'following') return false;
    let needed = Infinity;
    let until_ms = Infinity;
    const known = (wanted === 'current' ? tracker.currentRevision() : Promise.resolve(wanted))
      .then((revision) => (needed = revision))
      .finally(() => (until_ms = this.#giveUpAt()))
      .catch(() => undefined);
    const isReached = (): boolean => tracker.checkedRevision >= needed;
    await this.#until(() => isReached() || tracker.state !== 'following' || clock.now_ms() > until_ms, patience, known);
    return isReached();
  }

  /** Later than it takes to notice a dead link. */
  #giveUpAt(): number {
    return this.options.clock.now_ms() + 1.5 * this.#tracker.probes.patience_ms;
  }

  /* ---- answers of the cluster ----------------------------------------------------------------------------------- */

  /** Await it before a write is sent. Throws if its answer would have to wait long for a new copy. */
  async admitWrite(changed: readonly KeyRange[], { signal }: Patience): Promise<void> {
    const isOpen = (): boolean => this.#tracker.state !== 'copying' || !this.#isInCopy(changed);
    if (isOpen()) return;
    await this.#until(isOpen, { timeout_ms: this.#tracker.probes.patience_ms, signal }).catch(() => {
      throw errorOf('NoLeader');
    });
  }

  /**
   * [safety] Await it before an answer of the cluster is passed on. `changed`: the keys that the request may have
   * changed. Other answers wait for the copy too, unless it is far behind. Throws if the link fails first.
   */
  async awaitCopy(header: Header, changed: readonly KeyRange[], patience: Patience): Promise<void> {
    const tracker = this.#tracker;
    const until_ms = tracker.revision < tracker.floor ? -Infinity : this.#giveUpAt();
    const isFarBehind = (): boolean => tracker.state !== 'following' || this.options.clock.now_ms() > until_ms;
    const isForeign = (): boolean => header.cluster_id !== tracker.cluster;
    const mayPass = (): boolean =>
      tracker.revision >= header.revision || (this.isConnected && isFarBehind() && !this.#isInCopy(changed));
    if (!isForeign()) tracker.want(header.revision);
    while (this.isConnected && !isForeign() && !mayPass())
      await this.#until(() => !this.isConnected || isForeign() || mayPass(), patience);
    if (isForeign()) throw errorOf('ClusterIDMismatch', true);
    if (!mayPass()) throw cutOff('cannot reach this revision');
    tracker.noteAnswered(header.revision);
  }

  /** Whether the copy that serves, or the one that is about to, holds any of these keys. */
  #isInCopy(ranges: readonly KeyRange[]): boolean {
    const { store } = this.options;
    const held = this.#tracker.isFinishingCopy ? store.ranges : store.held;
    return ranges.some((range) => overlaps(held, range));
  }

  /* ---- watches -------------------------------------------------------------------------------------------------- */

  /** Whether the copy holds this watcher's keys, and has the events that it begins with. */
  canWatch({ ranges, start_revision, initial_state }: WatchCreate): boolean {
    const { revision, floor } = this.#tracker;
    const isOutdated = revision === 0 || (initial_state && revision < floor);
    if (!ranges.every(this.holds) || (this.isConnected && isOutdated)) return false;
    return start_revision <= 0 || start_revision >= this.eventsFrom;
  }

  /** The first revision whose events the copy has. */
  get eventsFrom(): number {
    return this.options.store.events_from;
  }

  watch(given: WatchCreate, listener: WatchListener): ClusterWatch {
    const { revision, floor } = this.#tracker;
    // [safety] "Now" is not before an answer that was passed on.
    const isBehind = given.start_revision === 0 && this.isConnected && revision < floor;
    const create = isBehind ? { ...given, start_revision: floor + 1 } : given;
    return new WatchAdapter(create, () => this.#streams.take(create, false), this.local.state, ANONYMOUS, listener);
  }

  /** [safety] A watcher's revision means nothing in another cluster, whose revision may even be lower. */
  #noteCopy(): void {
    const cluster = this.options.store.cluster as ClusterId;
    const isSameCluster = (this.#watchedCluster ?? cluster) === cluster;
    this.#watchedCluster = cluster;
    if (isSameCluster) return this.#watches.copied();
    this.#streams.endAll(new CompactedWatchError(this.eventsFrom));
    adoptCluster(this.local.state, cluster);
    this.#watches.stop();
  }

  /** Closes the link too. The store stays open. */
  async close(): Promise<void> {
    this.options.clock.clearTimeout(this.#timer);
    this.#streams.close();
    this.#watches.stop();
    await Promise.all([this.local.close(), this.#tracker.close()]);
  }

  /** Member, term and index are those of the last probe. */
  #headerOfCopy(revision: number): Header {
    const { cluster } = this.options.store;
    const probed = this.#tracker.header;
    return {
      member_id: 0n as MemberId,
      raft_term: 0,
      raft_index: 0,
      ...probed,
      cluster_id: cluster ?? probed?.cluster_id ?? (0n as ClusterId),
      revision,
      age_ms: this.age_ms ?? Infinity,
    };
  }

  /** Checks at each change and tick, and when `also` resolves. */
  #until(holds: () => boolean, { timeout_ms, signal }: Patience, also?: Promise<unknown>): Promise<void> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (!this.#waiters.has(check) || !holds()) return;
        this.#waiters.delete(check);
        cancel();
        resolve();
      };
      this.#waiters.add(check);
      const cancel = onTimeoutOrAbort(this.options.clock, 'a read', { timeoutMs: timeout_ms, signal }, (error) => {
        this.#waiters.delete(check);
        reject(signal?.aborted === true ? error : errorOf('Timeout'));
      });
      void Promise.resolve(also).then(check);
    });
  }

  #wake(): void {
    for (const check of this.#waiters) check();
  }

  #tick(): void {
    const { clock } = this.options;
    this.#timer = clock.setTimeout(() => this.#tick(), TICK_MS);
    this.#tracker.tick(clock.now_ms());
    this.#watches.tick(clock.now_ms());
    this.#wake();
  }
}

const cutOff = (why: string): QuorateError => detailedError('NoLeader', `the replica is cut off, and ${why}`);
