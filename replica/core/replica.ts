/**
 * A running replica. Its tracker keeps the copy up to date, and `local-reads.ts` and `local-watches.ts` serve from it.
 * [safety] While the replica is cut off, the copy serves reads. So a write of its keys is acknowledged only once the
 * copy has it, and callers read their own writes. No response waits for a new full copy, which may take long.
 */
import { follow, type Followed, type FollowSteps } from '../../actors/node/follow.js';
import type { FollowRequest } from '../../actors/requests/reads/follow-page.js';
import {
  adoptCluster,
  clientRandom,
  CompactedWatchError,
  type Connection,
  dialConnection,
  type StreamPool,
  createStreamPool,
  subjectRootOf,
  undialled,
} from '../../client/internal.js';
import { errorOf } from '../../common/api/errors.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import { contains, overlaps } from '../../common/api/ranges.js';
import type { ReplicaStatus } from '../../common/api/replica-status.js';
import type { Header } from '../../common/api/store-types.js';
import type { KeyRange, WatchCreate } from '../../common/api/watch-types.js';
import { hex16, toText } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';
import type { Position } from '../../common/operations/timeline.js';
import { overloadWarning } from '../../actors/shared/logging/overload-warning.js';
import { readLanes } from '../../common/overload/read-lanes.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import { REVISION_JUMP } from '../../common/revision-clock.js';
import type { ClusterId, MemberId } from '../../common/raft-types.js';
import type { Answered, ClusterWatch, WatcherCallbacks } from '../../transport/etcd-api/cluster-port.js';
import type { Request } from '../../transport/ports/client-api.js';
import type { ClientLink } from '../../transport/ports/link.js';
import { ownWatches } from '../../server/cluster-client/own-watches.js';
import { WatchAdapter } from '../../server/cluster-client/watch-adapter.js';
import { followLocally } from './local-follow.js';
import { cutOff, type LocalAnswer, type Read, type ReadLimit, readLocally, type ReadParts } from './local-reads.js';
import { LocalWatches } from './local-watches.js';
import { Tracker, type TrackerOptions } from './tracker.js';
import { Waiters, type WaitLimit } from './waiters.js';

interface ReplicaOptions extends TrackerOptions {
  readonly name: string;
  /** The link to NATS, which need not be connected yet. */
  readonly link: ClientLink;
  readonly cluster_name: string;
  readonly prefixes: readonly Uint8Array[];
  readonly login?: { readonly username: string; readonly password: () => string } | undefined;
  readonly stale_reads_ms: number;
  /** The process's request queue, in which local reads wait under load. */
  readonly queue: RequestQueue;
  readonly watch_progress_ms?: number | undefined;
}

const TICK_MS = 100;
const REQUEST_TIMEOUT_MS = 10_000;
/** How long a start waits for the cluster's first answer. */
const FIRST_CONTACT_MS = 1_500;

/** Reports the watcher's position on creation, not the copy's older revision, because the client resumes from there. */
class WatchAfterFloor extends WatchAdapter {
  override created(header: Header): void {
    const { revision = header.revision } = this;
    super.created({ ...header, revision }, revision);
  }
}

