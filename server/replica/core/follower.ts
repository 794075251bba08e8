/** Runs a replica's chart: probes the cluster, and keeps the store up to date by a copy or by the watcher. */
import { type Actor, createActor, fromCallback } from 'xstate';
import type { Logger } from '../../../actors/ports.js';
import { isCompacted, pause } from '../../../client/internal.js';
import { errorOf, isAboutRights, isError, QuorateError } from '../../../common/api/errors.js';
import type { ReplicaState } from '../../../common/api/replica-status.js';
import type { Header } from '../../../common/api/store-types.js';
import { hex16 } from '../../../common/base/bytes.js';
import type { Clock } from '../../../common/base/clock.js';
import { type ReplicaEvent, replicaMachine } from '../../../machines/replica/replica.machine.js';
import { DamagedError } from '../../../store/errors.js';
import type { FlushResult } from '../../../store/ports.js';
import type { ReplicaStore } from '../../../store/replica/replica-store.js';
import { Age } from './age.js';
import { Copier } from './copier.js';
import { Feed } from './feed.js';
import { Probes } from './probes.js';
import type { Upstream } from './upstream.js';

export interface FollowerOptions {
  readonly store: ReplicaStore;
  /** The command that starts a halted replica afresh, for the log. */
  readonly afresh: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Listener {
  /** Null: a new copy has replaced the state. */
  written(flushed: FlushResult | null): void;
  stateChanged(): void;
}

const PROBE_MS = 500;
const COMPACTION_CHECK_MS = 5_000;
/** The pause after a refusal or a failure of the disk. */
const RETRY_MS = 5_000;

export class Follower {
  readonly age: Age;
  readonly probes: Probes;
  /** Of the last probe. */
  header: Header | undefined;
  readonly #actor: Actor<typeof replicaMachine>;
  readonly #copier: Copier;
  #feed: Feed | null = null;
  /** The work of the last state. That of the next begins when it has ended. */
  #work = Promise.resolve();
  #probeDue_ms = 0;
  #retry_ms = 0;
  #readsWait = false;

  constructor(
    private readonly options: FollowerOptions,
    private readonly upstream: Upstream,
    private readonly listener: Listener,
  ) {
    const { store, clock } = options;
    this.age = new Age(store, clock);
    this.probes = new Probes(clock, () => this.#probe());
    this.#copier = new Copier(upstream, store, (header) => {
      this.#requireSameHistory(header, store.revision);
      this.probes.noteData();
    });
    const actors = {
      copy: this.#task((signal) => this.#copy(signal)),
      follow: this.#task((signal) => this.#follow(signal)),
    };
    this.#actor = createActor(replicaMachine.provide({ actors }), { input: { hasCopy: store.has_copy } }).start();
    if (store.halted !== '') this.#send({ type: 'wentBack', reason: store.halted });
  }

  get state(): ReplicaState {
    return this.#actor.getSnapshot().value;
  }

  get reason(): string {
    return this.#actor.getSnapshot().context.reason;
  }

  get isConnected(): boolean {
    return this.state === 'following' || this.state === 'copying';
  }

  /** The cluster's revision at a moment after this call. */
  currentRevision(): Promise<number> {
    this.#readsWait = true;
    return this.probes.revision();
  }

  want(revision: number): void {
    this.#feed?.want(revision);
  }

