/** Implements the etcd API's `ClusterPort` with the client: requests and watches in their wire types. */
import type { Header } from '../../machines/common/api/store-types.js';
import type { ClusterPort } from '../../transport/etcd-api/cluster-port.js';
import type { ClientLink } from '../../transport/ports/link.js';
import { clientOn, connectionOver } from '../client.js';
import type { Connection } from '../connection/connection.js';
import { requestLeaderlessStatus } from '../connection/leaderless.js';
import { routeOf } from '../connection/routing.js';
import type { Client } from '../types.js';
import { streamPool } from '../watch.js';
import { contend } from './lock-by-lease.js';
import { listen, type WatchObserver } from './watch-adapter.js';

export interface ClusterClient extends ClusterPort {
  /** The highest index of the log that any answer showed. */
  seenIndex(): number;
  /**
   * Records an answer that bypassed this client, so that later answers are not older. `current`: it came from a
   * linearizable read.
   */
  noteSeen(header: Header, current: boolean): void;
  /** Calls back whenever the cluster is replaced by a new one of the same name. */
  onReplaced(listener: () => void): void;
  close(): Promise<void>;
}

/**
 * Uses a link that is already connected; the cluster may still be without a leader. Watches stay on `member` as long as
 * it serves, even without a quorum, as an etcd client's stay on its endpoint.
 */
export async function openClusterClient(
  link: ClientLink,
  clusterName: string,
  member: string | null,
): Promise<ClusterClient> {
  const connection = await connectionOver({ link, clusterName }, () => Promise.resolve(link));
  connection.state.members.preferred = member ?? undefined;
  connection.state.staysWithCluster = member !== null;
  return clusterClientOn(connection, clientOn(connection));
}

/** `client` must use `connection`; it waits for locks. */
export function clusterClientOn(connection: Connection, client: Client, observe?: WatchObserver): ClusterClient {
  const streams = streamPool(connection);
  const { state } = connection;
  return {
    seenIndex: () => state.highestIndex,
    noteSeen: ({ raft_index }, current) => {
      state.highestIndex = Math.max(state.highestIndex, raft_index);
      if (current) state.indexSeen_ms = state.clock.now_ms();
    },
    request: async (request, how) => {
      const { write, destination } = routeOf(request, how.member);
      const call = { timeoutMs: how.timeout_ms, signal: how.signal };
      return connection.request(request, write, destination, call, (answer) => answer);
    },
    hasLostLeader: () =>
      requestLeaderlessStatus(state).then(
        (status) => status?.leader_lost === true,
        () => false,
      ),
    watch: (create, listener) => listen(create, () => streams.take(create, false), state, listener, observe),
    contend: (name, lease, value, signal) => contend(client, name, lease, value, signal),
    onReplaced: (listener) => void state.onReplaced.add(listener),
    close: () => {
      streams.close();
      return client.close();
    },
  };
}
