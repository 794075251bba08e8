/** The real client on a cluster in memory, with all that its caller can wait for reported to `Callers`. */
import { createClient, openConnection } from '../../client/client.js';
import type { ClientClock } from '../../client/clock.js';
import type { ServerOptions } from '../../client/connection/server-options.js';
import type { Connection } from '../../client/connection/connection.js';
import type { Client } from '../../client/types.js';
import { createWatchApi } from '../../client/watch.js';
import type { Clock } from '../../common/base/clock.js';
import type { Callers, Wait } from './callers.js';
import type { Host } from './host.js';
import type { MemoryCluster } from './memory-cluster.js';
import type { TestClientOptions } from './types.js';
import { WatchRecovery } from './watch-recovery.js';

/** A closed client refuses at once, so a retry loop would block the process. Calls beyond these never end. */
const CLOSED_CALLS_MAX = 100;

export interface HostedClient {
  readonly client: Client;
  readonly host: Host;
  /** For the etcd API, which makes calls and watches without the client. */
  readonly awaited: Connection;
  /** The same connection, for calls that move no time. */
  readonly background: Connection;
  readonly recovery: WatchRecovery;
}

export async function openTestClient(
  cluster: MemoryCluster,
  callers: Callers,
  options: TestClientOptions & { readonly name: string },
  server?: ServerOptions,
): Promise<HostedClient> {
  const { host, link, random, clock: plain } = cluster.connect(options.name);
  const clock = withAwaitedTimers(plain, host, callers);
  // A login may need time, as any call does.
  const login = options.username === undefined ? undefined : callers.begin(host, 'auth.authenticate');
  let connection: Connection;
  try {
    connection = await openConnection({ ...options, clock, random }, () => Promise.resolve(link), server);
  } catch (error) {
    cluster.disconnect(host);
    throw error;
  } finally {
    if (login !== undefined) callers.end(login, false);
  }
  const recovery = new WatchRecovery(cluster, host);
  recovery.observeLink(link);
  callers.watches.add(() => recovery.needsTime());
  const watches = createWatchApi(connection);
  const awaited = withAwaitedCalls(connection, clock, host, callers);
  const watch: typeof watches.watch = (...given) => recovery.observeWatcher(watches.watch(...given));
  const canWait = (): boolean => host.incarnation.state === 'running' && !cluster.isClosed;
  const client = createClient(awaited, connection, { ...watches, watch }, canWait);
  return { client, host, awaited, background: connection, recovery };
}

function withAwaitedTimers(clock: Clock, host: Host, callers: Callers): Required<ClientClock> {
  const waits = new Map<unknown, Wait>();
  const end = (timer: unknown): void => {
    const wait = waits.get(timer);
    if (wait !== undefined) callers.end(wait, false);
    waits.delete(timer);
  };
  return {
    ...clock,
    setAwaitedTimeout: (run, delay_ms) => {
      const wait = delay_ms === Infinity ? undefined : callers.begin(host, `a wait of ${delay_ms} ms`);
      const timer = clock.setTimeout(() => {
        end(timer);
        run();
      }, delay_ms || 0);
      if (wait !== undefined) waits.set(timer, wait);
      return timer;
    },
    clearTimeout: (timer) => {
      end(timer);
      clock.clearTimeout(timer);
    },
  };
}

function withAwaitedCalls(
  connection: Connection,
  clock: Required<ClientClock>,
  host: Host,
  callers: Callers,
): Connection {
  let closedCalls = 0;
  return {
    ...connection,
    request: async (request, write, destination, options, read) => {
      if (connection.state.lifecycle.isClosed) closedCalls++;
      if (closedCalls > CLOSED_CALLS_MAX) return new Promise(() => undefined);
      const wait = callers.begin(host, request.op);
      let succeeded = false;
      try {
        const result = await connection.request(request, write, destination, options, read);
        succeeded = true;
        return result;
      } finally {
        callers.end(wait, succeeded);
        const latency_ms = callers.latency_ms();
        if (latency_ms > 0) await new Promise<void>((resolve) => clock.setAwaitedTimeout(resolve, latency_ms));
      }
    },
  };
}
