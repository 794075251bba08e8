/** A client over any link: its connection, and the groups of calls that share it. */
import { concatBytes } from '../common/base/bytes.js';
import type { Clock } from '../common/base/clock.js';
import { badRequest } from '../common/api/errors.js';
import type { ClientLink } from '../transport/ports/link.js';
import { createAuthApi } from './auth.js';
import { clientClock, clientRandom } from './clock.js';
import { createClusterApi } from './cluster.js';
import { type Connection, dialAndLogIn } from './connection/connection.js';
import type { ServerOptions } from './connection/server-options.js';
import { Shutdown } from './scope/shutdown.js';
import { credentialsOf, replicaOf, subjectRootOf } from './convert/connect-options.js';
import { toBytes } from './convert/requests.js';
import { type Closing, disposable } from './convert/disposable.js';
import { HIDDEN, type HiddenParts, partsOn } from './hidden.js';
import { createKvApi } from './kv.js';
import { createLeaseApi, createTimeToLive } from './lease.js';
import { createMaintenanceApi } from './maintenance.js';
import { confineConnection, createNamespace } from './namespace.js';
import { call } from './operation-call.js';
import { ClusterClock, type Told } from './scope/cluster-clock.js';
import type { Client, ConnectOptions } from './types.js';
import { withValues } from './values/values.js';
import { createWatchApi } from './watch.js';

const DEFAULT_TIMEOUT_MS = 5_000;
const DEFAULT_WATCH_BUFFER_BYTES = 4 * 1024 * 1024;

/** `dial` opens the link, unless `options` provide one. */
export function openConnection(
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
  return dialAndLogIn({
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
 * Builds the public client on a connection. Only a test cluster passes the last two arguments.
 * - `background` carries the calls that no caller waits for, such as renewals, so that they are not observed.
 * - `watches` is the watch API, which it observes.
 * - `canWait` is false while its time stands still. `close` then does not wait for the recipes to clean up.
 */
export function createClient(
  connection: Connection,
  background = connection,
  watches = createWatchApi(connection),
  canWait = (): boolean => true,
): Client {
  const { state } = connection;
  const shutdown = new Shutdown(state.clock, () => state.queues.round_trip_timeout_ms);
  const { leases: plain, close: closeLeases } = createLeaseApi(connection, background);
  // `close` waits for a revocation that is under way.
  const leases: Client['lease'] = { ...plain, revoke: (id, options) => shutdown.waitFor(plain.revoke(id, options)) };
  const calls: Omit<Client, keyof Closing> = {
    ...withValues({ kv: createKvApi(connection), watch: (key, options) => watches.watch(key, options) }),
    lease: leases,
    cluster: createClusterApi(connection),
    maintenance: createMaintenanceApi(connection),
    auth: createAuthApi(connection),
    namespace: (prefix) => createNamespaced(toBytes('the prefix', prefix)),
    close: async () => {
      const cleaningUp = !state.lifecycle.isClosed && canWait() ? shutdown.begin() : undefined;
      if (cleaningUp !== undefined) await cleaningUp;
      watches.close();
      closeLeases();
      return connection.close();
    },
  };
  const hidden: HiddenParts = {
    ...partsOn(state.clock, state.random),
    time: new ClusterClock(state.clock, (timeoutMs) => askTime(connection, timeoutMs)),
    shutdown,
    closed: state.lifecycle.closedSignal,
    history: () => state.history.generation,
  };
  const client: Client = disposable(Object.assign(calls, { [HIDDEN]: hidden }), () => client.close());
  /** The client of a namespace. It shares the connection, so closing it does nothing. */
  const createNamespaced = (prefix: Uint8Array): Client => {
    const namespace = createNamespace(prefix);
    const inside = confineConnection(connection, namespace);
    const confined: Client = {
      ...client,
      ...withValues({ kv: createKvApi(inside), watch: (key, options) => watches.watch(key, options, namespace) }),
      lease: { ...leases, timeToLive: createTimeToLive(inside) },
      namespace: (more) => createNamespaced(concatBytes([prefix, toBytes('the prefix', more)])),
      close: () => Promise.resolve(),
    };
    Object.assign(confined, { [HIDDEN]: { ...hidden, prefix } });
    return disposable(confined, () => confined.close());
  };
  return client;
}

/** Concurrent calls share the request, so one call's short timeout must not end it. */
function askTime(connection: Connection, wanted_ms = 0): Promise<Told> {
  const timeoutMs = Math.max(wanted_ms, connection.state.timeout_ms);
  return call(connection, 'kv.timeline', { timeline: 0, revision: 0 }, { timeoutMs });
}

function requirePositive(option: string, value: number): number {
  if (!(value > 0)) throw badRequest(`client: ${option} is ${String(value)}; it must be above 0`);
  return value;
}
