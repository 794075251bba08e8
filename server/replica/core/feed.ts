/**
 * A replica's one watcher at the cluster. It gathers whole revisions while the store writes the ones before.
 * [safety] Each time it subscribes, it holds its events back until the cluster has shown the copy's history.
 */
import { type SharedResponse, type Subscriber, Subscription, unlessAborted } from '../../../client/internal.js';
import { defaultWatch, isHeaderProbe } from '../../../common/api/default-requests.js';
import { errorOf } from '../../../common/api/errors.js';
import { eventsBytes } from '../../../common/api/sizes.js';
import type { Header, RangeRequest, RangeResult, StoreEvent } from '../../../common/api/store-types.js';
import type { KeyRange, WatchEvent } from '../../../common/api/watch-types.js';
import { findDivergence, type Insist, type KnownState } from '../../../common/history-check.js';
import { limits } from '../../../common/limits.js';
import type { ClusterId, Revision } from '../../../common/raft-types.js';
import type { Upstream } from './upstream.js';

interface Batch {
  readonly revisions: { readonly revision: Revision; readonly events: StoreEvent[] }[];
  /** The copy has this revision once the batch is stored. */
  readonly upTo: number;
}

/** The cluster has the copy's id, but another history. */
export class DivergedError extends Error {}

/** The watcher's member may learn of the probe's revision a moment after the probe, so it is asked again. */
const REPEAT_AFTER_MS = [4, 16];
/** The pause before a member that is behind is asked again. */
const BEHIND_MS = 2;

export class Feed implements Subscriber {
  /**
   * `opening`: no member has accepted the subscription yet. `checking`: the histories are being compared.
   * `interrupted`: the member is lost, and the feed subscribes again when all that had arrived is stored.
   */
  #phase: 'opening' | 'checking' | 'checked' | 'interrupted' = 'opening';
  #subscription: Subscription;
  #fragments: (readonly WatchEvent[])[] = [];
  /** The next batch, and its size in memory. */
  #revisions: Batch['revisions'] = [];
  #bytes = 0;
  /** The revision of the last batch that the caller took. */
  #taken: number;
  /** The history was checked after the last batch. The next batch is given even if empty, so the caller notices. */
  #isNewlyChecked = false;
  /** The highest revision that the cluster is known to have. */
  #wanted = 0;
  #error: Error | null = null;
  readonly #ended = new AbortController();
  #wake = (): void => undefined;

  /** The feed begins after `revision`. `describeCopy` describes the copy with all batches that were taken. */
  constructor(
    private readonly upstream: Upstream,
    private readonly cluster: ClusterId,
    revision: number,
    private readonly describeCopy: () => Promise<Omit<KnownState, 'revision'>>,
  ) {
    this.#taken = revision;
    this.#subscription = this.#subscribe();
  }

  /** The copy is known to be of the history that the cluster has now. */
  get isChecked(): boolean {
    return this.#phase === 'checked' && this.#error === null;
  }

  get isInterrupted(): boolean {
    return this.#phase === 'interrupted' || this.#error !== null;
  }

