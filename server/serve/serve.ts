/** `quorate serve`: one node in this process, until it is told to stop or fails. */
import type { NodeParts } from '../../actors/node/node-actors.js';
import { type RunningNode, startNode } from '../../actors/node/node.js';
import { originOfFailure } from '../../actors/shared/errors.js';
import type { HostFacts, Logger, NodePorts, NodeSettings } from '../../actors/shared/ports.js';
import { MEMBER } from '../../common/api/principal.js';
import { RemovedError, StuckDiskError } from '../../store/errors.js';
import { withoutSecrets } from '../../transport/nats/server-urls.js';
import type { Answer } from '../../transport/ports/client-api.js';
import { openJwt } from '../auth/jwt.js';
import { collectTexts, type Given, resolveOptions } from '../config/config.js';
import { logMissingData, withClusterRecord, writeClusterRecord } from '../options/cluster-record.js';
import { openNodeEtcdApi } from '../etcd-api/node-server.js';
import type { Checks } from '../metrics/health.js';
import { listen } from '../metrics/listener.js';
import { followedNatsAccess, loginCheck } from '../options/current-credentials.js';
import { defaultDirectory, prepareDirectory, refuseEtcdDirectory } from '../options/data-directory.js';
import { explainOwner } from '../options/file-owners.js';
import { LimitsFile } from '../options/limits-file.js';
import { etcdApiListeners, httpSettings, listenPorts, listenUrls, metricsTls } from '../options/listeners.js';
import { isOpenToOthers } from '../options/nats-options.js';
import { nodeSettings, serveOptions, type ServeValues } from '../options/node-options.js';
import { planOwnNats } from '../options/own-nats-options.js';
import { readPeerKey } from '../options/peer-key.js';
import { warnOfSetting, warnOfUnprotectedAccess } from '../options/startup-warnings.js';
import { type OwnNats, startOwnNats } from '../own-nats/own-nats.js';
import { pause, within } from '../system/clock.js';
import { reportCrashes } from '../process/crash-report.js';
import { errorText } from '../errors/error-text.js';
import { adviceAfter, exitCodeOf, exitCodes } from '../errors/exit-codes.js';
import { openLogger } from '../log/logger.js';
import { limitGarbage } from '../memory/memory-pressure.js';
import { onStop } from '../process/process-control.js';
import { surviveHangup } from '../system/reload.js';
import { exitWithoutWaiting, killAtExitIfDiskHangs } from '../process/stuck-disk.js';
import { notifyReady } from '../process/systemd.js';
import { etcdVersion } from '../system/version.js';
import { ExpiryWatch } from '../tls/expiry-watch.js';
import { withAutoTls } from './auto-tls.js';
import { composeNode, type NodeSetup } from './container.js';
import { hostFacts } from './host-facts.js';
import { loadRocksdb } from './rocksdb-package.js';
import { configFileOf, recordEnd, recordStart } from './run-record.js';

/** How long a stopping node goes on serving while the clients of its etcd API leave. */
const API_DRAIN_MS = 2_000;

/** Hooks for a command that does further work in the node's process. */
export interface Companion {
  /** Further checks of /readyz. */
  readonly readiness: Checks;
  /** Whether the node's own NATS server may dial a peer URL. */
  readonly mayDial: (url: string) => boolean;
  begin(node: RunningNode, setup: NodeSetup, ports: NodePorts): void;
  caughtUp(): void;
  /** A node that is told to stop serves until this resolves. */
  beforeStop(node: RunningNode): Promise<void>;
}

