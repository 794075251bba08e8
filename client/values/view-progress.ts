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

const POLL_FIRST_MS = 5;
const POLL_MAX_MS = 250;
const CONFIRM_AGAIN_MS = 250;
const TICK_MS = 500;
/** After this long without a tick, the process was frozen, and the events that it reads next may be of any age. */
const FROZEN_MS = 1_500;

interface Waiter {
  readonly revision: number;
  readonly clusterId: bigint | undefined;
  readonly end: (error?: QuorateError) => void;
}

export class ViewProgress {
  revision = 0;
  /** Resolves when the view is current for the first time, or has ended. */
  readonly opened: Promise<void>;
  private open: () => void = () => undefined;
  private readonly waiters = new Set<Waiter>();
  private watcher: Watcher | undefined;
  private confirming: AbortController | undefined;
  private clusterId = 0n;
  private timer: unknown;
  private isConfirmed = false;
  private ticker: unknown;
  private ticked_ms: number;
  private endedBy: QuorateError | undefined;

  constructor(
    private readonly clock: Clock,
    /** A linearizable read of the cluster's revision. */
    private readonly latest: (signal: AbortSignal) => Promise<number>,
  ) {
    this.opened = new Promise((resolve) => (this.open = resolve));
    this.ticked_ms = clock.now_ms();
    this.tick();
  }

  get isCurrent(): boolean {
    return this.isConfirmed && !this.wasFrozen;
  }

  private get wasFrozen(): boolean {
    return this.clock.now_ms() - this.ticked_ms > FROZEN_MS;
  }

  private tick(): void {
    const isConnected = this.confirming?.signal.aborted === false;
    if (this.wasFrozen && isConnected) void this.confirm();
    this.ticked_ms = this.clock.now_ms();
    this.ticker = this.clock.setTimeout(() => this.tick(), TICK_MS);
  }

  follow(watcher: Watcher | undefined): void {
    this.watcher = watcher;
    this.markStale();
    watcher?.on('connected', () => void this.confirm()).on('disconnected', () => this.markStale());
    // A replica may be cut off for days, so the view opens as a stale one.
    watcher?.on('disconnected', (reason) => {
      if (reason === REPLICA_CUT_OFF) this.open();
    });
    // At the limit of watchers the view opens as a stale one too, and is read again and again instead of watched.
    watcher?.created.catch((error: unknown) => {
      if (needsPolling(error)) this.open();
    });
  }

  advance(revision: number, clusterId: bigint, isNewHistory: boolean): void {
    if (isNewHistory) {
      // The restore may have undone the writes that these wait for.
      for (const waiter of this.waiters)
        if (waiter.clusterId === this.clusterId) waiter.end(errorOf('ClusterIDMismatch'));
      this.revision = 0;
      this.clusterId = clusterId;
    }
    this.revision = Math.max(this.revision, revision);
    for (const waiter of this.waiters) if (waiter.revision <= revision) waiter.end();
  }

  end(error: QuorateError): void {
    this.endedBy ??= error;
    this.clock.clearTimeout(this.ticker);
    this.markStale();
    for (const waiter of this.waiters) waiter.end(error);
    this.open();
  }

  reached(revision: number, options: WaitOptions, clusterId?: bigint): Promise<void> {
    const isOfNextCluster = !this.isCurrent && clusterId !== undefined && clusterId !== this.clusterId;
    if (revision <= this.revision && !isOfNextCluster) return Promise.resolve();
    if (this.endedBy !== undefined) return Promise.reject(this.endedBy);
    return new Promise((resolve, reject) => {
      let unhook = (): void => undefined;
      const end = (error?: QuorateError): void => {
        unhook();
        this.waiters.delete(waiter);
        if (this.waiters.size === 0) this.stopPolling();
        if (error === undefined) resolve();
        else reject(error);
      };
      const waiter = { revision, clusterId, end };
      this.waiters.add(waiter);
      this.poll(POLL_FIRST_MS);
      unhook = onTimeoutOrAbort(this.clock, `the view did not reach revision ${revision}`, options, end);
    });
  }

  /** Requests progress again and again: a change of other keys brings no event, and the member may be behind. */
  private poll(delay_ms: number): void {
    this.stopPolling();
    this.watcher?.requestProgress().catch(() => undefined);
    this.timer = setAwaitedTimeout(this.clock, () => this.poll(Math.min(2 * delay_ms, POLL_MAX_MS)), delay_ms);
  }

  private stopPolling(): void {
    if (this.timer !== undefined) this.clock.clearTimeout(this.timer);
    this.timer = undefined;
  }

  private markStale(): void {
    this.isConfirmed = false;
    this.confirming?.abort();
  }

  /** Marks the view current once it has the cluster's revision. The watcher's member may be behind, or cut off. */
  private async confirm(): Promise<void> {
    this.markStale();
    this.confirming = new AbortController();
    const { signal } = this.confirming;
    try {
      await this.reached(await this.latest(signal), { signal });
      if (signal.aborted || this.endedBy !== undefined) return;
      this.isConfirmed = true;
      this.open();
    } catch {
      if (signal.aborted) return;
      // The retries need no limit: an error that lasts ends the watcher too, and with it the view.
      this.clock.setTimeout(() => {
        if (!signal.aborted) void this.confirm();
      }, CONFIRM_AGAIN_MS);
    }
  }
}
