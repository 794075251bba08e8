/** Adapts a subscription to the etcd API's `WatchListener`. It buffers nothing: a slow listener pauses it. */
import { errorOf, QuorateError } from '../../machines/common/api/errors.js';
import type { Principal } from '../../machines/common/api/principal.js';
import type { WatchCreate } from '../../machines/common/api/watch-types.js';
import type { ClusterWatch, WatchListener } from '../../transport/etcd-api/cluster-port.js';
import type { ConnectionState } from '../connection/state.js';
import { type WatchStream, type Subscriber, Subscription } from '../watch/subscription.js';
import { CompactedWatchError } from '../watch/watcher.js';

export type WatchPhase = 'new' | 'attached' | 'detached' | 'ended';

/** Lets a test cluster see which watchers wait for a member. `revision`: everything up to it was delivered. */
export type WatchObserver = (watcher: { readonly revision: number }, phase: WatchPhase) => void;

export function listen(
  create: WatchCreate,
  takeStream: () => WatchStream,
  connection: ConnectionState,
  principal: Principal,
  listener: WatchListener,
  observe?: WatchObserver,
): ClusterWatch {
  let cancelled = false;
  let reportedRevision = 0;
  const subscriber: Subscriber = {
    created: (header, revision) => listener.created(header, revision),
    fragment: ({ wire }) => listener.fragment(wire.revision, wire.events),
    dropFragments: () => listener.dropFragments(),
    received: ({ header, wire: { revision, store_revision, events } }) => {
      reportedRevision = Math.max(reportedRevision, revision, store_revision);
      subscription.raiseProgress(reportedRevision);
      listener.events(header, reportedRevision, events);
    },
    progress: (header, revision, requested) => listener.progress(header, revision, requested),
    connected: () => report?.('attached'),
    disconnected: () => report?.('detached'),
    ended: (error) => {
      report?.('ended');
      if (cancelled) return;
      listener.ended({
        compact_revision: error instanceof CompactedWatchError ? error.compactRevision : 0,
        error: error instanceof QuorateError ? error : errorOf('WatchCanceled'),
      });
    },
  };
  const subscription = new Subscription(subscriber, create, takeStream, connection, principal);
  const report = observe?.bind(null, progressOf(subscription));
  report?.('new');
  subscription.attach();
  return {
    pause: () => subscription.detach(),
    resume: () => subscription.attach(),
    requestProgress: (from) => {
      subscription.raiseProgress(from);
      subscription.requestProgress();
    },
    cancel: () => {
      cancelled = true;
      subscription.end(null);
    },
  };
}

const progressOf = (subscription: Subscription) => ({
  get revision() {
    return subscription.position.upTo ?? 0;
  },
});