/** Runs until the node has ended, and returns the exit code. */
export async function serve(given: Given, compose = composeNode, companion?: Companion): Promise<number> {
  surviveHangup();
  limitGarbage();
  const values = await withAutoTls(withClusterRecord(resolveOptions(serveOptions, given)));
  const apiListeners = etcdApiListeners(withoutNatsCertificate(values));
  const flagged = nodeSettings(values);
  let logger = openLogger(flagged.name, values['log-level'], values['log-format'], values['log-outputs']);
  reportCrashes(logger);
  const hasServers = collectTexts(serveOptions, given).has('servers');
  const plan = planOwnNats(values, flagged.peer_urls, hasServers, given.isInsecureImplied);
  const outside = followedNatsAccess(values, () => resolveOptions(serveOptions, given), logger);
  const jwt = openJwt(values['auth-token'], logger);
  const limits = values['limits-file'] ? new LimitsFile(values['limits-file'], logger).follow() : undefined;
  const keyFile = values['peer-key-file'];
  const givenKey = plan !== null && keyFile === undefined ? null : readPeerKey(values, flagged, logger);
  const directory = prepareDirectory(values['data-dir'] ?? defaultDirectory(flagged.name), (text) => logger.warn(text));
  refuseEtcdDirectory(directory, flagged, values);
  if (plan === null && isOpenToOthers(outside)) {
    logger.warn('the NATS servers require no credentials: anyone who reaches them can read and write', {
      servers: outside.servers,
    });
  }
  if (values.drill) logger.warn('--drill: anyone who reaches NATS can pause, isolate and stop this node');
  warnOfUnprotectedAccess(apiListeners ?? [], logger);
  warnOfSetting(flagged, directory, logger);
  logMissingData(values['cluster-record'], directory, logger);
  const servers = plan === null ? outside.servers.map(withoutSecrets).join() : '';
  const node = { name: flagged.name, cluster_name: flagged.cluster_name, servers };
  const record = await recordStart(directory, { ...node, ...configFileOf(values['config-file']) });
  // The warnings above are not recorded: they appear at every start, and explain no failure.
  const unrecorded = logger;
  logger = record.recording(logger);
  reportCrashes(logger, recordError);
  record.logPreviousRun(logger);
  // Until here, a disk that does not respond blocks the event loop, so only an unhandled signal stops the process.
  const signalled = new Promise<string>((resolve) => onStop('server', resolve));
  const stopped = signalled.then((why) => logger.info('stopping', { why }));
  const program = values['nats-server-path'];
  const initial = values['initial-cluster'] ?? new Map<string, string[]>();
  const peering = { initial, peerKey: givenKey, mayDial: companion?.mayDial };
  const ownSetup = { settings: flagged, directory, logger, program, nodePorts: listenPorts(values), ...peering };
  const own = plan && (await startOwnNats({ plan, ...ownSetup }));
  try {
    const rocksdb = await loadRocksdb(values['rocksdb-package']);
    const peerKey = own === null ? givenKey : await Promise.race([stopped, own.failed, own.ready]);
    if (peerKey === undefined) return recordEnd(exitCodes.stopped);
    if (peerKey instanceof Error) return endedBy(peerKey, logger);
    const access = own?.access ?? outside;
    const settings = own?.settings ?? flagged;
    const setup = { directory, rocksdb, access, peerKey, jwt, settings, logger, drill: values.drill, limits };
    const host = {
      ...hostFacts(directory, values, apiListeners ?? []),
      warnings: record.warnings,
      events: record.events,
      eventsSince: record.eventsSince,
      tryLogins: own === null ? loginCheck(values, () => resolveOptions(serveOptions, given)) : undefined,
    };
    const expiries = new ExpiryWatch(values, access, unrecorded).follow();
    return await runNode(compose(setup), setup, { host, expiries, values, apiListeners, own, stopped, companion });
  } finally {
    // The NATS server stops last, because the node needs it to transfer leadership.
    await own?.stop();
  }
}

/** An unused --cert-file is an error, so this hides it from the HTTP listeners if only embedded NATS uses it. */
function withoutNatsCertificate(values: ServeValues): ServeValues {
  const urls = listenUrls(values);
  if (urls.some((url) => url.startsWith('https:')) || !/^tls/i.test(values['listen-nats-urls'] ?? '')) return values;
  return { ...values, 'cert-file': undefined, 'key-file': undefined };
}

interface Surroundings {
  readonly host: HostFacts;
  readonly expiries: ExpiryWatch;
  readonly values: ServeValues;
  readonly apiListeners: ReturnType<typeof etcdApiListeners>;
  readonly own: OwnNats | null;
  /** Resolves when the process is told to stop. */
  readonly stopped: Promise<void>;
  readonly companion: Companion | undefined;
}

