/** `quorate up`: a NATS server and the nodes of a cluster on this machine, in the foreground, until Ctrl-C. */
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { collectTexts, ConfigError, resolveOptions } from '../../server/config/config.js';
import type { Given, Options, Values } from '../../server/config/config.js';
import { prepareDirectory } from '../../server/options/data-directory.js';
import { explainOwner } from '../../server/options/file-owners.js';
import { replaceFileAt } from '../../store/engine/file-disk.js';
import { ignoreMissing } from '../../store/engine/ignore-missing.js';
import { interruption, receiveSignals } from '../../server/process/command-signals.js';
import { exitCodes } from '../../server/errors/exit-codes.js';
import { checkListenable } from '../../server/listening/listen.js';
import { findNatsServer } from '../../server/nats-server/program.js';
import { LOGIN_FLAGS, ownNatsOptions } from '../../server/options/own-nats-options.js';
import { greets, NATS_PORT, startNatsServers } from './nats-server.js';
import type { NatsServer } from './nats-server.js';
import { natsAccess } from '../../server/options/nats-options.js';
import { clusterOptions, serveOptions } from '../../server/options/node-options.js';
import type { NodeFlags } from './node-process.js';
import { etcdApiOptions, etcdApiAccessOptions } from '../../server/options/etcd-api-options.js';
import { advertisedUrls, etcdApiListeners } from '../../server/options/listeners.js';
import { Guard } from './guard.js';
import { report, UpCluster } from './cluster.js';
import { awaitLeftNodes, claimDirectory } from './directory-lock.js';
import { readNodes, requireReadable, writeList } from './node-directories.js';
import { membershipFlags, type NodePlan, planNodes } from './node-plan.js';
import { nodeEvents, reportPlan, untilReady } from './nodes.js';
import { ownShell, whatRuns, whatToTry } from './output.js';
import type { Running } from './output.js';
import { clientUrl, listenUrl, listOf, oneOf, path, wholeNumber, yesOrNo } from '../../server/config/flag-types.js';
import { readLimitsFile } from '../../server/options/limits-file.js';

export const upOptions = {
  nodes: {
    help: 'Number of nodes; new ones join the cluster (default: those in --data-dir, or 3)',
    kind: wholeNumber(1, 31),
  },
  'data-dir': { help: 'Where to store all data and logs', kind: path, preset: 'data' },
  'nats-port': {
    help: 'Port for the NATS server (default: 4222, or the next free port)',
    kind: wholeNumber(1, 65_000),
  },
  'nats-nodes': { help: 'Number of NATS servers, on consecutive ports', kind: oneOf('1', '3'), preset: '1' },
  'nats-server-path': ownNatsOptions['nats-server-path'],
  'listen-metrics-urls': {
    help: 'Where to serve /metrics and health checks, one URL per node',
    kind: listOf(listenUrl, 31),
  },
  'listen-client-urls': {
    ...etcdApiOptions['listen-client-urls'],
    help: 'Where to serve the etcd API, one URL per node (default: off)',
  },
  'advertise-client-urls': {
    help: 'Client URLs to publish, one per node or one for all (default: --listen-client-urls)',
    kind: listOf(clientUrl, 31, true),
  },
  ...etcdApiAccessOptions,
  ...clusterOptions,
  servers: { ...clusterOptions.servers, help: 'Use these NATS servers instead of starting one', preset: undefined },
  restart: { help: 'Restart nodes and NATS servers that exit (default: true; false with --drill)', kind: yesOrNo },
  'config-file': serveOptions['config-file'],
} satisfies Options;
type UpValues = Values<typeof upOptions>;

/** Runs until all nodes and servers have exited, and returns the exit code. */
export async function up(given: Given): Promise<number> {
  const values = resolveOptions(upOptions, given);
  // An invalid file is rejected once here, instead of by every node.
  if (values['limits-file']) readLimitsFile(values['limits-file']);
  checkAccess(values, given);
  const directory = resolve(values['data-dir']);
  return run(given, values, directory).catch((error: unknown) => {
    throw explainOwner(error, directory);
  });
}

async function run(given: Given, values: UpValues, directory: string): Promise<number> {
  requireReadable(directory);
  const earlier = readNodes(directory).map(({ name }) => name);
  await awaitLeftNodes(directory, earlier, () => report('waiting for the nodes of a killed `quorate up` to exit'));
  const plan = planNodes(readNodes(directory), values.nodes);
  const { names } = plan;
  await checkUrls(values, names.length);
  prepareDirectory(directory, report);
  const logs = join(directory, 'logs');
  const showLogs = values['log-format'] !== undefined;
  const cluster = new UpCluster({ restart: values.restart ?? !values.drill, logs, showLogs });
  // From here on there is something to clean up, so a signal must not end the process.
  const interrupted = interruption('never');
  interrupted.addEventListener('abort', () => void cluster.stop());
  const release = await claimDirectory(directory);
  try {
    const { servers, ofNodes } = await natsOf(cluster, directory, values);
    interrupted.throwIfAborted();
    const peerKeyFile = await makePeerKey(directory);
    const nodes = nodeFlags(plan, directory, values, { ...ofNodes, 'peer-key-file': peerKeyFile });
    const shared = forwardedTexts(given);
    const running: Running = {
      names,
      clusterName: values['cluster-name'],
      servers,
      access: values.servers === undefined ? new Map() : shared,
      directory,
      logs,
      clientUrls: values['listen-client-urls'] ?? [],
      metricsUrls: values['listen-metrics-urls'] ?? [],
    };
    process.stderr.write(whatRuns(running, ownShell()));
    reportPlan(plan);
    await writeList(directory, names);
    const address = { clusterName: running.clusterName, access: natsAccess(values, servers), directory, peerKeyFile };
    for (const flags of nodes) cluster.startNode(flags, shared, nodeEvents(cluster, address));
    if (await untilReady(cluster, running, address)) process.stderr.write(whatToTry(running, ownShell()));
    return await cluster.ended;
  } catch (error) {
    // Ctrl-C makes steps of the start fail: it kills `nats-server -v`, and the stop closes NATS's port.
    await receiveSignals();
    if (interrupted.aborted) return exitCodes.stopped;
    throw error;
  } finally {
    await cluster.stop();
    await release();
  }
}

