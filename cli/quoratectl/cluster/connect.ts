/** Connects to a cluster by the global flags. Loaded on demand; `version` and `help` do without it. */
import { accessOf } from '../../../client/convert/connect-options.js';
import { createClient, openConnection } from '../../../client/client.js';
import { createClusterApi } from '../../../client/cluster.js';
import { listLocks } from '../../../client/recipes/locks/list-locks.js';
import type { LockList } from '../../../common/fields/lock-fields.js';
import { observeLeader } from '../../../client/index.js';
import type { Client, Cluster, ConnectOptions, KeyValue } from '../../../client/types.js';
import { principalOf } from '../../../common/api/principal.js';
import type { Clock } from '../../../common/base/clock.js';
import { type ConnectionOptions, wrongAccess } from '../../../transport/nats/credentials/credentials.js';
import { poolOf } from '../../../transport/nats/dial/server-pool.js';
import { consumeLatest, type Reading, type StreamMessage } from '../../../transport/nats/jetstream/consumer.js';
import { connectLink } from '../../../transport/nats/link.js';
import { type ClientLink, LinkError } from '../../../transport/ports/link.js';
import { discoverReplicas } from '../../../transport/wire/replica-status.js';
import type { ReplicaStatus } from '../../../common/api/replica-status.js';
import { withToken } from '../../../server/auth/as-root.js';
import { realClock, within } from '../../../server/system/clock.js';
import { isGone, runningMembers } from '../../../doctor/running-members.js';
import { accessFlags, readSeed } from '../../../server/options/nats-options.js';
import { campaign, type Held, type HoldOptions, lock } from './lock-session.js';
import { badArguments, CommandFailure, exitCodes } from '../command-error.js';
import { loginOf, namesIn, shownServers } from '../../../server/config/client-settings.js';
import type { Globals } from '../globals.js';
import { type Absence, searchCluster } from './cluster-discovery.js';
import { type ProfileOptions, takeProfile } from './take-profile.js';
import { fetchTop } from '../../../client/maintenance.js';
import type { Top } from '../../../common/traffic/top.js';

/** Extra time, so that the client's own error, which names the reason, wins over the plain timeout. */
const REASON_MS = 500;
/** The round trips of a dial: TCP, the server's greeting, TLS, the login and the inbox subscription. */
const DIAL_ROUND_TRIPS = 6;
/** The share of the command timeout in which a starting cluster must appear while other clusters answer. */
const STARTING_PART = 0.4;

/** The client, plus the recipes that commands use. The recipes are here so that they too are loaded on demand. */
export interface Connection extends Client {
  readonly absence?: Absence | undefined;
  /** The NATS server asks for no credentials. */
  readonly isOpenToAll?: boolean;
  /** The names of the members that can be found without a leader. */
  runningMembers(): Promise<readonly string[]>;
  /** Whether NATS says that no member of this name is connected. */
  isGone(member: string): Promise<boolean>;
  clusterWithoutLogin(): Cluster;
  /** A plain request to another service, on the same NATS connection. */
  requestNats(subject: string, body: Uint8Array): Promise<Uint8Array>;
  /** The last message of each subject of a JetStream stream, by a consumer on a NATS connection of its own. */
  consumeLatest(reading: Reading): AsyncIterable<StreamMessage>;
  top(members: readonly string[], timeout_ms: number): Promise<Top>;
  profile(options: ProfileOptions): Promise<Uint8Array>;
  /** Resolves when the lock is held. */
  lock(name: string, options: HoldOptions): Promise<Held>;
  listLocks(prefix: Uint8Array): Promise<LockList>;
  /** Resolves when the election is won. */
  campaign(name: string, proposal: string, options: HoldOptions): Promise<Held>;
  /** Yields the leader's key for each value that it proclaims, then the next leader's, until the signal aborts. */
  observe(name: string, signal: AbortSignal): AsyncIterable<KeyValue>;
}

