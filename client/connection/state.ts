/** The parts of a client's connection, which connection.ts puts together. Each keeps its state private. */
import type { Principal } from '../../common/api/principal.js';
import type { Clock, Random } from '../../common/base/clock.js';
import type { TransientMap } from '../../common/base/transient-map.js';
import type { ClientLink } from '../../transport/ports/link.js';
import type { Attempt } from './attempt.js';
import type { ClusterSearch } from './checks/cluster-search.js';
import type { RouteCheck } from './checks/routes.js';
import type { ClusterIdentity } from './cluster-identity.js';
import type { Lifecycle } from './lifecycle.js';
import type { Login } from './login.js';
import type { MemberDiscovery } from './members/discovery.js';
import type { KnownMembers } from './members/known.js';
import type { OpenCalls } from './open-calls.js';
import type { ResponseLimit } from './response-limit.js';
import type { SeenLog } from './seen-log.js';
import type { Lines } from './send/ordered-writes.js';
import type { SendQueues } from './send/send-queue.js';
import type { Uplink } from './send/uplink.js';
import type { ServerOptions } from './server-options.js';
import type { Stalls } from './stalls.js';
import type { HistoryTracker } from './timelines.js';

/** What is fixed when the connection is created. */
export interface ConnectionSettings extends ServerOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** What subjects begin with: the cluster's name, or the `userRoot` of a NATS user. */
  readonly cluster: string;
  /** The replica that gets every request that names no member. */
  readonly replica?: string | undefined;
  readonly timeout_ms: number;
  /** Limit on the unread responses of each watcher. */
  readonly watch_buffer_bytes: number;
}

export interface ConnectionState extends ConnectionSettings {
  /** `undialled` until `dialConnection` has made the first connection. */
  readonly link: ClientLink;
  readonly lifecycle: Lifecycle;
  readonly stalls: Stalls;
  /** Null without a name and password. */
  readonly login: Login | null;
  /** The principal of the calls and watchers that specify none. */
  readonly principal: Principal;

  /* ---- the calls ---- */

  readonly calls: OpenCalls;
  readonly queues: SendQueues;
  readonly lines: Lines;
  /** The attempts that may still get a response. */
  readonly attempts: TransientMap<Attempt, Attempt>;
  readonly uplink: Uplink;
  /** Sends the waiting calls at the end of this turn of the event loop. */
  readonly wake: () => void;
  /** Starts the timer that checks deadlines while calls are open. */
  readonly scheduleSweep: () => void;

  /* ---- what the client has learned about the cluster ---- */

  readonly identity: ClusterIdentity;
  readonly log: SeenLog;
  readonly history: HistoryTracker;
  readonly members: KnownMembers;
  readonly discovery: MemberDiscovery;
  readonly search: ClusterSearch;
  readonly routeCheck: RouteCheck;
  /** Whether NATS passes on only one response to a call, and to the opening of a watch stream. */
  readonly callResponseLimit: ResponseLimit;
  readonly watchResponseLimit: ResponseLimit;
}
