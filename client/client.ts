/** A client over any link: its connection, and the groups of calls that share it. */
import { concatBytes } from '../common/base/bytes.js';
import type { Clock } from '../common/base/clock.js';
import { badRequest } from '../common/api/errors.js';
import type { ClientLink } from '../transport/ports/link.js';
import { authOf } from './auth.js';
import { clientClock, clientRandom, keepClockOf } from './clock.js';
import { attachHistory } from './connection/timelines.js';
import { clusterOf } from './cluster.js';
import { type Connection, openConnection } from './connection/connection.js';
import type { ServerOptions } from './connection/server-options.js';
import { credentialsOf, replicaOf, subjectRootOf } from './convert/connect-options.js';
import { toBytes } from './convert/requests.js';
import { type Closing, disposable } from './disposable.js';
import { kvOf } from './kv.js';
import { leasesOf, timeToLiveOf } from './lease.js';
import { maintenanceOf } from './maintenance.js';
import { connectionWithin, keepNamespacePrefixOf, namespaceOf } from './namespace.js';
import { keepShutdownOf, Shutdown } from './recipes/shutdown.js';
import type { Client, ConnectOptions } from './types.js';
import { withValues } from './values/values.js';
import { watchesOf } from './watch.js';

const DEFAULT_TIMEOUT_MS = 5_000;
const DEFAULT_WATCH_BUFFER_BYTES = 4 * 1024 * 1024;

/** `dial` opens the link, unless `options` provide one. */
export function connectionOver(
  options: ConnectOptions,
  dial: (clock: Clock) => Promise<ClientLink>,
  server: ServerOptions = {},
): Promise<Connection> {
  const timeout_ms = requirePositive('timeoutMs', options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
  const watch_buffer_bytes = requirePositive(
    'watchBufferBytes',
    options.watchBufferBytes ?? DEFAULT_WATCH_BUFFER_BYTES,
  );
  const clock = options.clock ?? clientClock;
  const { link } = options;
  return openConnection({
    ...server,
    dial: () => (link === undefined ? dial(clock) : Promise.resolve(link)),
    clock,
    random: options.random ?? clientRandom,
    cluster: subjectRootOf(options),
    replica: replicaOf(options),
    credentials: credentialsOf(options),
    timeout_ms,
    watch_buffer_bytes,
  });
}

/**
 * `background` carries the calls that no caller waits for. A test cluster observes the others, and the watches. Its
 * clients cannot wait for their recipes to clean up while their time stands still, which `canWait` tells.
 */
export function clientOn(
  connection: Connection,
  background = connection,
  watches = watchesOf(connection),
  canWait = (): boolean => true,
): Client {
  const { state } = connection;
  const shutdown = new Shutdown(state.clock, () => state.queues.round_trip_timeout_ms);
  const { leases: plain, close: closeLeases } = leasesOf(connection, background);
  const leases: Client['lease'] = { ...plain, revoke: (id, options) => shutdown.waitFor(plain.revoke(id, options)) };
  const calls: Omit<Client, keyof Closing> = {
    ...withValues({ kv: kvOf(connection), watch: (key, options) => watches.watch(key, options) }),
    lease: leases,
    cluster: clusterOf(connection),
    maintenance: maintenanceOf(connection),
    auth: authOf(connection),
    namespace: (prefix) => createNamespaced(toBytes('the prefix', prefix)),
    close: async () => {
      const cleaningUp = !state.lifecycle.isClosed && canWait() ? shutdown.begin() : undefined;
      if (cleaningUp !== undefined) await cleaningUp;
      watches.close();
      closeLeases();
      return connection.close();
    },
  };
  const client: Client = disposable(calls, () => client.close());
  /** The client of a namespace. It shares the connection, so closing it does nothing. */
  const createNamespaced = (prefix: Uint8Array): Client => {
    const namespace = namespaceOf(prefix);
    const inside = connectionWithin(connection, namespace);
    const confined: Client = {
      ...client,
      ...withValues({ kv: kvOf(inside), watch: (key, options) => watches.watch(key, options, namespace) }),
      lease: { ...leases, timeToLive: timeToLiveOf(inside) },
      namespace: (more) => createNamespaced(concatBytes([prefix, toBytes('the prefix', more)])),
      close: () => Promise.resolve(),
    };
    keepNamespacePrefixOf(confined, prefix);
    return disposable(confined, () => confined.close());
  };
  keepClockOf(client, state.clock);
  attachHistory(client, state.history);
  keepShutdownOf(client, shutdown);
  return client;
}

function requirePositive(option: string, value: number): number {
  if (!(value > 0)) throw badRequest(`client: ${option} is ${String(value)}; it must be above 0`);
  return value;
}
