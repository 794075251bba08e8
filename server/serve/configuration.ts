/** Reads and checks all that `quorate serve` is given, before anything starts. */
import { openJwt } from '../auth/jwt.js';
import { collectTexts, type Given, resolveOptions } from '../config/config.js';
import { openLogger } from '../log/logger.js';
import { logMissingData, withClusterRecord } from '../options/cluster-record.js';
import { followedNatsAccess, loginCheck } from '../options/current-credentials.js';
import { defaultDirectory, prepareDirectory, refuseEtcdDirectory } from '../options/data-directory.js';
import { LimitsFile } from '../options/limits-file.js';
import { etcdApiListeners, listenUrls } from '../options/listeners.js';
import { isOpenToOthers } from '../options/nats-options.js';
import { nodeSettings, serveOptions, type ServeValues } from '../options/node-options.js';
import { planOwnNats } from '../options/own-nats-options.js';
import { readPeerKey } from '../options/peer-key.js';
import { warnOfSetting, warnOfUnprotectedAccess } from '../options/startup-warnings.js';
import { reportCrashes } from '../process/crash-report.js';
import { withAutoTls } from './auto-tls.js';

export type Configuration = Awaited<ReturnType<typeof readConfiguration>>;

/** Also opens the log, and creates the data directory. */
export async function readConfiguration(given: Given) {
  const readValues = () => resolveOptions(serveOptions, given);
  const values = await withAutoTls(withClusterRecord(readValues()));
  const apiListeners = etcdApiListeners(withoutNatsCertificate(values));
  const settings = nodeSettings(values);
  const logger = openLogger(settings.name, values['log-level'], values['log-format'], values['log-outputs']);
  reportCrashes(logger);

  // A node runs its own NATS server if it has a plan for one, and otherwise connects to external servers.
  const hasServers = collectTexts(serveOptions, given).has('servers');
  const ownNatsPlan = planOwnNats(values, settings.peer_urls, hasServers, given.isInsecureImplied);
  const externalNats = followedNatsAccess(values, readValues, logger);
  const tryLogins = ownNatsPlan === null ? loginCheck(values, readValues) : undefined;

  const jwt = openJwt(values['auth-token'], logger);
  const limits = values['limits-file'] ? new LimitsFile(values['limits-file'], logger).follow() : undefined;
  const isKeyAutomatic = ownNatsPlan !== null && values['peer-key-file'] === undefined;
  const peerKey = isKeyAutomatic ? null : readPeerKey(values, settings, logger);

  const path = values['data-dir'] ?? defaultDirectory(settings.name);
  const directory = prepareDirectory(path, (text) => logger.warn(text));
  refuseEtcdDirectory(directory, settings, values);
  const nats = { ownNatsPlan, externalNats, tryLogins };
  return { values, settings, logger, apiListeners, ...nats, jwt, limits, peerKey, directory };
}

/** Warns of settings that are allowed, but that the operator may not have meant. */
export function warnOfConfiguration(configuration: Configuration): void {
  const { values, settings, logger, apiListeners, ownNatsPlan, externalNats, directory } = configuration;
  if (ownNatsPlan === null && isOpenToOthers(externalNats)) {
    logger.warn('the NATS servers require no credentials: anyone who reaches them can read and write', {
      servers: externalNats.servers,
    });
  }
  if (values.drill) logger.warn('--drill: anyone who reaches NATS can pause, isolate and stop this node');
  warnOfUnprotectedAccess(apiListeners ?? [], logger);
  warnOfSetting(settings, directory, logger);
  logMissingData(values['cluster-record'], directory, logger);
}

/** An unused --cert-file is an error, so this hides it from the HTTP listeners if only embedded NATS uses it. */
export function withoutNatsCertificate(values: ServeValues): ServeValues {
  const urls = listenUrls(values);
  if (urls.some((url) => url.startsWith('https:')) || !/^tls/i.test(values['listen-nats-urls'] ?? '')) return values;
  return { ...values, 'cert-file': undefined, 'key-file': undefined };
}
