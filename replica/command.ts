/** `quorate replica`: a gateway with a copy of some prefixes on its disk. */
import { once } from 'node:events';
import type { Logger } from '../actors/shared/ports.js';
import { unlessAborted } from '../client/internal.js';
import { isError } from '../common/api/errors.js';
import { fromText } from '../common/base/bytes.js';
import type { RequestQueue } from '../common/overload/request-queue.js';
import { SocketLock } from '../store/engine/directory-lock.js';
import { ReplicaStore } from '../store/replica/replica-store.js';
import { type ConnectionOptions, connectLinkOrWait } from '../transport/nats/link.js';
import { openClusterClient } from '../server/cluster-client/cluster-client.js';
import { type Given, required, resolveOptions } from '../server/config/config.js';
import { quoted } from '../server/config/spellings.js';
import { type EtcdApi, serveEtcdApi } from '../server/etcd-api/server.js';
import { nameGateway } from '../server/gateway/gateway-members.js';
import { listen } from '../server/metrics/listener.js';
import { followedNatsAccess } from '../server/options/current-credentials.js';
import { defaultDirectory, prepareDirectory } from '../server/options/data-directory.js';
import { explainOwner } from '../server/options/file-owners.js';
import { advertisedUrls, httpSettings, metricsTls } from '../server/options/listeners.js';
import { warnOfUnprotectedAccess } from '../server/options/startup-warnings.js';
import { pause, realClock } from '../server/system/clock.js';
import { exitCodes } from '../server/errors/exit-codes.js';
import { reportCrashes } from '../server/process/crash-report.js';
import { openLogger } from '../server/log/logger.js';
import { onStop } from '../server/process/process-control.js';
import { surviveHangup } from '../server/system/reload.js';
import { notifyReady } from '../server/process/systemd.js';
import { exitWithoutWaiting } from '../server/process/stuck-disk.js';
import { CLOSE_MS_MAX, StuckDiskError } from '../store/errors.js';
import { composeStorage } from '../server/serve/container.js';
import { loadRocksdb } from '../server/serve/rocksdb-package.js';
import { ExpiryWatch } from '../server/tls/expiry-watch.js';
import { checkedLogin, refuseAuth, replicaListeners } from './auth-guard.js';
import { Replica } from './core/replica.js';
import { serveOverNats } from './nats-api.js';
import { replicaOptions, type ReplicaValues } from './options.js';
import { replicaPages } from './pages.js';
import { withoutRetriedLeaseReads } from './router/own-answers.js';
import { Router } from './router/router.js';
import type { RequestLog } from '../actors/shared/services/request-log.js';
import { slowThresholds } from '../server/options/slow-request-options.js';
import { openRequestLog } from '../server/etcd-api/logged-calls.js';

/** How long a start waits for a silent NATS server before the copy is served without it. */
const FIRST_DIAL_MS = 1_000;

interface Closable {
  close(): Promise<void> | void;
}

interface Setup {
  readonly name: string;
  readonly values: ReplicaValues;
  readonly access: ConnectionOptions;
  readonly logger: Logger;
  readonly requestLog: RequestLog;
  /** Registers a part to be closed at the end. Parts are closed in the reverse order of their opening. */
  readonly keep: <Part extends Closable>(part: Part) => Part;
}

/** Runs until it is stopped, and returns the exit code. */
export async function runReplica(given: Given): Promise<number> {
  surviveHangup();
  const values = resolveOptions(replicaOptions, given);
  const name = required('name', values.name, replicaOptions.name.kind);
  const logger = openLogger(name, values['log-level'], values['log-format']);
  reportCrashes(logger);
  if (values['stale-reads'] !== undefined)
    logger.warn('--stale-reads: linearizable reads may return stale values while this replica is cut off');
  if (values['allow-anonymous-reads'])
    logger.warn('--allow-anonymous-reads: anyone who reaches this replica can read its prefixes');
  const followed = followedNatsAccess(values, () => resolveOptions(replicaOptions, given), logger);
  const access = { ...followed, inbox_prefix: values['inbox-prefix'] };
  const parts = new AsyncDisposableStack();
  const keep: Setup['keep'] = (part) => parts.adopt(part, () => part.close());
  const requestLog = keep(openRequestLog(logger, slowThresholds(values)));
  const stop = new AbortController();
  onStop('server', (why) => {
    logger.info('stopping', { why });
    stop.abort();
  });
  const run = async (): Promise<void> => {
    try {
      await serveUntilStopped({ name, values, access, logger, requestLog, keep }, stop.signal);
    } catch (error) {
      if (!stop.signal.aborted || !isError(error, 'Canceled')) throw error;
    } finally {
      await parts.disposeAsync().catch(throwFirst);
    }
  };
  await Promise.race([run(), giveUpAfter(stop.signal)]);
  return exitCodes.stopped;
}

