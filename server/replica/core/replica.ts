/** A running replica: it decides when its copy may answer a read, and serves watches from that copy. */
import {
  clientRandom,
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
import type { ReplicaStatus } from '../../../common/api/replica-status.js';
import type { Header } from '../../../common/api/store-types.js';
import { isSerializable } from '../../../common/api/transactions.js';
import type { WatchCreate } from '../../../common/api/watch-types.js';
import { hex16, toHex, toText } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import type { ClusterId, Index, MemberId } from '../../../common/raft-types.js';
import type {
  Answered,
  ClusterWatch,
  RequestOptions,
  WatchListener,
} from '../../../transport/etcd-api/cluster-port.js';
import type { Request } from '../../../transport/ports/client-api.js';
import type { ClientLink } from '../../../transport/ports/link.js';
import { ownWatches } from '../../cluster-client/own-watches.js';
import { WatchAdapter } from '../../cluster-client/watch-adapter.js';
import { Follower, type FollowerOptions } from './follower.js';
import { LocalWatches } from './local-watches.js';
import { Upstream } from './upstream.js';

interface ReplicaOptions extends FollowerOptions {
  readonly name: string;
  /** It need not be connected. */
  readonly link: ClientLink;
  readonly cluster_name: string;
  readonly prefixes: readonly Uint8Array[];
  readonly login?: { readonly username: string; readonly password: string } | undefined;
  readonly stale_reads_ms: number;
  readonly watch_progress_ms?: number | undefined;
}

type Read = Request<'kv.range'> | Request<'kv.txn'>;
type Patience = Pick<RequestOptions, 'timeout_ms' | 'signal'>;

const TICK_MS = 100;
const REQUEST_TIMEOUT_MS = 10_000;
const FIRST_CONTACT_MS = 1_500;

export class Replica {
  /** Resolves when there is a copy. */
  readonly ready: Promise<void>;
  readonly #follower: Follower;
  readonly #watches: LocalWatches;
  readonly #streams: StreamPool;
  readonly #subscribers = new Set<() => void>();
  /** Called at each tick, and when the state or the revision changes. */
  readonly #waiters = new Set<() => void>();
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
    const credentials = login && { name: login.username, password: login.password };
    const remote = await dialled({
      ...parts,
      credentials,
      dial: () => Promise.resolve(link),
      unordered: true,
      sendsAtOnce: true,
      ignoresSeenIndex: true,
      slack_ms: () => replica.#follower.probes.slack_ms,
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
    const isKnown = (): boolean => replica.#follower.state !== 'cutOff' || isDown();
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
    this.#watches = new LocalWatches({
      ...options,
      header: (revision) => this.header(revision),
      isFollowing: () => this.#follower.state === 'following',
      failed: (error) => this.#follower.fail(error),
    });
    this.#follower = new Follower(options, new Upstream(remote, options.prefixes), {
      written: (flushed) => {
        if (flushed === null) this.#watches.copied();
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
    this.ready = new Promise((resolve) => this.#waiters.add(() => void (store.has_copy && resolve())));
    this.#tick();
  }

  /** Only then may requests be passed on. */
  get isConnected(): boolean {
    return this.#follower.isConnected;
  }

  get age_ms(): number | null {
    return this.#follower.age.ms;
  }

  status(): ReplicaStatus {
    const { name, store, prefixes, stale_reads_ms } = this.options;
    const { state, reason } = this.#follower;
    const { has_copy, cluster, kv } = store;
    return {
      name,
      state,
      reason,
      prefixes: prefixes.map((prefix) => toText(prefix) ?? toHex(prefix)),
      cluster_id: cluster === null ? '' : hex16(cluster),
      has_copy,
      serves_reads: has_copy && (this.isConnected || store.revision >= store.floor),
      revision: has_copy ? store.revision : 0,
      age_ms: this.age_ms,
      stale_reads_ms,
      keys: kv.status.keys,
      db_size: kv.status.db_size,
      watchers: this.#watches.count,
    };
  }

  /** Calls back after each change of the state. */
  subscribe(subscriber: () => void): void {
    this.#subscribers.add(subscriber);
  }

  /** Member, term and index are those of the last probe. */
  header(revision = this.options.store.revision): Header {
    const cluster_id = this.options.store.cluster ?? (0n as ClusterId);
    return {
      cluster_id,
      member_id: 0n as MemberId,
      raft_term: 0,
      raft_index: 0,
      ...this.#follower.header,
      revision,
      age_ms: this.age_ms ?? Infinity,
    };
  }

  /** A read within the prefixes. Null: the replica is connected, and the cluster has to answer. */
  async read(request: Read, patience: Patience): Promise<(Answered & { readonly age_ms: number | null }) | null> {
    const { store, stale_reads_ms } = this.options;
    const { floor } = store;
    const serializable = request.op === 'kv.range' ? request.body.serializable : isSerializable(request.body);
    const isCurrent =
      (serializable && store.revision >= floor) || (await this.#catchUp(serializable ? floor : 'current', patience));
    const { age_ms, isConnected } = this;
    if (isConnected && !(isCurrent && store.has_copy)) return null;
    if (!store.has_copy) throw cutOff('has no copy');
    // [safety] Also with --stale-reads: a contender could miss the holder of a lock.
    if (store.revision < floor) throw cutOff(`has revision ${store.revision}, but has answered from revision ${floor}`);
    if (!isCurrent && !serializable && (age_ms ?? Infinity) >= stale_reads_ms)
      throw cutOff('serves linearizable reads only within --stale-reads');
    try {
      const result = await this.#readCopy(request);
      return { ok: true, header: this.header(result.body.revision), result, age_ms };
    } catch (error) {
      if (!(error instanceof QuorateError)) this.#follower.fail(error);
      else if (!isError(error, 'Compacted') && !isError(error, 'FutureRev')) throw error;
      if (this.isConnected) return null;
      throw cutOff('cannot read this revision');
    }
  }

  /**
   * Lets the copy reach the revision of an answer that is not yet passed on. Throws if the link fails first: with that
   * answer given, the replica could serve no read during the outage. A copy that is behind already is not waited for.
   */
  async awaitCopy(revision: number, patience: Patience): Promise<void> {
    const { store } = this.options;
    if (store.revision >= revision || store.revision < store.floor) return;
    this.#follower.want(revision);
    if (!(await this.#catchUp(revision, patience)) && !this.isConnected) throw cutOff('cannot reach this revision');
  }

  /** [safety] Await it before an answer of the cluster that shows or changes keys is passed on. */
  async noteAnswer({ cluster_id, revision }: Pick<Header, 'cluster_id' | 'revision'>): Promise<void> {
    const { store } = this.options;
    if (cluster_id !== (store.cluster ?? cluster_id)) throw errorOf('ClusterIDMismatch', true);
    this.#follower.want(revision);
    try {
      await store.noteAnswered(revision);
    } catch (error) {
      this.#follower.fail(error);
      throw errorOf('Timeout', true);
    }
  }

  /** Whether the copy has the events that this watcher begins with. */
  canWatch({ start_revision }: WatchCreate): boolean {
    const { store } = this.options;
    return store.has_copy && (start_revision <= 0 || start_revision >= store.events_from);
  }

  watch(create: WatchCreate, listener: WatchListener): ClusterWatch {
    return new WatchAdapter(create, () => this.#streams.take(create, false), this.local.state, ANONYMOUS, listener);
  }

  /** Closes the link too. The store stays open. */
  async close(): Promise<void> {
    this.options.clock.clearTimeout(this.#timer);
    this.#streams.close();
    this.#watches.stop();
    await Promise.all([this.local.close(), this.#follower.close()]);
  }

  async #readCopy({ op, body }: Read) {
    const { kv } = this.options.store;
    if (op === 'kv.txn') return { op, body: await kv.read(body) };
    return { op, body: kv.rangeCached(body, 0 as Index)?.result ?? (await kv.range(body)) };
  }

  /** Waits for a revision. False: the replica does not follow, or is far behind. */
  async #catchUp(wanted: number | 'current', patience: Patience): Promise<boolean> {
    const { store, clock } = this.options;
    const follower = this.#follower;
    if (follower.state !== 'following') return false;
    let [needed, until_ms] = [Infinity, Infinity];
    const known = (wanted === 'current' ? follower.currentRevision() : Promise.resolve(wanted)).then(
      // Longer than it takes to notice a dead link.
      (revision) => ([needed, until_ms] = [revision, clock.now_ms() + 1.5 * follower.probes.patience_ms]),
      () => (until_ms = clock.now_ms() + follower.probes.patience_ms),
    );
    await this.#until(
      () => store.revision >= needed || follower.state !== 'following' || clock.now_ms() > until_ms,
      patience,
      known,
    );
    return store.revision >= needed;
  }

  /** Checks at each change and tick, and when `also` resolves. */
  #until(holds: () => boolean, { timeout_ms, signal }: Patience, also?: Promise<unknown>): Promise<void> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (!holds() || !this.#waiters.delete(check)) return;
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
    this.#follower.tick(clock.now_ms());
    this.#watches.tick(clock.now_ms());
    this.#wake();
  }
}

const cutOff = (why: string): QuorateError => detailedError('NoLeader', `the replica is cut off, and ${why}`);