async function runNode(
  parts: NodeParts,
  setup: NodeSetup,
  { host, expiries, values, apiListeners, own, stopped, companion }: Surroundings,
): Promise<number> {
  const { access, directory, settings, logger } = setup;
  const urls = values['listen-metrics-urls'];
  // Loaded only if metrics or health pages are served, because it would slow every start.
  const monitor = urls === undefined && apiListeners === null ? null : await import('../metrics/monitor.js');
  const http = httpSettings(values);
  const listener = await listen(urls ?? [], metricsTls(withoutNatsCertificate(values), apiListeners), http, logger);
  // The etcd API logs in to NATS, which may be stalled, so a stop must not wait for it.
  const opening =
    apiListeners === null
      ? null
      : openNodeEtcdApi(apiListeners, http, access, settings, logger, parts.services.requestLog);
  const api = await Promise.race([opening, stopped]);
  if (api === undefined) return recordEnd(exitCodes.stopped);
  const ports = { ...parts.ports, host: { ...host, etcdApiTrouble: api?.trouble } };
  const client_urls = values['advertise-client-urls'] ?? api?.urls ?? [];
  const node = startNode({ ...parts, ports, settings: { ...settings, client_urls } });
  own?.follow(node);
  api?.begin(node);
  companion?.begin(node, setup, ports);
  const made = monitor?.nodePages(node, ports, settings, expiries, api?.meters, companion?.readiness);
  if (made !== undefined) {
    listener.answer(made(settings.version));
    api?.answer(made(etcdVersion));
  }
  void stopped.then(async () => {
    await companion?.beforeStop(node);
    // The etcd API's open calls need the node. Only after them does the node transfer leadership, drain and close.
    if (api === null) void node.stop();
    else void within(API_DRAIN_MS, api.close()).then(() => node.stop());
  });
  let isReady = false;
  void untilCaughtUp(node, ports, settings).then(async () => {
    isReady = true;
    await writeClusterRecord(values['cluster-record'], logger);
    companion?.caughtUp();
    // Tools that start etcd wait for these words.
    logger.info('ready to serve client requests');
    // A terminal, such as a container's, would mix this line into etcd's log, whose readers expect only JSON.
    if (values['log-format'] !== 'etcd' || !process.stdout.isTTY)
      process.stdout.write(`ready: node ${settings.name}, cluster ${settings.cluster_name}\n`);
    return notifyReady(logger);
  });
  const failures = [whenVanished(ports.log), ...(own === null ? [] : [own.failed])];
  const outcome = await Promise.race([node.closed, Promise.race(failures).then(failure)]);
  // A node that is stopped during its start does not wait for its stores to open.
  if (!outcome.ok || !isReady) exitWithoutWaiting(!outcome.ok && outcome.error instanceof StuckDiskError);
  await Promise.all([listener.close(), api?.close()]);
  if (settings.backup_schedule !== undefined) {
    await killAtExitIfDiskHangs(() => logger.warn('--backup-dir is not responding; exiting with SIGKILL'));
  }
  if (!outcome.ok) return endedBy(explainOwner(outcome.error, directory), logger);
  if (outcome.retired) {
    logger.warn(REMOVED_IN_ETCDS_WORDS);
    logger.warn(new RemovedError().message);
  }
  return recordEnd(outcome.retired ? exitCodes.removed : exitCodes.stopped);
}

const IN_PLACE_CHECK_MS = 500;

/** Resolves with the error once the log's file is no longer in the data directory. */
async function whenVanished(log: NodePorts['log']): Promise<Error> {
  try {
    for (;;) {
      await pause(IN_PLACE_CHECK_MS);
      await log.requireInPlace();
    }
  } catch (error) {
    return error as Error;
  }
}

/** Scripts that restart etcd wait for these words, to learn that the member must be added again. */
const REMOVED_IN_ETCDS_WORDS = 'the member has been permanently removed from the cluster';

function endedBy(error: unknown, logger: Logger): number {
  if (error instanceof RemovedError) logger.warn(REMOVED_IN_ETCDS_WORDS);
  logger.error('node stopped by a fatal error', { ...originOfFailure(error), error, do: adviceAfter(error) });
  // Writing the record would block.
  if (error instanceof StuckDiskError) return exitCodes.disk;
  return recordError(error);
}

const failure = (error: Error) => ({ ok: false, error }) as const;

const recordError = (error: unknown): number => recordEnd(exitCodeOf(error), errorText(error));

type Node = Pick<RunningNode, 'serving' | 'request' | 'isLearner' | 'stats'>;

const BETWEEN_MS = 20;

/**
 * Resolves when the node has caught up and all its NATS connections work, so that the next node may be stopped.
 * Never resolves if the node stops first.
 */
async function untilCaughtUp(node: Node, ports: NodePorts, { election_ticks, tick_ms }: NodeSettings): Promise<void> {
  await node.serving;
  const isConnected = () =>
    [...ports.peers.meters.links, ...ports.clientApi.meters.links].every((link) => link.connected);
  // A slower read proves little: it shows only that the node has reached what was committed long ago.
  const isReady = async (): Promise<boolean> =>
    isConnected() &&
    node.stats()?.behind !== true &&
    !(await ports.host?.etcdApiTrouble?.()) &&
    hasCaughtUp(node, 2 * election_ticks * tick_ms);
  while (!(await isReady())) await pause(BETWEEN_MS);
}

/**
 * A voter has caught up when it completes a linearizable read that lists it as a voter. A learner may not make such a
 * read, so it compares its index with the commit index that the leader last reported.
 */
async function hasCaughtUp(node: Node, timeout_ms: number): Promise<boolean> {
  const isLearner = node.isLearner();
  const request = { op: 'cluster.list', body: { linearizable: !isLearner } } as const;
  const answer = await within(
    2 * timeout_ms,
    new Promise<Answer>((answer) =>
      node.request([{ request, principal: MEMBER, id: null, timeout_ms, term: null, answer }]),
    ),
  );
  if (answer?.ok !== true || 'truncated' in answer || answer.result.op !== 'cluster.list') return false;
  const { member_id, raft_index } = answer.header;
  const own = answer.result.body.members.find(({ id }) => id === member_id);
  return isLearner ? raft_index >= (own?.progress?.commit_index ?? Infinity) : own?.state === 'voter';
}
