/** Implements the etcd API's `ClusterPort`: with the client, and on a node with direct calls to that node. */
import type { WatchCreate } from '../../common/api/watch-types.js';
import type { Clock } from '../../common/base/clock.js';
import { RequestQueue } from '../../common/overload/request-queue.js';
import type { ClusterPort, Contender } from '../../transport/etcd-api/cluster-port.js';
import type { ClientLink } from '../../transport/ports/link.js';
import {
  adoptCluster,
  type Client,
  clientClock,
  createClient,
  type Connection,
  openConnection,
  FORWARDING,
  forwardingDestination,
  createKvApi,
  needsRequestId,
  requestLeaderlessStatus,
  type StreamPool,
  createStreamPool,
  HIDDEN,
  type Watcher,
  createWatchApi,
} from '../../client/internal.js';
import type { OwnNode } from '../../transport/ports/own-node.js';
import { realClock } from '../system/clock.js';
import { certifiedCallers, outlivingToken } from './certified-callers.js';
import { Forwarding } from './forwarding.js';
import { contend } from './lock-by-lease.js';
import { ownCalls } from './own-calls.js';
import { ownWatches } from './own-watches.js';
import { permissionsOf } from './permissions.js';
import { WatchAdapter, type WatchObserver } from './watch-adapter.js';

/** The client's clock, which also tells the window of forwarded writes when the process is idle. */
const forwardingClock = { ...realClock, ...clientClock };

export interface ClusterClient extends ClusterPort {
  /** The request queue of a gateway or a replica. A node has its own. */
  readonly queue: RequestQueue;
  /** Calls back whenever the cluster is replaced, or goes back. A `cause` says why the client does not follow. */
  onReplaced(listener: (cause: unknown) => void): void;
  /** Uses this cluster from now on, without waiting for the previous cluster to fall silent. */
  adopt(cluster: bigint): void;
  close(): Promise<void>;
}

/**
 * Uses a link that is already connected; the cluster may still be without a leader. `own` is the node that the server
 * runs in. Watches stay on that node as long as it serves, as they do on an etcd member.
 */
export async function openClusterClient(
  link: ClientLink,
  clusterName: string,
  own: { readonly name: string; readonly node: OwnNode } | null,
  clock: Clock = forwardingClock,
): Promise<ClusterClient> {
  const checkPermission = permissionsOf({ link, clock });
  const member = own && ownWatches({ clock, cluster: clusterName }, own.node, own.name, checkPermission);
  const localCommit = () => {
    const status = own?.node.status();
    return status?.isReady ? status : null;
  };
  const options = { ...FORWARDING, ...(member && { localMember: member, localCommit }) };
  const connection = await openConnection({ link, clusterName, clock }, () => Promise.resolve(link), options);
  const client = createClient(connection);
  const streams = createStreamPool(connection);
  const remote = clusterClientOn(connection, client, { streams });
  if (own === null) return remote;
  const { state } = connection;
  const overNats = certifiedCallers(own.node);
  const forwarding = new Forwarding(clock, () => own.node.queue?.() ?? remote.queue);
  const request = ownCalls({ ...own, connection, checkPermission, overNats, forwarding });
  /** A client that runs the steps of a lock in the name of its caller. */
  const clientOf = ({ principal, origin }: Contender): Client => {
    const direct: Connection['request'] = (given, write, _destination, options, read) =>
      request(given, {
        principal,
        origin,
        timeout_ms: state.timeout_ms,
        signal: options?.signal,
        untilOutcome: write && options?.[HIDDEN]?.awaitsOutcome?.(),
      }).then(read);
    const { watch } = createWatchApi(connection, streams, overNats(principal), origin);
    return { ...client, kv: createKvApi({ ...connection, request: direct }), watch };
  };
  return {
    ...remote,
    request,
    hasLeader: () => own.node.status()?.isReady === true,
    watch: (create, principal, listener) =>
      remote.watch(create, overNats(outlivingToken(own.node, principal)), listener),
    contend: (name, lease, value, by) => contend(clientOf(by), name, lease, value, by.signal),
  };
}

interface ClusterClientOptions {
  readonly streams?: StreamPool;
  /** For a test cluster: observes the watchers of etcd's clients, and the watchers of waiting locks. */
  readonly observe?: WatchObserver;
  readonly observeWatcher?: (watcher: Watcher) => Watcher;
}

/** `connection` has the options `FORWARDING`. `client` must use it, and is closed with the result. */
export function clusterClientOn(connection: Connection, client: Client, options: ClusterClientOptions): ClusterClient {
  const { streams = createStreamPool(connection), observe, observeWatcher = (watcher) => watcher } = options;
  const { state } = connection;
  const queue = new RequestQueue(state.clock);
  const forwarding = new Forwarding(state.clock, () => queue);
  const takeStream = (create: WatchCreate) => streams.take(create, false);
  const clientOf = ({ principal, origin }: Contender): Client => {
    const request: Connection['request'] = (given, write, destination, how, read) =>
      connection.request(given, write, destination, { ...how, principal, origin }, read);
    const { watch } = createWatchApi(connection, streams, principal, origin);
    return {
      ...client,
      kv: createKvApi({ ...connection, request }),
      watch: (key, how) => observeWatcher(watch(key, how)),
    };
  };
  return {
    queue,
    request: async (request, how) => {
      const write = needsRequestId(request);
      const destination = forwardingDestination(request, how.member);
      const call = { signal: how.signal, principal: how.principal, origin: how.origin, passedId: how.id };
      const deadline_ms = how.isPublisher === true ? undefined : state.clock.now_ms() + how.timeout_ms;
      return forwarding.inTurn(request, { ...how, deadline_ms }, (timeoutMs, onHeld) =>
        connection.request(request, write, destination, { ...call, timeoutMs, onHeld }, (answer) => answer),
      );
    },
    hasLostLeader: () =>
      requestLeaderlessStatus(state).then(
        (status) => status?.leader_lost === true,
        () => false,
      ),
    watch: (create, principal, listener) => new WatchAdapter(create, takeStream, state, principal, listener, observe),
    contend: (name, lease, value, by) => contend(clientOf(by), name, lease, value, by.signal),
    adopt: (cluster) => adoptCluster(state, cluster),
    onReplaced: (listener) => {
      state.lifecycle.onCutOff(({ cause }) => {
        if (!state.lifecycle.isClosed) listener(cause);
      });
    },
    close: () => {
      streams.close();
      return client.close();
    },
  };
}
