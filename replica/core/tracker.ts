/** Runs a replica's chart: probes the cluster, and has the store filled by a copier and kept up to date by a feed. */
import { type Actor, createActor, fromCallback } from 'xstate';
import type { Logger } from '../../actors/shared/ports.js';
import { REVISION_JUMP } from '../../common/revision-clock.js';
import { type Connection, isCompacted, judgePosition, describeLoss, pause } from '../../client/internal.js';
import { errorOf, isAboutRights, isError, QuorateError } from '../../common/api/errors.js';
import type { CopyProgress, ReplicaState } from '../../common/api/replica-status.js';
import type { Header } from '../../common/api/store-types.js';
import { hex16 } from '../../common/base/bytes.js';
import type { Clock } from '../../common/base/clock.js';
import type { ClusterId } from '../../common/raft-types.js';
import { type ReplicaEvent, replicaMachine } from '../../machines/replica/replica.machine.js';
import { DamagedError } from '../../store/errors.js';
import type { AppliedChanges } from '../../store/ports.js';
import type { ReplicaStore } from '../../store/replica/replica-store.js';
import { Age } from './age.js';
import { Copier } from './copier.js';
import { Feed } from './feed.js';
import { Probes } from './probes.js';
import { Upstream } from './upstream.js';

export interface TrackerOptions {
  readonly store: ReplicaStore;
  /** The command that starts a halted replica afresh, for the log. */
  readonly afresh: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Listener {
  /** A new copy has replaced the store's state. */
  copied(): void;
  written(flushed: AppliedChanges): void;
  stateChanged(): void;
}

const PROBE_MS = 500;
const COMPACTION_CHECK_MS = 5_000;
/** The pause after a refusal of the replica's login, or a failure of the disk. */
const RETRY_MS = 5_000;

export class Tracker {
  readonly age: Age;
  readonly probes: Probes;
  readonly upstream: Upstream;
  /** The header of the last probe's answer. */
  probedHeader: Header | undefined;
  readonly #actor: Actor<typeof replicaMachine>;
  #cluster: ClusterId | null;
  /** The highest revision of `#cluster` in an answer that was passed on. */
  #answered = 0;
  /** The upstream's `history` that the copy is known to be part of. */
  #checkedHistory = -1;
  #copier: Copier | null = null;
  #feed: Feed | null = null;
  /** The copying or following that the chart's last state began. The next state's work begins when it has ended. */
  #work = Promise.resolve();
  #next_check_ms = 0;
  /** After a failure, the cluster is not checked again before this time. */
  #not_before_ms = 0;
  /** A linearizable read waits for the next probe. */
  #isProbeAwaited = false;