  /** All events up to this revision have arrived. */
  get #upTo(): number {
    return this.#subscription.position.upTo ?? 0;
  }

  /** Waits for events or a wanted revision. The last batch must be stored by now. Throws once the feed has ended. */
  async next(signal: AbortSignal): Promise<Batch> {
    while (!this.#hasBatch) {
      if (this.#error !== null) throw this.#error;
      if (this.#phase === 'interrupted') this.#subscription = this.#subscribe();
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      await unlessAborted(woken, signal);
    }
    const batch = { revisions: this.#revisions, upTo: Math.max(this.#taken, this.#upTo) };
    this.#revisions = [];
    this.#bytes = 0;
    this.#taken = batch.upTo;
    this.#isNewlyChecked = false;
    this.#subscription.attach();
    return batch;
  }

  get #hasBatch(): boolean {
    if (this.#phase === 'opening' || this.#phase === 'checking') return false;
    if (this.#isNewlyChecked || this.#revisions.length > 0) return true;
    // Progress without events is worth a write only if somebody wants it, or if the feed has to resume from there.
    return this.#upTo > this.#taken && (this.#wanted > this.#taken || this.#phase === 'interrupted');
  }

  /** Asks for a batch up to this revision of the cluster. If only other keys have changed, no event would bring one. */
  want(revision: number): void {
    this.#wanted = Math.max(this.#wanted, revision);
    this.#pursueWanted();
  }

  #pursueWanted(): void {
    if (this.#upTo < this.#wanted) this.#subscription.requestProgress();
    this.#wake();
  }

  /** Asks for progress beside a probe, which saves a second round trip. */
  requestProgressAhead(): void {
    const { clock, probes } = this.upstream;
    const request = (): void => this.#subscription.requestProgress();
    request();
    for (const delay_ms of REPEAT_AFTER_MS) if (delay_ms < probes.slack_ms / 4) clock.setTimeout(request, delay_ms);
  }

  close(): void {
    this.#end(errorOf('WatchCanceled'));
  }

  #subscribe(): Subscription {
    const { ranges, streams, connection } = this.upstream;
    const { state } = connection;
    const create = { ...defaultWatch(ranges[0] as KeyRange), ranges, start_revision: this.#taken + 1 };
    const subscription = new Subscription(this, create, () => streams.take(create, false), state, state.principal);
    this.#phase = 'opening';
    subscription.attach();
    return subscription;
  }

  async #checkHistory(): Promise<void> {
    const subscription = this.#subscription;
    const known = { revision: this.#taken, ...(await this.describeCopy()) };
    const insist: Insist = (read) => this.upstream.insist(this.#ended.signal, read);
    const divergence = await findDivergence((request) => this.#readForCheck(request), known, insist);
    if (subscription !== this.#subscription || this.#phase !== 'checking') return;
    if (divergence !== null) throw new DivergedError(divergence);
    this.#phase = 'checked';
    this.#isNewlyChecked = true;
    this.#pursueWanted();
  }

  async #readForCheck(request: RangeRequest): Promise<RangeResult> {
    const { upstream } = this;
    if (!isHeaderProbe(request)) return upstream.range(request);
    // A member of 0.1.0 may answer a header probe with an old revision, which would halt the replica.
    const { revision } = await upstream.header();
    return { revision: revision as Revision, kvs: [], more: false, count: 0 };
  }

  #end(error: Error): void {
    this.#error ??= error;
    this.#ended.abort();
    this.#subscription.end(null);
    this.#wake();
  }

  /* ---- called by the subscription ------------------------------------------------------------------------------- */

  created({ cluster_id }: Header): void {
    if (cluster_id !== this.cluster) return this.#end(errorOf('ClusterIDMismatch'));
    this.#phase = 'checking';
    this.#checkHistory().catch((error: unknown) => this.#end(error as Error));
  }

  fragment({ wire }: SharedResponse): void {
    this.#fragments.push(wire.events);
    this.upstream.probes.noteData();
  }

  dropFragments(): void {
    this.#fragments = [];
  }

  received(response: SharedResponse): void {
    this.fragment(response);
    for (const events of this.#fragments.splice(0)) {
      this.#bytes += eventsBytes(events) + events.length * limits.key_memory_bytes;
      for (const { event } of events) {
        const last = this.#revisions.at(-1);
        if (last?.revision === event.kv.mod_revision) last.events.push(event);
        else this.#revisions.push({ revision: event.kv.mod_revision as Revision, events: [event] });
      }
    }
    // The store is behind. `next` attaches the subscription again.
    if (this.#bytes > limits.watch_window_bytes_max) this.#subscription.detach();
    this.#wake();
  }

  progress(): void {
    this.#wake();
    if (this.#upTo < this.#wanted) this.upstream.clock.setTimeout(() => this.#pursueWanted(), BEHIND_MS);
  }

  connected(): void {}

  /** [safety] The subscription is ended, because it would resume by itself, perhaps in another history. */
  disconnected(): void {
    if (this.#phase === 'checking') return this.#end(errorOf('LeaderChanged'));
    if (this.#phase !== 'checked') return;
    this.#phase = 'interrupted';
    this.#subscription.end(null);
    this.#wake();
  }

  ended(error: Error | null): void {
    if (error !== null) this.#end(error);
  }
}