  tick(now_ms: number): void {
    if (this.probes.isSilent() && this.isConnected) this.#send({ type: 'lost', reason: 'the cluster does not answer' });
    this.want(this.options.store.floor);
    this.age.save();
    if (now_ms < Math.max(this.#probeDue_ms, this.#retry_ms)) return;
    this.#probeDue_ms = Infinity;
    void this.#checkCluster()
      // The silence decides about a timeout: on a narrow link, data may still arrive.
      .catch((error: unknown) => (this.isConnected && isError(error, 'Timeout') ? undefined : this.fail(error)))
      .finally(() => (this.#probeDue_ms = now_ms + PROBE_MS));
  }

  fail(error: unknown): void {
    if (isCompacted(error)) return this.#send({ type: 'outdated' });
    const { store, clock } = this.options;
    if (!(error instanceof QuorateError) || error.code !== 'Unavailable') this.#retry_ms = clock.now_ms() + RETRY_MS;
    if (isError(error, 'ClusterIDMismatch')) this.#retry_ms = 0;
    // If this cannot be stored, the damage is found again after a restart.
    if (error instanceof DamagedError) store.discard(error.message).catch(() => undefined);
    this.#send({ type: 'lost', reason: reasonFor(error) });
  }

  async close(): Promise<void> {
    this.#actor.stop();
    await this.upstream.close();
    await this.#work;
  }

  #send(event: ReplicaEvent): void {
    const { value, context, status } = this.#actor.getSnapshot();
    if (status !== 'active') return;
    this.#actor.send(event);
    const { state, reason } = this;
    if (state === value && reason === context.reason) return;
    const { logger, store, afresh } = this.options;
    const { revision } = store;
    if (state === 'halted')
      logger.error(`the replica is halted: ${reason}. To start it afresh: ${afresh}`, { revision });
    else if (state === 'cutOff') logger.warn(`the replica is cut off: ${reason}`, { revision });
    else logger.info(`the replica is ${state}`, { revision });
    this.listener.stateChanged();
  }

  async #checkCluster(): Promise<void> {
    const { store, clock } = this.options;
    await this.probes.measure();
    if (this.isConnected || clock.now_ms() < this.#retry_ms) return;
    await this.upstream.checkRights();
    await this.#work;
    await store.recover();
    if (!store.has_copy) this.#send({ type: 'outdated' });
    this.#send({ type: 'reached' });
  }

  async #probe(): Promise<number> {
    const [known, began_ms] = [this.options.store.floor, this.age.now_ms()];
    const asked = this.upstream.header();
    if (this.#readsWait) this.#feed?.requestProgressAhead();
    this.#readsWait = false;
    const header = await asked;
    this.#requireSameHistory(header, known);
    this.header = header;
    this.age.noteProbe(header.revision, began_ms);
    this.want(header.revision);
    return header.revision;
  }

  /** [safety] `header` is of a linearizable read, and `known` a revision that was seen before that read began. */
  #requireSameHistory({ cluster_id, revision }: Header, known: number): void {
    const { store, logger } = this.options;
    if (store.cluster !== null && cluster_id !== store.cluster) {
      const reason = `cluster ${hex16(cluster_id)} answers, but the copy is of cluster ${hex16(store.cluster)}`;
      this.#send({ type: 'otherCluster', reason });
    } else if (store.halted === '') {
      if (revision >= known) return;
      const reason = `the cluster's revision went back from ${known} to ${revision}`;
      store.noteHalted(reason).catch((error: unknown) => logger.error(reasonFor(error)));
      this.#send({ type: 'wentBack', reason });
    }
    throw errorOf('NoLeader');
  }

  /** The actor of a state. The signal aborts when the chart leaves that state. */
  #task(run: (signal: AbortSignal) => Promise<void>) {
    return fromCallback(() => {
      const left = new AbortController();
      this.#work = this.#work
        .then(() => (left.signal.aborted ? undefined : run(left.signal)))
        .catch((error: unknown) =>
          left.signal.aborted && error instanceof QuorateError ? undefined : this.fail(error),
        );
      return () => left.abort();
    });
  }

  async #copy(signal: AbortSignal): Promise<void> {
    await this.#copier.run(signal);
    this.#send({ type: 'copied' });
    this.#written(null);
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { store } = this.options;
    const feed = (this.#feed = new Feed(this.upstream, store.cluster, store.revision, () => this.probes.noteData()));
    signal.addEventListener('abort', () => feed.close());
    feed.want(this.header?.revision ?? 0);
    this.#followCompactions(signal).catch((error: unknown) => signal.aborted || this.fail(error));
    for (;;) {
      const { revisions, upTo } = await feed.next();
      this.#written(await store.apply(revisions, upTo));
    }
  }

  async #followCompactions(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.options;
    for (;;) {
      await pause(clock, COMPACTION_CHECK_MS, signal);
      const revision = await this.upstream.compactedAfter(Math.max(1, store.kv.status.compact_revision), signal);
      if (signal.aborted) return;
      if (revision > 0) await store.compact(revision);
    }
  }

  #written(flushed: FlushResult | null): void {
    this.age.noteWrite();
    // A crash right after the first copy would otherwise leave its age unknown.
    if (flushed === null) this.age.save();
    this.listener.written(flushed);
  }
}

function reasonFor(error: unknown): string {
  if (!(error instanceof QuorateError)) return `its store has failed: ${String(error)}`;
  if (isAboutRights(error)) return `it needs a user who may read all of its prefixes: ${error.message}`;
  return error.code === 'Unavailable' ? 'the cluster does not answer' : error.message;
}