export class Replica {
  readonly #tracker: Tracker;
  readonly #watches: LocalWatches;
  readonly #streams: StreamPool;
  readonly #subscribers = new Set<() => void>();
  /** Woken at each tick, and when the state or the revision changes. */
  readonly #waiters: Waiters;
  readonly #readParts: ReadParts;
  readonly #logOverload: (now_ms: number) => void;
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
    const remote = await dialConnection({
      ...parts,
      ...(login && { credentials: { name: login.username, password: '' }, currentPassword: login.password }),
      dial: () => Promise.resolve(link),
      unordered: true,
      sendsAtOnce: true,
      ignoresSeenIndex: true,
      followsAnyHistory: true,
      slack_ms: () => replica.#tracker.probes.slack_ms,
    });
    const hub: Parameters<typeof ownWatches>[1] = {
      status: () => ({ isReady: true }),
      watch: (stream, opening) => replica.#watches.open(stream, opening),
    };
    const localMember = ownWatches(parts, hub, options.name, () => null);
    const local = await dialConnection({ ...parts, localMember, dial: () => Promise.resolve(undialled) });
    const replica: Replica = new Replica(options, remote, local);
    // A replica starts as cut off. Wait for first contact, so that reads do not see that state if the cluster is up.
    const isDown = (): boolean => !link.connected || remote.state.queues.isAnyUnserved;
    const isKnown = (): boolean => replica.#tracker.state !== 'cutOff' || isDown();
    await replica.#waiters.until(isKnown, { timeout_ms: FIRST_CONTACT_MS }).catch(() => undefined);
    return replica;
  }

  /** `remote` leads to the cluster, with the replica's own login. `local` leads to the watch hub in this process. */
  private constructor(
    private readonly options: ReplicaOptions,
    remote: Connection,
    private readonly local: Connection,
  ) {
    const { store, clock, stale_reads_ms } = options;
    const header = (revision: number): Header => this.#headerOfCopy(revision);
    this.#watchedCluster = store.cluster;
    this.#waiters = new Waiters(clock);
    this.#watches = new LocalWatches({ ...options, header, failed: (error) => this.#tracker.fail(error) });
    this.#tracker = new Tracker(options, remote, {
      copied: () => {
        this.#moveWatchersToNewCopy();
        this.#waiters.wake();
      },
      written: (flushed) => {
        this.#watches.written(flushed);
        this.#waiters.wake();
      },
      stateChanged: () => {
        if (!store.hasCopy) this.#watches.stop();
        this.#waiters.wake();
        for (const subscriber of this.#subscribers) subscriber();
      },
    });
    const { queue } = options;
    this.#logOverload = overloadWarning(options.logger, queue);
    const reading = { queue, laneOf: readLanes(clock, queue), store, clock, stale_reads_ms, header };
    this.#readParts = { ...reading, tracker: this.#tracker, waiters: this.#waiters };
    this.#streams = createStreamPool(local);
    this.#tick();
  }

  /** Whether the state is `copying` or `following`. Only a connected replica passes requests on to the cluster. */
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

  /** The positions that are known to be in the copy's history. */
  get positions(): readonly Position[] {
    return this.options.store.file.positions;
  }

  /** Resolves when there is a copy of all prefixes, or a copy of some and no way to get the others. */
  ready(): Promise<void> {
    const { store } = this.options;
    return this.#waiters.until(() => store.hasAllPrefixes || (store.hasCopy && !this.isConnected));
  }

  untilConnected(signal: AbortSignal): Promise<void> {
    return this.#waiters.until(() => this.isConnected, { signal });
  }

  status(): ReplicaStatus {
    const { name, store, prefixes, stale_reads_ms } = this.options;
    const { state, reason, progress } = this.#tracker;
    const { hasCopy, cluster, kv } = store;
    return {
      name,
      state,
      reason,
      prefixes: prefixes.map((prefix) => toText(prefix) ?? prefix.toHex()),
      cluster_id: cluster === null ? '' : hex16(cluster),
      has_copy: hasCopy,
      serves_reads: hasCopy,
      revision: hasCopy ? store.revision : 0,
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

  /** The header names the cluster that gets the replica's requests. While cut off, it names the copy's cluster. */
  header(): Header {
    const { cluster, revision, probedHeader } = this.#tracker;
    if (!this.isConnected || cluster === null) return this.#headerOfCopy(this.options.store.revision);
    if (revision > 0) return this.#headerOfCopy(revision);
    // [safety] Watchers are passed on during the first copy, so their clients must learn the cluster's timeline.
    return { ...this.#headerOfCopy(1), cluster_id: cluster, timeline: probedHeader?.timeline };
  }

  /** The cluster's revision if that shows a restore, or else 0. A replica does not know what its cluster replaced. */
  get successorAt(): number {
    const revision = Math.max(this.#tracker.revision, this.#tracker.probedHeader?.revision ?? 0);
    return revision >= REVISION_JUMP ? revision : 0;
  }

  /** Whether the copy has all keys of this range. */
  readonly holds = (range: KeyRange): boolean => contains(this.options.store.held, range);

  holdsKeyOf(lease: bigint): boolean {
    return this.options.store.kv.leases.keyFrom(lease, '') !== undefined;
  }

  /** The copy must hold all keys of the read. Returns null if the cluster has to answer. */
  read(request: Read, limit: ReadLimit): Promise<LocalAnswer | null> {
    return readLocally(this.#readParts, request, limit);
  }

  /* ---- requests that are passed on ------------------------------------------------------------------------------- */

  /** [safety] This read uses the replica's own login, so it is only for keys that the copy holds. */
  readAtCluster(request: Request, signal: AbortSignal): Promise<Answered> {
    return this.#tracker.upstream.read(request, signal);
  }

  /**
   * [safety] Resolves when a response of the cluster may be passed on: normally, once the copy has its revision.
   * If the copy is far behind, this waits only if the copy holds one of the `changed` keys. It never waits while a new
   * copy is being made. Throws if the link fails.
   */
  async awaitCopy(header: Header, changed: readonly KeyRange[], limit: WaitLimit): Promise<void> {
    const tracker = this.#tracker;
    // A copy that still lacks the revision of an earlier answer counts as far behind at once.
    const deadline_ms = tracker.revision < tracker.floor ? -Infinity : tracker.probes.catchUpDeadline();
    const isFarBehind = (): boolean => tracker.state !== 'following' || this.options.clock.now_ms() > deadline_ms;
    const isForeign = (): boolean => header.cluster_id !== tracker.cluster;
    const isInCopy = changed.some((range) => overlaps(this.options.store.ranges, range));
    const mayOvertake = (): boolean => tracker.state === 'copying' || (this.isConnected && isFarBehind() && !isInCopy);
    const mayPass = (): boolean => tracker.revision >= header.revision || mayOvertake();
    const isDecided = (): boolean => !this.isConnected || isForeign() || mayPass();
    if (!isForeign()) tracker.want(header.revision);
    while (!isDecided()) await this.#waiters.until(isDecided, limit);
    if (isForeign()) throw errorOf('ClusterIDMismatch', true);
    if (!mayPass()) throw cutOff('cannot reach this revision');
    tracker.noteAnswered(header.revision);
    if (!isInCopy || tracker.revision >= header.revision) return;
    await tracker.age.noteMissedWrite();
    // On a slow disk, the new copy can be complete by now, and lack the write.
    if (tracker.state === 'following') await this.awaitCopy(header, changed, limit);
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
    return this.options.store.eventsFrom;
  }

  watch(given: WatchCreate, listener: WatcherCallbacks): ClusterWatch {
    const { revision, floor } = this.#tracker;
    // [safety] A watcher that starts "now" must not get events from before an answer that was passed on.
    const isBehind = given.start_revision === 0 && this.isConnected && revision < floor;
    const create = isBehind ? { ...given, start_revision: floor + 1 } : given;
    const Adapter = isBehind ? WatchAfterFloor : WatchAdapter;
    return new Adapter(create, () => this.#streams.take(create, false), this.local.state, ANONYMOUS, listener);
  }

  /** Whether a `watch.follow` request can wait for changes of the copy. */
  canFollow({ ranges }: FollowRequest): boolean {
    const isCopying = this.#tracker.state === 'copying';
    return this.options.store.hasCopy && !isCopying && ranges.every(this.holds);
  }

  /** `passOn` reads a page from the cluster when the copy cannot serve it. */
  follow(request: FollowRequest, limit: ReadLimit, passOn: (page: FollowRequest) => Promise<Followed>) {
    const { name, clock } = this.options;
    const caller = { ranges: request.ranges, principal: ANONYMOUS, origin: undefined };
    const steps: FollowSteps = {
      read: async (page) =>
        (await followLocally(this.#readParts, name, page, limit)) ?? passOn({ ...page, wait_ms: 0 }),
      wait: (revision, wait_ms) =>
        new Promise((resolve, reject) => this.#watches.poll({ ...caller, revision, wait_ms, resolve, reject })),
    };
    return follow(steps, clock, request);
  }

  /** [safety] A watcher's revision means nothing in another cluster, whose revision may even be lower. */
  #moveWatchersToNewCopy(): void {
    const cluster = this.options.store.cluster as ClusterId;
    const isSameCluster = (this.#watchedCluster ?? cluster) === cluster;
    this.#watchedCluster = cluster;
    if (isSameCluster) return this.#watches.copied();
    this.#streams.endAll(new CompactedWatchError(this.eventsFrom));
    adoptCluster(this.local.state, cluster);
    this.#watches.stop();
  }

  /* ---- ticks, headers and the end -------------------------------------------------------------------------------- */

  /** Closes the link too. The store stays open. */
  async close(): Promise<void> {
    this.options.clock.clearTimeout(this.#timer);
    this.#streams.close();
    this.#watches.stop();
    await Promise.all([this.local.close(), this.#tracker.close()]);
  }

  /** A replica has no member id, term or log index, so the header takes them from the last probe. */
  #headerOfCopy(revision: number): Header {
    const { cluster, timeline } = this.options.store;
    const probed = this.#tracker.probedHeader;
    return {
      member_id: 0n as MemberId,
      raft_term: 0,
      raft_index: 0,
      ...probed,
      cluster_id: cluster ?? probed?.cluster_id ?? (0n as ClusterId),
      revision,
      timeline: timeline || undefined,
      age_ms: this.age_ms ?? Infinity,
    };
  }

  #tick(): void {
    const { clock } = this.options;
    this.#timer = clock.setTimeout(() => this.#tick(), TICK_MS);
    this.#tracker.tick(clock.now_ms());
    this.#watches.tick(clock.now_ms());
    this.#waiters.wake();
    this.#logOverload(clock.now_ms());
  }
}