  constructor(
    private readonly options: TrackerOptions,
    connection: Connection,
    private readonly listener: Listener,
  ) {
    const { store, clock } = options;
    this.#cluster = store.cluster;
    this.age = new Age(store, clock, () => this.checkedRevision);
    this.probes = new Probes(clock, () => this.#probe());
    this.upstream = new Upstream(connection, store.ranges, this.probes, options.logger);
    const actors = {
      copy: this.#task((signal) => this.#copy(signal)),
      follow: this.#task((signal) => this.#follow(signal)),
    };
    this.#actor = createActor(replicaMachine.provide({ actors }), { input: { hasCopy: store.hasAllPrefixes } }).start();
    if (store.file.halted !== '') this.#send({ type: 'wentBack', reason: store.file.halted });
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

  /** The cluster of the copy, or the cluster that has replaced it. Null before the first answer. */
  get cluster(): ClusterId | null {
    return this.#cluster;
  }

  /** The copy's revision in the history of `cluster`, or 0. */
  get revision(): number {
    const { store } = this.options;
    return store.hasCopy && store.cluster === this.#cluster ? store.revision : 0;
  }

  /** [safety] The copy's revision, but 0 while the cluster's history may have gone back unseen. */
  get checkedRevision(): number {
    return this.#checkedHistory === this.upstream.history ? this.revision : 0;
  }

  /** The highest revision of `cluster` that a client of this replica may have seen. */
  get floor(): number {
    return Math.max(this.#answered, this.revision);
  }

  get progress(): CopyProgress | null {
    return this.#copier?.progress ?? null;
  }

  /** The cluster's revision at a moment after this call. */
  currentRevision(): Promise<number> {
    this.#isProbeAwaited = true;
    return this.probes.revision();
  }

  /** Advances the copy to this revision of the cluster, even if none of its keys has changed. */
  want(revision: number): void {
    this.#feed?.want(revision);
  }

  noteAnswered(revision: number): void {
    this.#answered = Math.max(this.#answered, revision);
  }

  tick(now_ms: number): void {
    this.probes.tick();
    if (this.probes.isSilent && this.isConnected) this.#send({ type: 'lost', reason: 'the cluster does not answer' });
    this.want(this.#answered);
    this.age.save();
    if (now_ms >= Math.max(this.#next_check_ms, this.#not_before_ms)) void this.#checkCluster(now_ms);
  }

  /** Turns a failure of the cluster or of the store into an event of the chart. */
  fail(error: unknown): void {
    if (isCompacted(error)) return this.#send({ type: 'outdated' });
    const { store, clock } = this.options;
    const isOutage = error instanceof QuorateError && error.code === 'Unavailable';
    // The next probe decides about another cluster, so it is not put off.
    if (isError(error, 'ClusterIDMismatch')) this.#not_before_ms = 0;
    else if (!isOutage) this.#not_before_ms = clock.now_ms() + RETRY_MS;
    // If the discard cannot be saved, the damage is found again after a restart.
    if (error instanceof DamagedError) store.discard(error.message).catch(() => undefined);
    this.#send({ type: 'lost', reason: reasonFor(error) });
  }

  async close(): Promise<void> {
    this.#actor.stop();
    await this.upstream.close();
    await this.#work;
  }

  #send(event: ReplicaEvent): void {
    const before = this.#actor.getSnapshot();
    if (before.status !== 'active') return;
    this.#actor.send(event);
    const { state, reason } = this;
    if (state === before.value && reason === before.context.reason) return;
    const { logger, store, afresh } = this.options;
    const { revision } = store;
    const advice = `It resumes after a restore or --force-new-cluster. To discard its copy instead: ${afresh}`;
    const text = `the replica is ${state === 'cutOff' ? 'cut off' : state}`;
    if (state === 'halted') logger.error(`${text}: ${reason}. ${advice}`, { code: 'replica-halted', revision });
    else if (state === 'cutOff') logger.warn(`${text}: ${reason}`, { code: 'replica-cut-off', revision });
    else logger.info(text, { revision });
    this.listener.stateChanged();
  }

  /* ---- probing -------------------------------------------------------------------------------------------------- */

  async #checkCluster(now_ms: number): Promise<void> {
    this.#next_check_ms = Infinity;
    try {
      await this.probes.measure();
      if (!this.isConnected && this.options.clock.now_ms() >= this.#not_before_ms) await this.#reconnect();
    } catch (error) {
      // A timeout alone does not cut the replica off: on a narrow link, data may still arrive. `isSilent` decides.
      if (!this.isConnected || !isError(error, 'Timeout')) this.fail(error);
    } finally {
      this.#next_check_ms = now_ms + PROBE_MS;
    }
  }

  async #reconnect(): Promise<void> {
    const { store } = this.options;
    await this.upstream.checkRights();
    await this.#work;
    await store.recover();
    if (!store.hasAllPrefixes || store.cluster !== this.#cluster) this.#send({ type: 'outdated' });
    this.#send({ type: 'reached' });
  }

  /** Reads the cluster's revision. Throws if the cluster that answers does not have the copy's history. */
  async #probe(): Promise<number> {
    const { cluster, floor } = this;
    const began_ms = this.age.now_ms();
    const answer = this.upstream.header();
    if (this.#isProbeAwaited) this.#feed?.requestProgressAhead();
    this.#isProbeAwaited = false;
    const header = await answer;
    this.#cluster ??= header.cluster_id;
    if (header.cluster_id !== this.#cluster) {
      await this.#meetOtherCluster(header);
    } else if (cluster === this.#cluster && header.revision < floor) {
      // [safety] The probe is linearizable, and `floor` was seen before it began. So the history has gone back.
      this.#noteWentBack(floor, header.revision);
    }
    if (header.cluster_id === this.#cluster && !this.#hasDiverged) await this.#checkCopy(header);
    if (header.cluster_id !== this.#cluster || this.#hasDiverged) throw errorOf('NoLeader');
    this.probedHeader = header;
    this.options.store.file.notePosition({ timeline: header.timeline ?? 0, revision: header.revision });
    this.age.noteProbe(header.revision, began_ms);
    this.want(header.revision);
    return header.revision;
  }

  /** Asks whether the copy is part of the history that has answered: at the start, and whenever a history is lost. */
  async #checkCopy(header: Header): Promise<void> {
    const { upstream } = this;
    await upstream.confirm(header);
    const { history } = upstream;
    if (this.#checkedHistory === history) return;
    const position = { timeline: this.options.store.timeline, revision: this.revision };
    // Without a timeline, the probe's revision is all that can be compared.
    const isKnown = position.revision > 0 && position.timeline !== 0;
    const finding = isKnown ? await judgePosition(upstream.connection.state, position) : 'valid';
    const verdict = finding === 'shorter' ? 'lost' : finding;
    // [safety] The verdict says nothing about later revisions, which clients may have seen in passed-on answers.
    const checked = isKnown && verdict === 'valid' ? position.revision : 0;
    if (verdict !== 'lost') await this.options.store.file.forgetPositionsAfter(checked);
    if (upstream.history !== history) throw errorOf('NoLeader');
    // Probes overlap, so another probe may have come first.
    if (this.#checkedHistory === history) return;
    if (verdict === 'lost') return this.#haltForGood(describeLoss(position));
    if (verdict === 'compacted') this.#send({ type: 'outdated' });
    this.#checkedHistory = history;
  }

  get #hasDiverged(): boolean {
    const { store } = this.options;
    return store.file.halted !== '' && store.cluster === this.#cluster;
  }

  /**
   * Switches to a cluster that was restored or forced to a revision above the copy's, and halts at any other cluster.
   * [safety] A cluster that was founded empty by mistake must not wipe the copy.
   */
  async #meetOtherCluster({ cluster_id }: Header): Promise<void> {
    const { store } = this.options;
    const own = store.cluster;
    if (own !== null && own !== cluster_id) {
      const status = await this.upstream.status();
      if (status.header.cluster_id !== cluster_id) return;
      // A cluster that 0.2.0 or earlier has restored shows that only by the jump of its revision.
      const isSuccessor = (status.is_successor || status.revision >= REVISION_JUMP) && status.revision >= this.floor;
      const reason = `cluster ${hex16(cluster_id)} answers, but the copy is of cluster ${hex16(own)}`;
      if (!isSuccessor) return this.#send({ type: 'otherCluster', reason });
    }
    // Probes overlap, so another probe may have come first.
    if (this.#cluster === cluster_id) return;
    this.#cluster = cluster_id;
    this.#answered = 0;
    this.probedHeader = undefined;
    if (this.#hasDiverged) this.#send({ type: 'wentBack', reason: store.file.halted });
    else this.#send({ type: 'replaced', reason: `switching to cluster ${hex16(cluster_id)}` });
  }

  #noteWentBack(from: number, to: number): void {
    this.#answered = 0;
    // Without a copy of this cluster, there is nothing to protect.
    if (this.revision > 0) this.#haltForGood(`the cluster's revision went back from ${from} to ${to}`);
  }

  #haltForGood(reason: string): void {
    const { store, logger } = this.options;
    if (store.file.halted === '') {
      store.file.noteHalted(reason).catch((error: unknown) => logger.error(reasonFor(error)));
    }
    this.#send({ type: 'wentBack', reason: store.file.halted });
  }

  /* ---- copying and following ------------------------------------------------------------------------------------ */

  /** Makes the actor that a state invokes. The signal for `run` aborts when the chart leaves that state. */
  #task(run: (signal: AbortSignal) => Promise<void>) {
    return fromCallback(() => {
      const left = new AbortController();
      const { signal } = left;
      this.#work = this.#work.then(async () => {
        try {
          if (!signal.aborted) await run(signal);
        } catch (error) {
          // The abort itself causes errors of the client. A failure of the store still counts.
          if (!signal.aborted || !(error instanceof QuorateError)) this.fail(error);
        }
      });
      return () => left.abort();
    });
  }

  async #copy(signal: AbortSignal): Promise<void> {
    this.#closeFeed();
    const copier = this.#copierFor(this.#cluster as ClusterId);
    this.#feed = await this.upstream.insist(signal, () => copier.run(signal));
    this.#copier = null;
    this.#send({ type: 'copied' });
    this.age.noteCopy();
    this.listener.copied();
  }

  /** Returns the copier that an outage has interrupted, if it can continue, or else a new copier. */
  #copierFor(cluster: ClusterId): Copier {
    const history = this.#checkedHistory;
    if (this.#copier?.copies(cluster, history)) return this.#copier;
    const { upstream } = this;
    this.#copier?.close();
    this.#copier = new Copier({ ...this.options, upstream, cluster, history, floor: () => this.floor });
    return this.#copier;
  }

  async #follow(signal: AbortSignal): Promise<void> {
    this.#copier?.close();
    this.#copier = null;
    this.#followCompactions(signal).catch((error: unknown) => {
      if (!signal.aborted) this.fail(error);
    });
    await this.upstream.insist(signal, () => this.#storeChanges(signal).finally(() => this.#closeFeed()));
  }

  async #storeChanges(signal: AbortSignal): Promise<void> {
    const { store } = this.options;
    this.#feed ??= new Feed(this.upstream, store.cluster as ClusterId, store.revision, this.#checkedHistory);
    const feed = this.#feed;
    feed.want(this.probedHeader?.revision ?? 0);
    for (;;) {
      const { revisions, upTo, timeline } = await feed.next(signal);
      const flushed = await store.apply(revisions, upTo, timeline);
      store.file.notePosition({ timeline, revision: upTo });
      this.age.noteWrite();
      this.listener.written(flushed);
    }
  }

  #closeFeed(): void {
    this.#feed?.close();
    this.#feed = null;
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
}

function reasonFor(error: unknown): string {
  if (!(error instanceof QuorateError)) return `its store has failed: ${String(error)}`;
  if (isAboutRights(error)) return `it needs a user who may read all of its prefixes: ${error.message}`;
  return error.code === 'Unavailable' ? 'the cluster does not answer' : error.message;
}