export async function connectCluster(globals: Globals): Promise<Connection> {
  const options = checkedOptions(globals);
  let link: ClientLink | undefined;
  const openLink = async (clock: Clock): Promise<ClientLink> => {
    link = await dial(options, globals.dialTimeout, clock);
    return link;
  };
  const principal = globals.authJwtToken ? principalOf(globals.authJwtToken) : undefined;
  const connection = await openConnection(options, openLink, { principal }).catch((error: unknown) => {
    // Once the link is open, only the login can fail.
    throw link === undefined ? noConnection(globals, error) : error;
  });
  const client = createClient(connection);
  // A replica also serves while no member answers.
  const absence =
    options.replica !== undefined
      ? undefined
      : searchCluster({
          cluster: globals.clusterName,
          servers: shownServers(globals.servers),
          timeout_ms: globals.commandTimeout * STARTING_PART,
          request: (timeoutMs) => client.cluster.memberList({ linearizable: false, timeoutMs }),
          dial: () => connectLink(accessOf(options), realClock, options.name),
        });
  return {
    ...client,
    absence,
    isOpenToAll: link?.isOpenToAll === true,
    runningMembers: () => runningMembers(connection.state.link, globals.clusterName, connection.state.cluster),
    isGone: (member) => isGone(connection.state.link, connection.state.cluster, member),
    top: (members, timeout_ms) => fetchTop(connection, members, timeout_ms),
    profile: (options) => takeProfile(connection, options),
    clusterWithoutLogin: () => createClusterApi(withToken(connection, '')),
    requestNats: async (subject, body) =>
      (await connection.state.link.request(subject, body, new Map(), globals.commandTimeout)).body,
    consumeLatest: (reading) => consumeLatest(accessOf(options), realClock, reading, globals.commandTimeout),
    lock: (name, options) => lock(client, name, options),
    listLocks: (prefix) => listLocks(connection, prefix),
    campaign: (name, proposal, options) => campaign(client, name, proposal, options),
    observe: (name, signal) => observeLeader(client, name, signal),
    close: () => Promise.all([absence?.stop(), client.close()]).then(() => undefined),
  };
}

/** Does not log in to the cluster, because a login would fail at a disconnected site. */
export async function listReplicas(globals: Globals, within_ms: number): Promise<readonly ReplicaStatus[]> {
  const options = checkedOptions(globals);
  // The dials share one server pool, which puts an unresponsive server last.
  const { servers } = accessOf(options);
  for (let left = servers.length; left > 0; left--) {
    const replicas = await requestReplicas(globals, { ...options, servers }, within_ms);
    if (replicas !== null) return replicas;
  }
  throw noConnection(globals, 'the NATS server stopped responding');
}

/** Null if the NATS server stops responding. */
async function requestReplicas(
  globals: Globals,
  options: ConnectOptions,
  within_ms: number,
): Promise<readonly ReplicaStatus[] | null> {
  const link = await dial(options, globals.dialTimeout, realClock).catch((error: unknown) => {
    throw noConnection(globals, error);
  });
  try {
    const replicas = await discoverReplicas(link, globals.clusterName, within_ms);
    if (replicas !== null) return replicas;
    return (await isResponding(link, globals.dialTimeout)) ? [] : null;
  } finally {
    await link.close();
  }
}

async function isResponding(link: ClientLink, timeout_ms: number): Promise<boolean> {
  const checking = Promise.resolve(link.check?.()).then(
    () => true,
    () => false,
  );
  return (await within(timeout_ms, checking)) ?? false;
}

export function checkedOptions(globals: Globals): ConnectOptions {
  const options = connectOptions(globals);
  if (globals.replica && globals.asNatsUser)
    throw badArguments('--replica cannot be used with --as-nats-user; log in with --user instead');
  const wrong = wrongAccess(accessOf(options), accessFlags);
  if (wrong.length > 0) throw badArguments(`${wrong.join('\n')}${inContext(globals)}`);
  return options;
}

/** Whether the credentials are incomplete, or NATS rejects them. */
export async function lacksCredentials(globals: Globals): Promise<boolean> {
  const options = connectOptions(globals);
  if (wrongAccess(accessOf(options), accessFlags).length > 0) return true;
  try {
    const link = await dial(options, globals.dialTimeout, realClock);
    await link.close();
    return false;
  } catch (error) {
    return error instanceof LinkError && (error.reason === 'refused' || error.reason === 'denied');
  }
}

