/** Adapts a subscription to the etcd API's `WatcherCallbacks`. It buffers nothing: a slow listener pauses it. */
import { errorOf, QuorateError } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import type { Header } from '../../common/api/store-types.js';
import type { WatchCreate } from '../../common/api/watch-types.js';
import type { ClusterWatch, WatcherCallbacks } from '../../transport/etcd-api/cluster-port.js';
import {
  CompactedWatchError,
  type ConnectionState,
  type SharedResponse,
  type Subscriber,
  Subscription,
  type SubscribedStream,
} from '../../client/internal.js';

export type WatchPhase = 'new' | 'attached' | 'detached' | 'ended';

/** Lets a test cluster see which watchers wait for a member. `revision`: everything up to it was delivered. */
export type WatchObserver = (watcher: { readonly revision: number }, phase: WatchPhase) => void;

/** A class, because each watcher has an adapter, and closures would take ten times the memory. */
export class WatchAdapter implements Subscriber, ClusterWatch {
  private readonly subscription: Subscription;
  private readonly report: ((phase: WatchPhase) => void) | undefined;
  private isCancelled = false;
  private reportedRevision = 0;

  constructor(
    create: WatchCreate,
    takeStream: (create: WatchCreate) => SubscribedStream,
    connection: ConnectionState,
    principal: Principal,
    private readonly listener: WatcherCallbacks,
    observe?: WatchObserver,
  ) {
    this.subscription = new Subscription(this, create, takeStream, connection, principal);
    this.report = observe?.bind(null, progressOf(this.subscription));
    this.report?.('new');
    this.subscription.attach();
  }

  /* ---- called by the etcd API ----------------------------------------------------------------------------------- */

  get revision(): number | undefined {
    const { upTo, initial } = this.subscription.position;
    return initial === null ? (upTo ?? undefined) : undefined;
  }

  pause(why?: 'unread'): void {
    this.subscription.detach({ paused: why === 'unread' });
  }

  resume(): void {
    this.subscription.attach();
  }

  requestProgress(from: number): void {
    this.subscription.raiseProgress(from);
    this.subscription.requestProgress();
  }

  cancel(): void {
    this.isCancelled = true;
    this.subscription.end(null);
  }

  /* ---- called by the subscription ------------------------------------------------------------------------------- */

  created(header: Header, revision: number): void {
    this.listener.created(header, revision);
  }

  fragment({ wire }: SharedResponse): void {
    this.listener.fragment(wire.revision, wire.events);
  }

  dropFragments(): void {
    this.listener.dropFragments();
  }

  received({ header, wire }: SharedResponse): void {
    if (this.listener.response !== undefined) return this.listener.response(header, wire);
    const { revision, store_revision, events } = wire;
    this.reportedRevision = Math.max(this.reportedRevision, revision, store_revision);
    this.subscription.raiseProgress(this.reportedRevision);
    this.listener.events(header, this.reportedRevision, events);
  }

  progress(header: Header, revision: number, requested: boolean): void {
    this.listener.progress(header, revision, requested);
  }

  connected(): void {
    this.report?.('attached');
  }

  disconnected(): void {
    this.report?.('detached');
  }

  ended(error: Error | null): void {
    this.report?.('ended');
    if (this.isCancelled) return;
    this.listener.ended({
      compact_revision: error instanceof CompactedWatchError ? error.compactRevision : 0,
      error: error instanceof QuorateError ? error : errorOf('WatchCanceled'),
    });
  }
}

const progressOf = (subscription: Subscription) => ({
  get revision() {
    return subscription.position.upTo ?? 0;
  },
});
