/** A replica's one watcher at the cluster. It gathers whole revisions while the store writes the ones before. */
import { type SharedResponse, type Subscriber, Subscription } from '../../../client/internal.js';
import { defaultWatch } from '../../../common/api/default-requests.js';
import { errorOf } from '../../../common/api/errors.js';
import { eventsBytes } from '../../../common/api/sizes.js';
import type { Header, StoreEvent } from '../../../common/api/store-types.js';
import type { KeyRange, WatchEvent } from '../../../common/api/watch-types.js';
import { limits } from '../../../common/limits.js';
import type { ClusterId, Revision } from '../../../common/raft-types.js';
import type { Upstream } from './upstream.js';

interface Batch {
  readonly revisions: { readonly revision: Revision; readonly events: StoreEvent[] }[];
  readonly upTo: number;
}

/** The watcher's member may learn of the probe's revision a moment after the probe, so it is asked again. */
const REPEAT_AFTER_MS = [4, 16];
/** The pause before a member that is behind is asked again. */
const BEHIND_MS = 2;

export class Feed implements Subscriber {
  readonly #subscription: Subscription;
  #fragments: (readonly WatchEvent[])[] = [];
  #revisions: Batch['revisions'] = [];
  #bytes = 0;
  #taken: number;
  #wanted = 0;
  #error: Error | null = null;
  #wake = (): void => undefined;

  constructor(
    private readonly upstream: Upstream,
    private readonly cluster: ClusterId | null,
    revision: number,
    private readonly noteData: () => void,
  ) {
    const {
      ranges,
      streams,
      connection: { state },
    } = upstream;
    const create = { ...defaultWatch(ranges[0] as KeyRange), ranges, start_revision: revision + 1 };
    this.#taken = revision;
    this.#subscription = new Subscription(this, create, () => streams.take(create, false), state, state.principal);
    this.#subscription.attach();
  }

  get #upTo(): number {
    return this.#subscription.position.upTo ?? 0;
  }

  /** Waits for events, or for a wanted revision. Throws when the watcher has ended. */
  async next(): Promise<Batch> {
    while (this.#error === null && this.#revisions.length === 0 && Math.min(this.#upTo, this.#wanted) <= this.#taken)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    // Events that have arrived are stored first: the replica may have passed on an answer that needs them.
    if (this.#error !== null && this.#revisions.length === 0) throw this.#error;
    const batch = { revisions: this.#revisions, upTo: this.#upTo };
    [this.#revisions, this.#bytes, this.#taken] = [[], 0, batch.upTo];
    this.#subscription.attach();
    return batch;
  }

  /** The cluster has this revision. If only other keys have changed, no event will say so. */
  want(revision: number): void {
    this.#wanted = Math.max(this.#wanted, revision);
    if (this.#upTo < this.#wanted) this.#subscription.requestProgress();
    this.#wake();
  }

  /** Asks for progress beside a probe, which saves a second round trip. */
  requestProgressAhead(): void {
    const { clock, slack_ms } = this.upstream.connection.state;
    const request = (): void => this.#subscription.requestProgress();
    request();
    for (const delay_ms of REPEAT_AFTER_MS) if (delay_ms < (slack_ms?.() ?? 0) / 4) clock.setTimeout(request, delay_ms);
  }

  close(): void {
    this.#subscription.end(null);
  }

  /* ---- called by the subscription ------------------------------------------------------------------------------- */

  /** [safety] A subscription stays with the cluster that has first accepted it. */
  created({ cluster_id }: Header): void {
    if (cluster_id !== this.cluster) this.#subscription.end(errorOf('ClusterIDMismatch'));
  }

  fragment({ wire }: SharedResponse): void {
    this.#fragments.push(wire.events);
    this.noteData();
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
    if (this.#bytes > this.upstream.connection.state.watch_buffer_bytes) this.#subscription.detach();
    this.#wake();
  }

  progress(): void {
    this.#wake();
    if (this.#upTo < this.#wanted) this.upstream.connection.state.clock.setTimeout(() => this.want(0), BEHIND_MS);
  }

  connected(): void {}

  disconnected(): void {}

  ended(error: Error | null): void {
    this.#error = error ?? errorOf('WatchCanceled');
    this.#wake();
  }
}
