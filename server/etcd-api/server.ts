/** A process's etcd API server: it binds its ports first, connects as a client of the cluster, and closes cleanly. */
import { once } from 'node:events';
import { createLogThrottle } from '../../actors/shared/logging/log-throttle.js';
import { overloadWarning } from '../../actors/shared/logging/overload-warning.js';
import type { Logger } from '../../actors/shared/ports.js';
import { openClusterClient } from '../cluster-client/cluster-client.js';
import type { ClusterClient } from '../cluster-client/cluster-client.js';
import type { ClusterPort } from '../../transport/etcd-api/cluster-port.js';
import { openEtcdServer } from '../../transport/etcd-api/server.js';
import type { ConnectionOptions } from '../../transport/nats/credentials/credentials.js';
import { connectLink, connectLinkOrWait } from '../../transport/nats/link.js';
import type { HttpSettings } from '../../transport/etcd-api/json/gateway.js';
import type { HttpListener } from '../../transport/etcd-api/json/http-types.js';
import type { MethodMeters } from '../../transport/grpc/metrics.js';
import type { TlsRefusal } from '../../transport/http2/tls-refusals.js';
import type { ClientLink } from '../../transport/ports/link.js';
import type { OwnNode } from '../../transport/ports/own-node.js';
import { every, realClock, within } from '../system/clock.js';
import { bugReport } from '../log/logger.js';
import { errorText } from '../errors/error-text.js';
import { memoryShareBytes } from '../memory/heap.js';
import { messageBudgets } from '../memory/memory-pressure.js';
import { listenAtUrl } from '../listening/listen.js';
import { etcdVersion } from '../system/version.js';
import { type EtcdApiListener, listenFlag, socketsOf, hasTwin } from '../options/listeners.js';
import { keepTlsCurrent, TLS_CHECK_MS, tlsOptions } from '../tls/tls-files.js';
import type { RequestLog } from '../../actors/shared/services/request-log.js';
import { withLoggedCalls, withLoggedRequests } from './logged-calls.js';

/** The time that open calls get when the server closes; streams never end by themselves. */
const GRACE_MS = 5_000;
const OVERLOAD_CHECK_MS = 1_000;

/** Operators search etcd's log for these words. */
const REJECTED = 'rejected connection on client endpoint';

export interface EtcdApiSettings {
  readonly listeners: readonly EtcdApiListener[];
  readonly http: HttpSettings;
  readonly access: ConnectionOptions;
  readonly clusterName: string;
  /** The member that hosts the server; null: a gateway. */
  readonly own: { readonly name: string; readonly node: OwnNode } | null;
  /** Whether that member is a learner that waits for `member promote`. */
  readonly isLearner?: (() => boolean) | undefined;
  readonly wrap?: (cluster: ClusterClient) => ClusterClient;
  /** Resolves once that member knows a leader. If absent, the cluster is taken to be running. */
  readonly started?: Promise<void>;
  readonly request_bytes_max: number;
  /** Answers HTTP requests that are no part of etcd's gateway. */
  readonly otherwise: (cluster: ClusterPort) => HttpListener;
  readonly logger: Logger;
  readonly requestLog: RequestLog;
}

export interface EtcdApi {
  /** The API's client URLs, in the order of the settings. A port 0 is replaced by the assigned port. */
  readonly urls: readonly string[];
  readonly meters: readonly MethodMeters[];
  /** Stops accepting calls. Resolves when the open calls are answered, or the grace period is over. */
  close(): Promise<void>;
}

