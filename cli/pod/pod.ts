/** `quorate pod`: a node in a StatefulSet. It learns from Kubernetes how to enter its cluster, and then serves. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { hex16 } from '../../common/base/bytes.js';
import { ConfigError, type Given, required, resolveOptions } from '../../server/config/config.js';
import { defaultDirectory, storedIdentity } from '../../server/options/data-directory.js';
import { pause } from '../../server/process/clock.js';
import { errorText } from '../../server/process/error-text.js';
import { exitCodes } from '../../server/process/exit-codes.js';
import { openLogger } from '../../server/process/logger.js';
import { composeNode } from '../../server/serve/container.js';
import { serve } from '../../server/serve/serve.js';
import { restore } from '../restore/restore.js';
import { companionOf } from './companion.js';
import { claimFounding, mayFound } from './founding.js';
import { apiServer, kubernetesOf } from './kubernetes.js';
import { podOptions, type PodValues } from './options.js';
import { untilDone } from './retry.js';
import { fetchPeerKey, publishNatsPassword } from './secrets.js';
import { CLUSTER, FOUNDER, type Pod, podNames, setOf, waitingKey } from './stateful-set.js';
import { setRemovedAside } from './volume.js';

const WAITING = 'waiting for Kubernetes';
const LOOK_FOR_BACKUP_MS = 1_000;

export async function runPod(given: Given, send = apiServer(given.environment)): Promise<number> {
  const values = resolveOptions(podOptions, given);
  const name = required('name', values.name, podOptions.name.kind);
  const set = setOf(name);
  if (set === undefined) throw new ConfigError(`--name: ${name} is not a pod of a StatefulSet, such as quorate-0`);
  const directory = resolve(values['data-dir'] ?? defaultDirectory(name));
  const logger = openLogger(name, values['log-level'], values['log-format'], values['log-outputs']);
  const pod: Pod = { name, set, directory, logger, kubernetes: kubernetesOf(send, set) };
  const keyFile = values['peer-key-file'] ?? `${directory}.key`;
  // The first process of a container ignores a signal that it has no handler for.
  const exit = (): void => process.exit(exitCodes.stopped);
  process.on('SIGTERM', exit);

  setRemovedAside(pod);
  const { names, isNew } = await untilDone(logger, WAITING, () =>
    checkIn(pod, values, keyFile).catch((error: unknown) => {
      if (!hasCluster(pod) || !existsSync(keyFile)) throw error;
      logger.warn('starting from the volume alone', { reason: errorText(error) });
      return { names: [name], isNew: false };
    }),
  );
  const flags = { ...given.flags, ...memberFlags(names, values['peer-domain']), 'peer-key-file': keyFile };
  const backup = values['restore-file'];
  if (backup !== undefined && !isNew) logger.info('nothing is restored, because the cluster was founded before');
  if (backup !== undefined && isNew && !storedIdentity(directory)?.restored) {
    if (!existsSync(backup)) logger.warn('waiting for the backup to restore', { file: backup });
    while (!existsSync(backup)) await pause(LOOK_FOR_BACKUP_MS);
    const code = await restore({ ...given, flags }, [backup]);
    if (code !== exitCodes.stopped) return code;
  }
  const founds = isNew && (await untilDone(logger, WAITING, () => claimFounding(pod)));
  if (!founds && !hasCluster(pod)) {
    logger.warn('this pod has no data: it joins the existing cluster, and founds no second cluster', {
      do: `nothing, unless most members have lost their volumes: then see "Restore a backup" in the chart's README`,
    });
  }

  process.off('SIGTERM', exit);
  const entry = { join: 'true', 'initial-cluster-state': founds ? 'new' : 'existing' };
  const companion = companionOf(pod, founds ? names.length : 0, values['users-file']);
  return serve({ ...given, flags: { ...flags, ...entry } }, composeNode, companion);
}

const hasCluster = ({ directory }: Pod): boolean => Boolean(storedIdentity(directory)?.cluster);

/** Brings the Secrets and the state up to date. Returns the set's pods, and whether they have yet to found a cluster. */
async function checkIn(pod: Pod, values: PodValues, keyFile: string) {
  const { name, set, directory, kubernetes } = pod;
  const cluster = storedIdentity(directory)?.cluster;
  const state = await kubernetes.state.update((found) => ({
    [waitingKey(name)]: null,
    // The volumes are older than the state, and there may be no leader to record their cluster.
    ...(cluster && found[FOUNDER] === undefined ? { [CLUSTER]: found[CLUSTER] ?? hex16(cluster) } : {}),
  }));
  if (values['peer-key-file'] === undefined) await fetchPeerKey(kubernetes.peerKey, keyFile);
  if (values['listen-nats-urls']) await publishNatsPassword(kubernetes.client, keyFile, values['cluster-name']);
  const names = podNames(set, await kubernetes.replicas());
  if (!names.includes(name)) throw new Error(`the StatefulSet has ${names.length} replicas, and ${name} is not one`);
  return { names, isNew: !cluster && mayFound(pod, state) };
}

const memberFlags = (names: readonly string[], domain: string | undefined): Given['flags'] =>
  domain === undefined
    ? { 'initial-members': names.join() }
    : { 'initial-cluster': names.map((name) => `${name}=https://${name}.${domain}:2380`).join() };