/** Refuses the flags that would have no effect on the NATS servers in use. */
function checkAccess(values: UpValues, given: Given): void {
  natsAccess(values, values.servers ?? []);
  const isGiven = (flag: string): boolean => Boolean(collectTexts(upOptions, given).get(flag)?.text);
  if (values.servers !== undefined) {
    const own = ['nats-port', 'nats-nodes'].find(isGiven);
    if (own === undefined) return;
    throw new ConfigError(
      `--${own} is for the NATS server that quorate up starts, but --servers names others: use only one`,
    );
  }
  const login = LOGIN_FLAGS.find(isGiven);
  if (login === undefined) return;
  throw new ConfigError(
    `--${login}: the NATS server that quorate up starts has no TLS and needs no credentials: ` +
      'remove this setting, or use your own server with --servers',
  );
}

const urlFlags = ['listen-metrics-urls', 'listen-client-urls', 'advertise-client-urls'] as const;

/** Checks that each node's URLs are valid and can be bound, before anything is started. */
async function checkUrls(values: UpValues, nodes: number): Promise<void> {
  for (const flag of urlFlags) {
    const urls = values[flag];
    const forAll = flag === 'advertise-client-urls';
    if (urls === undefined || urls.length === nodes || (forAll && urls.length === 1)) continue;
    throw new ConfigError(
      `--${flag}: got ${urls.length} for ${nodes} nodes (${urls.join(',')}): expected one URL per node` +
        (forAll ? ', or one for all' : ''),
    );
  }
  etcdApiListeners(values);
  advertisedUrls(values);
  const listening = (['listen-metrics-urls', 'listen-client-urls'] as const).flatMap((flag) =>
    (values[flag] ?? []).map((url) => [flag, url] as const),
  );
  await checkListenable(listening);
}

/** Starts NATS unless `--servers` is given. Returns the servers for clients, and the nodes' flags for NATS. */
async function natsOf(cluster: UpCluster, directory: string, values: UpValues) {
  if (values.servers !== undefined) return { servers: values.servers, ofNodes: { servers: values.servers.join() } };
  const guard = new Guard(values['cluster-name']);
  const program = findNatsServer(values['nats-server-path']);
  const servers = await startNatsServers(
    join(directory, 'nats'),
    Number(values['nats-nodes']),
    values['nats-port'],
    values['max-request-bytes'],
    program.path,
    guard,
  );
  for (const server of servers) cluster.keepNats(server);
  report(`using NATS server ${program.version} at ${program.path}`);
  if (values['nats-port'] === undefined) await reportOtherPort(servers);
  const ofNodes = {
    servers: servers.map((server) => server.directUrl).join(),
    'config-file': guard.writeLogin(join(directory, 'nats')),
  };
  return { servers: servers.map((server) => server.url), ofNodes };
}

/** Another program has the default port, where clients will look first. */
async function reportOtherPort([first, ...others]: readonly NatsServer[]): Promise<void> {
  const usual = `nats://127.0.0.1:${NATS_PORT}`;
  if (first === undefined || first.url === usual) return;
  const wanted =
    others.length === 0 ? `port ${NATS_PORT}` : `one of the ports ${NATS_PORT} to ${NATS_PORT + others.length}`;
  const other = (await greets(NATS_PORT)) ? ` (to use the NATS server that is there: --servers ${usual})` : '';
  report(`${wanted} is in use, so the cluster's NATS server listens at ${first.url}${other}`);
}

/** Each node's own flags, in addition to the shared flags. */
function nodeFlags(
  plan: NodePlan,
  directory: string,
  values: UpValues,
  access: Readonly<Record<string, string>>,
): readonly NodeFlags[] {
  return plan.names.map((name, index) => ({
    name,
    ...membershipFlags(plan, name),
    'data-dir': join(directory, name),
    ...access,
    ...ownUrls(values, index),
  }));
}

/** The URLs of the node at this index. */
const ownUrls = (values: UpValues, index: number): Readonly<Record<string, string>> =>
  Object.fromEntries(
    urlFlags.flatMap((flag) => {
      const urls = values[flag] ?? [];
      const url = urls.length === 1 ? urls[0] : urls[index];
      return url === undefined ? [] : [[flag, url]];
    }),
  );

/** The given flags that are the same for every node, as they were written. An empty one stands for the default. */
function forwardedTexts(given: Given): ReadonlyMap<string, string> {
  const shared = { ...clusterOptions, ...etcdApiAccessOptions };
  const texts = [...collectTexts(upOptions, given)].filter(
    ([flag, { text }]) => flag in shared && flag !== 'servers' && text !== '',
  );
  return new Map(texts.map(([flag, { text }]) => [flag, text]));
}

/** Also replaces an empty or zeroed key, left by a power cut in an earlier version. No stored data depends on it. */
async function makePeerKey(directory: string): Promise<string> {
  const file = join(directory, 'peer.key');
  const stored = await readFile(file).catch(ignoreMissing);
  const isLost = stored === undefined || stored.every((byte) => byte === 0);
  if (isLost) await replaceFileAt(file, `${randomBytes(32).toString('hex')}\n`);
  return file;
}
