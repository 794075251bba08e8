/** Runs a node between its listeners: opens them, starts the node, announces that it is ready, and closes all again. */
import type { NodeParts } from '../../actors/node/node-actors.js';
import { type RunningNode, startNode } from '../../actors/node/node.js';
import { originOfFailure } from '../../actors/shared/errors.js';
import type { HostFacts, Logger, NodePorts } from '../../actors/shared/ports.js';
import { RemovedError, StuckDiskError } from '../../store/errors.js';
import { adviceAfter, exitCodes } from '../errors/exit-codes.js';
import { openNodeEtcdApi } from '../etcd-api/node-server.js';
import type { Checks } from '../metrics/health.js';
import { listen } from '../metrics/listener.js';
import { writeClusterRecord } from '../options/cluster-record.js';
import { explainOwner } from '../options/file-owners.js';
import { httpSettings, metricsTls } from '../options/listeners.js';
import type { OwnNats } from '../own-nats/own-nats.js';
import { exitWithoutWaiting, killAtExitIfDiskHangs } from '../process/stuck-disk.js';
import { notifyReady } from '../process/systemd.js';
import { pause, within } from '../system/clock.js';
import { etcdVersion } from '../system/version.js';
import type { ExpiryWatch } from '../tls/expiry-watch.js';
import { untilCaughtUp } from './caught-up.js';
import { type Configuration, withoutNatsCertificate } from './configuration.js';
import type { NodeSetup } from './container.js';
import { recordEnd, recordError } from './run-record.js';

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

interface Surroundings extends Pick<Configuration, 'values' | 'apiListeners'> {
  readonly host: HostFacts;
  readonly expiries: ExpiryWatch;
  readonly ownNats: OwnNats | null;
  /** Resolves when the process is told to stop. */
  readonly stopped: Promise<void>;
  readonly companion: Companion | undefined;
}

/** Returns the exit code. */
export async function runNode(parts: NodeParts, setup: NodeSetup, surroundings: Surroundings): Promise<number> {
  const { host, expiries, values, apiListeners, ownNats, stopped, companion } = surroundings;
  const { access, settings, logger } = setup;

  const urls = values['listen-metrics-urls'];
  // Loaded only if metrics or health pages are served, because it would slow every start.
  const monitor = urls === undefined && apiListeners === null ? null : await import('../metrics/monitor.js');
  const http = httpSettings(values);
  const metrics = await listen(urls ?? [], metricsTls(withoutNatsCertificate(values), apiListeners), http, logger);
  const { requestLog } = parts.services;
  const opening = apiListeners && openNodeEtcdApi(apiListeners, http, access, settings, logger, requestLog);
  // The etcd API logs in to NATS, which may be stalled, so a stop must not wait for it.
  const api = await Promise.race([opening, stopped]);
  if (api === undefined) return recordEnd(exitCodes.stopped);

  const ports = { ...parts.ports, host: { ...host, etcdApiTrouble: api?.trouble } };
  const client_urls = values['advertise-client-urls'] ?? api?.urls ?? [];
  const node = startNode({ ...parts, ports, settings: { ...settings, client_urls } });
  ownNats?.follow(node);
  api?.begin(node);
  companion?.begin(node, setup, ports);
  const pagesFor = monitor?.nodePages(node, ports, settings, expiries, api?.meters, companion?.readiness);
  if (pagesFor !== undefined) {
    metrics.answer(pagesFor(settings.version));
    api?.answer(pagesFor(etcdVersion));
  }

  let isReady = false;
  void untilCaughtUp(node, ports, settings).then(() => {
    isReady = true;
    return announceReady(setup, surroundings);
  });
  void stopped.then(async () => {
    await companion?.beforeStop(node);
    // The etcd API's open calls need the node. Only after them does the node transfer leadership, drain and close.
    if (api !== null) await within(API_DRAIN_MS, api.close());
    await node.stop();
  });

  const outcome = await Promise.race([node.closed, outsideFailure(ports, ownNats)]);
  // A node that is stopped during its start does not wait for its stores to open.
  if (!outcome.ok || !isReady) exitWithoutWaiting(!outcome.ok && outcome.error instanceof StuckDiskError);
  await Promise.all([metrics.close(), api?.close()]);
  return exitCodeAfter(outcome, setup);
}

async function announceReady({ settings, logger }: NodeSetup, { values, companion }: Surroundings): Promise<void> {
  await writeClusterRecord(values['cluster-record'], logger);
  companion?.caughtUp();
  // Tools that start etcd wait for these words.
  logger.info('ready to serve client requests');
  // A terminal, such as a container's, would mix this line into etcd's log, whose readers expect only JSON.
  if (values['log-format'] !== 'etcd' || !process.stdout.isTTY)
    process.stdout.write(`ready: node ${settings.name}, cluster ${settings.cluster_name}\n`);
  await notifyReady(logger);
}

type Outcome = Awaited<RunningNode['closed']>;

/** Resolves when the node has lost its log's file or its own NATS server, which it does not notice by itself. */
async function outsideFailure({ log }: NodePorts, ownNats: OwnNats | null): Promise<Outcome> {
  const error = await Promise.race([whenVanished(log), ...(ownNats === null ? [] : [ownNats.failed])]);
  return { ok: false, error };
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

async function exitCodeAfter(outcome: Outcome, { settings, directory, logger }: NodeSetup): Promise<number> {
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

/** Logs and records a fatal error, and returns its exit code. */
export function endedBy(error: unknown, logger: Logger): number {
  if (error instanceof RemovedError) logger.warn(REMOVED_IN_ETCDS_WORDS);
  logger.error('node stopped by a fatal error', { ...originOfFailure(error), error, do: adviceAfter(error) });
  // Writing the record would block.
  if (error instanceof StuckDiskError) return exitCodes.disk;
  return recordError(error);
}
