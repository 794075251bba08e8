/** `quorate gateway`: the etcd API in its own process, which reaches the cluster over NATS like any client. */
import { required, resolveOptions } from '../config/config.js';
import type { Given, Options } from '../config/config.js';
import { exitCodes } from '../errors/exit-codes.js';
import { followedNatsAccess } from '../options/current-credentials.js';
import { clusterOptions, inboxOptions, natsOptions, serveOptions } from '../options/node-options.js';
import { reportCrashes } from '../process/crash-report.js';
import { openLogger } from '../log/logger.js';
import { onStop } from '../process/process-control.js';
import { surviveHangup } from '../system/reload.js';
import { notifyReady } from '../process/systemd.js';
import { warnOfUnprotectedAccess } from '../options/startup-warnings.js';
import { ExpiryWatch } from '../tls/expiry-watch.js';
import { gatewayUrls, nameGateway } from './gateway-members.js';
import { gatewayPages } from './gateway-pages.js';
import { gatewayApiOptions } from '../options/etcd-api-options.js';
import { etcdApiListeners, httpSettings } from '../options/listeners.js';
import { slowRequestOptions, slowThresholds } from '../options/slow-request-options.js';
import { openRequestLog } from '../etcd-api/logged-calls.js';
import { sampleLags } from '../metrics/event-loop-lag.js';

export const gatewayOptions = {
  ...gatewayApiOptions,
  'cluster-name': clusterOptions['cluster-name'],
  servers: clusterOptions.servers,
  'max-request-bytes': clusterOptions['max-request-bytes'],
  ...inboxOptions,
  ...natsOptions,
  'log-format': clusterOptions['log-format'],
  'log-level': clusterOptions['log-level'],
  ...slowRequestOptions,
  'config-file': serveOptions['config-file'],
} satisfies Options;

/** Runs until it is stopped, and returns the exit code. */
export async function gateway(given: Given): Promise<number> {
  surviveHangup();
  const values = resolveOptions(gatewayOptions, given);
  const urls = required('listen-client-urls', values['listen-client-urls'], gatewayOptions['listen-client-urls'].kind);
  const listeners = etcdApiListeners(values) ?? [];
  const ownUrls = gatewayUrls(values);
  const clusterName = values['cluster-name'];
  const logger = openLogger('gateway', values['log-level'], values['log-format']);
  reportCrashes(logger);
  warnOfUnprotectedAccess(listeners, logger);
  if (values['client-cert-auth'])
    logger.info('a gateway does not log clients in by certificate: with auth enabled, they need a password');
  if (ownUrls.urls.length === 0) {
    logger.warn(
      '--advertise-client-urls is not set: the member list will have no endpoints unless the nodes advertise some',
      { urls },
    );
  }
  const access = followedNatsAccess(values, () => resolveOptions(gatewayOptions, given), logger);
  new ExpiryWatch(values, access, logger).follow();
  const { openEtcdApi } = await import('../etcd-api/server.js');
  sampleLags();
  const requestLog = openRequestLog(logger, slowThresholds(values));
  const api = await openEtcdApi({
    listeners,
    http: httpSettings(values),
    access: { ...access, inbox_prefix: values['inbox-prefix'] },
    clusterName,
    own: null,
    wrap: (cluster) => nameGateway(cluster, ownUrls),
    request_bytes_max: values['max-request-bytes'],
    otherwise: gatewayPages,
    logger,
    requestLog,
  });
  process.stdout.write(`ready: gateway, cluster ${clusterName}, ${urls.join(',')}\n`);
  void notifyReady(logger);
  logger.info('stopping', { why: await new Promise<string>((resolve) => onStop('server', resolve)) });
  await api.close();
  requestLog.close();
  return exitCodes.stopped;
}
