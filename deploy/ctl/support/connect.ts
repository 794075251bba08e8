/** Connects to a cluster by the global flags. Loaded on demand; `version` and `help` do without it. */
import { accessOf as accessOptionsOf } from '../../../client/convert/connect-options.js';
import { compare, connect, observeLeader, op } from '../../../client/index.js';
import type { Client, Comparison, ConnectOptions, Op } from '../../../client/types.js';
import { wrongAccess } from '../../../transport/nats/credentials.js';
import { connectLink } from '../../../transport/nats/link.js';
import { LinkError } from '../../../transport/ports/link.js';
import { realClock, within } from '../../clock.js';
import { accessFlags, readSeed } from '../../options/nats-options.js';
import type { ClusterAccess, Comparing, Operation } from './cluster.js';
import { campaign, lock } from './lock-session.js';
import { badArguments, CommandFailure, exitCodes } from './command-error.js';
import { namesIn, shownServers } from '../globals.js';
import type { Globals } from '../globals.js';
import { searchCluster } from './cluster-discovery.js';

/** Extra time, so that the client's own error, which names the reason, wins over the plain timeout. */
const REASON_MS = 500;
/** The share of the command timeout in which a starting cluster must appear while other clusters answer. */
const STARTING_PART = 0.4;

export async function connectCluster(globals: Globals): Promise<ClusterAccess> {
  const options = connectOptions(globals);
  const wrong = wrongAccess(accessOptionsOf(options), accessFlags);
  if (wrong.length > 0) throw badArguments(`${wrong.join('\n')}${inContext(globals)}`);
  const connecting = connect(options);
  const client = await within(globals.dialTimeout + REASON_MS, connecting).catch((error: unknown) => {
    throw noConnection(globals, error);
  });
  if (client === undefined) {
    connecting.then((late) => late.close()).catch(() => undefined); // it is too late for either outcome to matter
    throw noConnection(globals, `no answer within --dial-timeout ${globals.dialTimeout} ms`);
  }
  const absence = searchCluster({
    cluster: globals.clusterName,
    servers: shownServers(globals.servers),
    timeout_ms: globals.commandTimeout * STARTING_PART,
    request: (timeoutMs) => client.cluster.memberList({ linearizable: false, timeoutMs }),
    dial: () => connectLink(accessOptionsOf(options), realClock, options.name),
  });
  return {
    ...accessOf(client),
    absence,
    close: () => Promise.all([absence.stop(), client.close()]).then(() => undefined),
  };
}

const noConnection = (globals: Globals, why: unknown): CommandFailure =>
  new CommandFailure(
    exitCodes.badConnection,
    `cannot connect to the NATS servers ${shownServers(globals.servers)}: ${reasonOf(why)}${helpFor(why, globals)}`,
    { cause: why },
  );

/** Names the settings to check. */
function helpFor(why: unknown, globals: Globals): string {
  if (globals.context !== '') return inContext(globals);
  if (!(why instanceof LinkError) || why.reason !== 'refused') {
    return '; start a NATS server there, or name others with --servers';
  }
  if (!why.message.includes('Authorization')) return '; --cacert, --cert and --key name the files for TLS';
  return '; --nats-creds, --nats-nkey, --nats-token, --nats-user or --context say who asks';
}

const inContext = ({ context }: Globals): string =>
  context === '' ? '' : `; the settings are those of context "${context}": quoratectl context show ${context}`;

/** Drops the list of servers, which the message has already. */
const reasonOf = (why: unknown): string =>
  (why instanceof Error ? why.message : String(why)).replace(
    /^quorate: (no NATS server of .*? lets quoratectl in: )?/,
    '',
  );

export function connectOptions(globals: Globals): ConnectOptions {
  const given = (text: string): string | undefined => (text === '' ? undefined : text);
  const servers = namesIn(globals.servers);
  const tls = { ca: given(globals.cacert), cert: given(globals.cert), key: given(globals.key) };
  return {
    servers: servers.length === 0 ? [globals.servers] : servers,
    clusterName: globals.clusterName,
    timeoutMs: globals.commandTimeout,
    name: 'quoratectl',
    user: given(globals.natsUser),
    password: given(globals.natsPassword),
    token: given(globals.natsToken),
    nkey: readSeed(given(globals.natsNkey), badArguments),
    creds: given(globals.natsCreds),
    inboxPrefix: given(globals.inboxPrefix),
    tls: Object.values(tls).some((file) => file !== undefined) ? tls : undefined,
  };
}

export const accessOf = (client: Client): ClusterAccess => ({
  get: (key, options) => client.kv.get(key, options),
  put: (key, value, options) => client.kv.put(key, value, options),
  delete: (key, options) => client.kv.delete(key, options),
  txn: ({ comparisons, success, failure }) =>
    client.kv
      .txn()
      .if(...comparisons.map(comparisonOf))
      .then(...success.map(opOf))
      .else(...failure.map(opOf))
      .commit(),
  compact: (revision, options) => client.kv.compact(revision, options),
  history: (key, options) => client.kv.history(key, options),
  diff: (key, options) => client.kv.diff(key, options),
  undo: (key, options) => client.kv.undo(key, options),
  ...client.cluster,
  ...client.maintenance,
  lease: client.lease,
  watch: (key, options) => client.watch(key, options),
  lock: (name, options) => lock(client, name, options),
  campaign: (name, proposal, options) => campaign(client, name, proposal, options),
  observe: (name, signal) => observeLeader(client, name, signal),
  close: () => client.close(),
});

function opOf(operation: Operation): Op {
  switch (operation.type) {
    case 'get':
      return op.get(operation.key, operation.options);
    case 'put':
      return op.put(operation.key, operation.value, operation.options);
    case 'delete':
      return op.delete(operation.key, operation.options);
  }
}

function comparisonOf(comparing: Comparing): Comparison {
  const { key, relation } = comparing;
  switch (comparing.target) {
    case 'version':
      return compare.version(key)[relation](comparing.given);
    case 'create':
      return compare.createRevision(key)[relation](comparing.given);
    case 'mod':
      return compare.modRevision(key)[relation](comparing.given);
    case 'value':
      return compare.value(key)[relation](comparing.given);
    case 'lease':
      return compare.lease(key)[relation](comparing.given);
  }
}