export const dial = async (options: ConnectOptions, timeout_ms: number, clock: Clock): Promise<ClientLink> =>
  dialWith(accessOf(options), options.name, timeout_ms, clock);

/** Like `dial`, but tries again for longer if the server turns out to be too far away for `timeout_ms`. */
export async function dialAtAnyDistance(options: ConnectOptions, timeout_ms: number, clock: Clock) {
  const access = accessOf(options);
  const { roundTrip } = poolOf(access.servers);
  const link = await dialWith(access, options.name, timeout_ms, clock).catch((error: unknown) => {
    const needed_ms = DIAL_ROUND_TRIPS * roundTrip.least_ms;
    if (needed_ms < timeout_ms) throw error;
    return dialWith(access, options.name, timeout_ms + needed_ms, clock);
  });
  return { link, round_trip_ms: roundTrip.least_ms };
}

async function dialWith(
  access: ConnectionOptions,
  name: string | undefined,
  timeout_ms: number,
  clock: Clock,
): Promise<ClientLink> {
  const connecting = connectLink({ ...access, dial_timeout_ms: timeout_ms }, clock, name);
  const link = await within(access.servers.length * timeout_ms + REASON_MS, connecting);
  if (link !== undefined) return link;
  connecting.then((late) => late.close()).catch(() => undefined); // it is too late for either outcome to matter
  throw new Error(`no answer within --dial-timeout ${timeout_ms} ms`);
}

const noConnection = (globals: Globals, why: unknown): CommandFailure =>
  new CommandFailure(
    exitCodes.badConnection,
    `cannot connect to the NATS servers ${shownServers(globals.servers)}: ${reasonOf(why)}${helpFor(why, globals)}`,
    { cause: why },
  );

/** Names the settings to check. */
function helpFor(why: unknown, globals: Globals): string {
  if (globals.dataDir !== '') return `; start the node of ${globals.dataDir}, or connect to another member`;
  if (reasonOf(why).includes('inbox prefix')) return `; set it with --inbox-prefix${inContext(globals)}`;
  if (globals.context !== '') return inContext(globals);
  if (!(why instanceof LinkError) || why.reason !== 'refused') {
    return '; start a local cluster with quorate up, or check --servers';
  }
  if (!why.message.includes('Authorization')) return '; for TLS, check --cacert, --cert and --key';
  return '; pass credentials with --nats-creds, --nats-nkey, --nats-token, --nats-user or --context';
}

const inContext = ({ context }: Globals): string =>
  context === '' ? '' : `; these settings come from context "${context}": quoratectl context show ${context}`;

/** Drops the list of servers, which the message has already. */
export const reasonOf = (why: unknown): string =>
  (why instanceof Error ? why.message : String(why)).replace(
    /^quorate: (quoratectl cannot connect to NATS at .*?: )?/,
    '',
  );

export function connectOptions(globals: Globals): ConnectOptions {
  const given = (text: string): string | undefined => (text === '' ? undefined : text);
  const servers = namesIn(globals.servers);
  const tls = { ca: given(globals.cacert), cert: given(globals.cert), key: given(globals.key) };
  const login = loginOf(globals);
  return {
    servers: servers.length === 0 ? [globals.servers] : servers,
    clusterName: globals.clusterName,
    replica: given(globals.replica),
    timeoutMs: globals.commandTimeout,
    name: 'quoratectl',
    // Shell completion cannot prompt for a password, so without one it connects without a user.
    ...(login.name !== '' && login.password ? { username: login.name, userPassword: login.password } : {}),
    natsUser: given(globals.asNatsUser),
    user: given(globals.natsUser),
    password: given(globals.natsPassword),
    token: given(globals.natsToken),
    nkey: readSeed(given(globals.natsNkey), badArguments),
    creds: given(globals.natsCreds),
    inboxPrefix: given(globals.inboxPrefix),
    ignoreAnnouncedServers: globals.ignoreAnnouncedServers,
    tls: Object.values(tls).some((file) => file !== undefined) ? tls : undefined,
  };
}
