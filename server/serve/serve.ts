/** `quorate serve`: prepares the process for one node, and runs that node until it is told to stop or fails. */
import type { Logger } from '../../actors/shared/ports.js';
import { withoutSecrets } from '../../transport/nats/server-urls.js';
import type { Given } from '../config/config.js';
import { exitCodes } from '../errors/exit-codes.js';
import { limitGarbage } from '../memory/memory-pressure.js';
import { listenPorts } from '../options/listeners.js';
import { type OwnNats, startOwnNats } from '../own-nats/own-nats.js';
import { reportCrashes } from '../process/crash-report.js';
import { onStop } from '../process/process-control.js';
import { surviveHangup } from '../system/reload.js';
import { ExpiryWatch } from '../tls/expiry-watch.js';
import { type Configuration, readConfiguration, warnOfConfiguration } from './configuration.js';
import { composeNode } from './container.js';
import { hostFacts } from './host-facts.js';
import { loadRocksdb } from './rocksdb-package.js';
import { type Companion, endedBy, runNode } from './run-node.js';
import { configFileOf, recordEnd, recordError, recordStart } from './run-record.js';

/** Runs until the node has ended, and returns the exit code. */
export async function serve(given: Given, compose = composeNode, companion?: Companion): Promise<number> {
  surviveHangup();
  limitGarbage();
  const configuration = await readConfiguration(given);
  const { values, directory, jwt, limits, apiListeners, tryLogins } = configuration;
  // These warnings come before the record begins: they appear at every start, and explain no failure.
  warnOfConfiguration(configuration);
  const { logger, recorded } = await beginRecord(configuration);

  // Until here, a disk that does not respond blocks the event loop, so only an unhandled signal stops the process.
  const signalled = new Promise<string>((resolve) => onStop('server', resolve));
  const stopped = signalled.then((why) => logger.info('stopping', { why }));

  const ownNats = await startNats(configuration, logger, companion);
  try {
    const rocksdb = await loadRocksdb(values['rocksdb-package']);
    // The node's own server may first have to fetch the peer key from another member.
    const peerKey = ownNats ? await Promise.race([stopped, ownNats.failed, ownNats.ready]) : configuration.peerKey;
    if (peerKey === undefined) return recordEnd(exitCodes.stopped);
    if (peerKey instanceof Error) return endedBy(peerKey, logger);

    const access = ownNats?.access ?? configuration.externalNats;
    const settings = ownNats?.settings ?? configuration.settings;
    const setup = { directory, rocksdb, access, peerKey, jwt, settings, logger, drill: values.drill, limits };
    const host = { ...hostFacts(directory, values, apiListeners ?? []), ...recorded, tryLogins };
    const expiries = new ExpiryWatch(values, access, configuration.logger).follow();
    return await runNode(compose(setup), setup, { host, expiries, values, apiListeners, ownNats, stopped, companion });
  } finally {
    // The NATS server stops last, because the node needs it to transfer leadership.
    await ownNats?.stop();
  }
}

/** Begins the record of this run, for `doctor`. Returns a logger that adds to it, and the means to read it. */
async function beginRecord({ values, settings, directory, logger: plain, ownNatsPlan, externalNats }: Configuration) {
  const servers = ownNatsPlan === null ? externalNats.servers.map(withoutSecrets).join() : '';
  const { name, cluster_name } = settings;
  const record = await recordStart(directory, { name, cluster_name, servers, ...configFileOf(values['config-file']) });
  const logger = record.recording(plain);
  reportCrashes(logger, recordError);
  record.logPreviousRun(logger);
  const { warnings, events, eventsSince } = record;
  return { logger, recorded: { warnings, events, eventsSince } };
}

/** Null if the node uses external servers. */
async function startNats(configuration: Configuration, logger: Logger, companion?: Companion): Promise<OwnNats | null> {
  const { ownNatsPlan, values, settings, directory, peerKey } = configuration;
  if (ownNatsPlan === null) return null;
  return startOwnNats({
    plan: ownNatsPlan,
    program: values['nats-server-path'],
    initial: values['initial-cluster'] ?? new Map(),
    nodePorts: listenPorts(values),
    mayDial: companion?.mayDial,
    settings,
    directory,
    peerKey,
    logger,
  });
}