/** Throws a ConfigError that names what cannot be listened on, or a LinkError if NATS rejects the login. */
export async function openEtcdApi(settings: EtcdApiSettings): Promise<EtcdApi & { readonly link: ClientLink }> {
  const { clusterName, own, logger } = settings;
  const member = own?.name ?? null;
  const owner = member ?? 'gateway';
  const dial = [settings.access, realClock, `${clusterName} ${owner} etcd door`] as const;
  const refused = ({ message }: Error) => logger.warn('etcd API: NATS refused the connection', { reason: message });
  // A node waits for its NATS servers, and serves its health pages here meanwhile.
  const link = member === null ? await connectLink(...dial) : await connectLinkOrWait(...dial, { refused });
  const client = await openClusterClient(link, clusterName, own);
  const cluster = settings.wrap?.(client) ?? client;
  cluster.onReplaced((cause) => {
    const fields = { cluster: clusterName };
    if (cause instanceof Error) logger.error('cluster ID mismatch', { ...fields, reason: cause.message });
    else logger.warn('cluster ID mismatch: switching to the new cluster with this name', fields);
  });
  // A node logs its own overload.
  const logOverload = overloadWarning(logger, client.queue);
  if (own === null) every(OVERLOAD_CHECK_MS, () => logOverload(realClock.now_ms()));
  return { ...(await serveEtcdApi(cluster, settings)), link };
}

/** Serves the API in front of `cluster`, which is closed with it. */
export async function serveEtcdApi(
  cluster: ClusterPort & Partial<Pick<ClusterClient, 'close'>>,
  settings: Omit<EtcdApiSettings, 'access' | 'clusterName' | 'wrap'>,
): Promise<EtcdApi> {
  const { own, logger, requestLog } = settings;
  const listeners = socketsOf(settings.listeners);
  const failures = createLogThrottle<unknown>(realClock, (error, times) =>
    logger.error('failed to serve an etcd client', { reason: errorText(error), times, ...bugReport(error) }),
  );
  const refusals = createLogThrottle<TlsRefusal>(realClock, (refusal, times) =>
    logger.warn('TLS handshake with an etcd client failed', { event: REJECTED, ...refusal, times }),
  );
  const api = openEtcdServer({
    cluster: withLoggedRequests(cluster, requestLog),
    intercept: (service) => withLoggedCalls(service, requestLog),
    member: own?.name ?? null,
    isLearner: settings.isLearner,
    isAuthEnabled: own?.node.isAuthEnabled,
    hasCertifiedUsers: own !== null && listeners.some(({ namesUser }) => namesUser),
    version: etcdVersion,
    request_bytes_max: settings.request_bytes_max,
    request_memory_bytes_max: memoryShareBytes(),
    budgets: messageBudgets,
    clock: realClock,
    ...(settings.started === undefined ? {} : { started: settings.started }),
    http: settings.http,
    otherwise: settings.otherwise(cluster),
    onError: (error) => failures.note('call', error),
    onRefusal: (refusal) => refusals.note(`${refusal.address.replace(/:\d+$/, '')} ${refusal.reason}`, refusal),
  });
  const tls = listeners.find((listener) => listener.tls !== null)?.tls;
  if (tls) {
    keepTlsCurrent(tls, (renewed) => api.renew(renewed), logger);
    every(TLS_CHECK_MS, () => refusals.tick());
  }
  const servers = listeners.map((each) =>
    api.listener(each.tls && tlsOptions(each.tls), { ...each, isTlsOptional: hasTwin(each, settings.listeners) }),
  );
  const end = async (): Promise<void> => {
    const closed = servers.filter(({ listening }) => listening).map((server) => once(server, 'close'));
    api.close(GRACE_MS);
    await within(GRACE_MS, Promise.all(closed));
    await cluster.close?.();
  };
  let ended: Promise<void> | undefined;
  const close = (): Promise<void> => (ended ??= end());
  const bound = new Map<EtcdApiListener, string>();
  try {
    for (const [address, each] of listeners.entries()) {
      const server = servers[address];
      if (server !== undefined) bound.set(each, await listenAtUrl(server, each.url, listenFlag(each.isForHttp)));
    }
  } catch (error) {
    await close();
    throw error;
  }
  const urls = settings.listeners.map((each) => bound.get(each) ?? each.url);
  logger.info('listening for etcd clients', { urls });
  return { urls: urls.filter((_, at) => !settings.listeners[at]?.isForHttp), meters: api.meters, close };
}