/** If several parts fail to close, the stack wraps their errors in one that names no cause. */
function throwFirst(error: unknown): never {
  if (error instanceof SuppressedError) throwFirst(error.suppressed);
  throw error;
}

/** Rejects if the stop takes so long that the disk must be stuck. */
async function giveUpAfter(stop: AbortSignal): Promise<void> {
  await once(stop, 'abort');
  await pause(CLOSE_MS_MAX);
  exitWithoutWaiting(true);
  throw new StuckDiskError();
}

/** Rejects as canceled at the stop. That waits for work on the disk, but not for NATS. */
async function serveUntilStopped(setup: Setup, stopped: AbortSignal): Promise<void> {
  const { name, values, access, logger, requestLog, keep } = setup;
  const cluster_name = values['cluster-name'];
  const clock = realClock;
  const directory = prepareDirectory(values['data-dir'] ?? defaultDirectory(name), (text) => logger.warn(text));
  const prefixes = (values.prefix ?? []).map(fromText);

  const storage = composeStorage(directory, await loadRocksdb(values['rocksdb-package']), logger);
  const lock = new SocketLock(directory);
  const opening = ReplicaStore.open({ ...storage, lock, clock, cluster_name, prefixes }).catch((error: unknown) => {
    throw explainOwner(error, directory);
  });
  const store = keep(await opening);
  if (store.lost !== null) logger.warn(`the replica needs a new copy: ${store.lost}`);
  const isNew = store.cluster === null;

  const login = await checkedLogin(values, directory);
  const linking = connectLinkOrWait(access, clock, `${cluster_name} replica ${name}`, {
    refused: ({ message }) => logger.error('NATS refused the connection', { reason: message }),
    // A copy is served even if no NATS server answers, or none accepts the replica's login.
    wait_ms: store.hasCopy ? FIRST_DIAL_MS : undefined,
  });
  const link = await unlessAborted(linking, stopped);
  const cluster = keep(await openClusterClient(link, cluster_name, null));
  const { queue } = cluster;
  const stale_reads_ms = values['stale-reads'] ?? 0;
  const afresh = `stop this replica, run mv ${quoted(directory)} ${quoted(`${directory}.old`)}, and start it again`;
  const replica = keep(
    await Replica.start({
      queue,
      name,
      store,
      link,
      cluster_name,
      prefixes,
      login,
      stale_reads_ms,
      afresh,
      clock,
      logger,
    }),
  );

  const router = new Router(replica, cluster);
  let servesNats = (): boolean => false;
  await openPorts(setup, replica, router, queue, () => servesNats());
  const request_bytes_max = values['max-request-bytes'];
  const warn: Logger['warn'] = (...line) => logger.warn(...line);
  const api = { cluster_name, name, connection: access, clock, request_bytes_max, router, replica, isNew, warn };
  const natsApi = keep(await unlessAborted(serveOverNats({ ...api, queue, requestLog }), stopped));
  servesNats = () => natsApi.isConnected();
  void replica.ready().then(() => {
    if (stopped.aborted) return undefined;
    process.stdout.write(`ready: replica ${name} of ${cluster_name}, revision ${store.revision}\n`);
    return notifyReady(logger);
  });

  const guards = values['allow-anonymous-reads'] ? [] : [refuseAuth(replica, cluster, directory)];
  await unlessAborted(Promise.race(guards), stopped);
}

/** Opens the metrics port, and the etcd API's ports if the flags name any. */
async function openPorts(
  { values, access, logger, requestLog, keep }: Setup,
  replica: Replica,
  router: Router,
  queue: RequestQueue,
  servesNats: () => boolean,
): Promise<void> {
  const listeners = replicaListeners(values);
  const http = httpSettings(values);
  let grpc: EtcdApi['meters'] = [];
  const expiries = new ExpiryWatch(values, access, logger).follow();
  const pages = replicaPages(
    () => ({
      ...replica.status(),
      counts: router.counts,
      grpc,
      queue: queue.status,
      certificates: expiries.certificates,
    }),
    servesNats,
  );
  const metrics = keep(await listen(values['listen-metrics-urls'] ?? [], metricsTls(values, listeners), http, logger));
  metrics.answer(pages);
  if (listeners === null) return;
  warnOfUnprotectedAccess(listeners, logger);
  // Clients that take their endpoints from the member list must stay at the replica.
  const named = nameGateway(withoutRetriedLeaseReads(router), { urls: advertisedUrls(values), given: true });
  const request_bytes_max = values['max-request-bytes'];
  const settings = { listeners, http, own: null, request_bytes_max, otherwise: () => pages, logger, requestLog };
  const api = keep(await serveEtcdApi(named, settings));
  grpc = api.meters;
}
