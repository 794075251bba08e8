/**
 * Tracks how far a view has got: its revision, the calls that wait for one, and whether it is current. A view is stale
 * from the loss of its watcher's member, or a freeze of the process. It is current again once `confirm` has read the
 * cluster's revision, and the view has reached that.
 */
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { setAwaitedTimeout } from '../clock.js';
import { needsPolling, onTimeoutOrAbort, type WaitOptions } from '../connection/wait.js';
import { REPLICA_CUT_OFF } from '../watch/subscription.js';
import type { Watcher } from '../watch-types.js';

/** While a call waits for a revision, the watcher is asked for progress, at intervals that double. */
const POLL_FIRST_MS = 5;
const POLL_MAX_MS = 250;
/** The pause after a confirmation that has failed. */
const CONFIRM_AGAIN_MS = 250;
/** The interval of the timer that notices a freeze of the process. */
const TICK_MS = 500;
/** After this long without a tick, the process was frozen, and the events that it reads next may be of any age. */
const FROZEN_MS = 1_500;

/** A call of `reached` that waits. */
interface Waiter {
  readonly revision: number;
  readonly clusterId: bigint | undefined;
  readonly end: (error?: QuorateError) => void;
}

export class ViewProgress {
  /** The revision whose state the view holds. */
  revision = 0;
  readonly #opening = Promise.withResolvers<void>();
  /** Resolves when `openView` may return: the view is current, has ended, or cannot become current for now. */
  readonly opened = this.#opening.promise;
  readonly #clock: Clock;
  readonly #readClusterRevision: (signal: AbortSignal) => Promise<number>;
  readonly #waiters = new Set<Waiter>();
  #watcher: Watcher | undefined;
  /** The cluster that `revision` belongs to. */
  #clusterId = 0n;
  /** Belongs to the latest confirmation. It is aborted when the view becomes stale. */
  #confirmation: AbortController | undefined;
  #isConfirmed = false;
  #pollTimer: unknown;
  #tickTimer: unknown;
  #ticked_ms: number;
  #endedBy: QuorateError | undefined;
  /** Why the view cannot follow for now. */
  #failure: QuorateError | undefined;

  /** `readClusterRevision` must be a linearizable read. */
  constructor(clock: Clock, readClusterRevision: (signal: AbortSignal) => Promise<number>) {
    this.#clock = clock;
    this.#readClusterRevision = readClusterRevision;
    this.#ticked_ms = clock.now_ms();
    this.#tick();
  }

  get isCurrent(): boolean {
    return this.#isConfirmed && !this.#wasFrozen;
  }

  get #wasFrozen(): boolean {
    return this.#clock.now_ms() - this.#ticked_ms > FROZEN_MS;
  }

  #tick(): void {
    const isConnected = this.#confirmation?.signal.aborted === false;
    if (this.#wasFrozen && isConnected) void this.#confirm();
    this.#ticked_ms = this.#clock.now_ms();
    this.#tickTimer = this.#clock.setTimeout(() => this.#tick(), TICK_MS);
  }

  /** Called with each new watcher of the view, and with undefined when that has ended. */
  follow(watcher: Watcher | undefined): void {
    this.#watcher = watcher;
    this.#markStale();
    watcher?.on('connected', () => void this.#confirm()).on('disconnected', () => this.#markStale());
    // A replica may be cut off for days, so the view opens as stale.
    watcher?.on('disconnected', (reason) => {
      if (reason === REPLICA_CUT_OFF) this.#opening.resolve();
    });
    // At the limit of watchers the view also opens as stale, and is polled instead of watched.
    watcher?.created.catch((error: unknown) => {
      if (needsPolling(error)) this.#opening.resolve();
    });
  }

  /** Records a step that the view has applied, and ends the waits that it satisfies. */
  advance(revision: number, clusterId: bigint, isNewHistory: boolean): void {
    this.#failure = undefined;
    if (isNewHistory) {
      // The restore may have undone the writes that these calls wait for.
      for (const waiter of this.#waiters)
        if (waiter.clusterId === this.#clusterId) waiter.end(errorOf('ClusterIDMismatch'));
      this.revision = 0;
      this.#clusterId = clusterId;
    }
    this.revision = Math.max(this.revision, revision);
    for (const waiter of this.#waiters) if (waiter.revision <= revision) waiter.end();
  }

  /** Until the next step, waits for a later revision reject with this error. */
  fail(error: QuorateError): void {
    this.#failure = error;
    for (const waiter of this.#waiters) waiter.end(error);
  }

  end(error: QuorateError): void {
    this.#endedBy ??= error;
    this.#clock.clearTimeout(this.#tickTimer);
    this.#markStale();
    this.fail(error);
    this.#opening.resolve();
  }

  /** Resolves once the view includes `revision`. `clusterId` names the cluster that gave it, if that is known. */
  reached(revision: number, options: WaitOptions, clusterId?: bigint): Promise<void> {
    // A stale view may still hold the state of a replaced cluster, whose revisions say nothing about the new cluster.
    const isOfNextCluster = !this.isCurrent && clusterId !== undefined && clusterId !== this.#clusterId;
    if (revision <= this.revision && !isOfNextCluster) return Promise.resolve();
    const failure = this.#endedBy ?? this.#failure;
    if (failure !== undefined) return Promise.reject(failure);
    return new Promise((resolve, reject) => {
      let unhook = (): void => undefined;
      const end = (error?: QuorateError): void => {
        unhook();
        this.#waiters.delete(waiter);
        if (this.#waiters.size === 0) this.#stopPolling();
        if (error === undefined) resolve();
        else reject(error);
      };
      const waiter = { revision, clusterId, end };
      this.#waiters.add(waiter);
      this.#poll(POLL_FIRST_MS);
      unhook = onTimeoutOrAbort(this.#clock, `the view did not reach revision ${revision}`, options, end);
    });
  }

  /** Requests progress again and again: a change of other keys brings no event, and the member may be behind. */
  #poll(delay_ms: number): void {
    this.#stopPolling();
    this.#watcher?.requestProgress().catch(() => undefined);
    this.#pollTimer = setAwaitedTimeout(this.#clock, () => this.#poll(Math.min(2 * delay_ms, POLL_MAX_MS)), delay_ms);
  }

  #stopPolling(): void {
    if (this.#pollTimer !== undefined) this.#clock.clearTimeout(this.#pollTimer);
    this.#pollTimer = undefined;
  }

  #markStale(): void {
    this.#isConfirmed = false;
    this.#confirmation?.abort();
  }

  /** Marks the view current once it has the cluster's revision. The watcher's member may be behind, or cut off. */
  async #confirm(): Promise<void> {
    this.#markStale();
    this.#confirmation = new AbortController();
    const { signal } = this.#confirmation;
    try {
      const clusterRevision = await this.#readClusterRevision(signal);
      await this.reached(clusterRevision, { signal });
      if (signal.aborted || this.#endedBy !== undefined) return;
      this.#isConfirmed = true;
      this.#opening.resolve();
    } catch {
      if (signal.aborted) return;
      // The retries need no limit: an error that lasts ends the watcher too, which aborts the signal.
      this.#clock.setTimeout(() => {
        if (!signal.aborted) void this.#confirm();
      }, CONFIRM_AGAIN_MS);
    }
  }
}
