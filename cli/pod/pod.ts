/** `quorate pod`: a node in a StatefulSet. It learns from Kubernetes how to enter its cluster, and then serves. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { ConfigError, type Given, required, resolveOptions } from '../../server/config/config.js';
import { defaultDirectory, storedIdentity } from '../../server/options/data-directory.js';
import { pause } from '../../server/process/clock.js';
import { exitCodes } from '../../server/process/exit-codes.js';
import { openLogger } from '../../server/process/logger.js';
import { composeNode } from '../../server/serve/container.js';
import { serve } from '../../server/serve/serve.js';
import { restore } from '../restore/restore.js';
import { checkIn } from './check-in.js';
import { companionOf } from './companion.js';
import { claimFounding } from './founding.js';
import { apiServer, kubernetesOf } from './kubernetes.js';
import { podOptions } from './options.js';
import { untilDone } from './retry.js';
import { type Pod, setOf } from './stateful-set.js';
import { setRemovedAside } from './volume.js';

const WAITING = 'waiting for Kubernetes';
const LOOK_FOR_BACKUP_MS = 1_000;

export async function runPod(given: Given): Promise<number> {
  const values = resolveOptions(podOptions, given);
  const name = required('name', values.name, podOptions.name.kind);
  const set = setOf(name);
  if (set === undefined) throw new ConfigError(`--name: ${name} is not a pod of a StatefulSet, such as quorate-0`);
  const directory = resolve(values['data-dir'] ?? defaultDirectory(name));
  const logger = openLogger(name, values['log-level'], values['log-format'], values['log-outputs']);
  const pod: Pod = { name, set, directory, logger, kubernetes: kubernetesOf(apiServer(given.environment), set) };
  const keyFile = values['peer-key-file'] ?? `${directory}.key`;
  // The first process of a container ignores a signal that it has no handler for.
  const exit = (): void => process.exit(exitCodes.stopped);
  process.on('SIGTERM', exit);

  setRemovedAside(pod);
  const { names, isNew } = await untilDone(logger, WAITING, () => checkIn(pod, values, keyFile));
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
  if (!founds && !storedIdentity(directory)?.cluster) {
    logger.warn('this pod has no data: it joins the existing cluster, and founds no second cluster', {
      do: `nothing, unless most members have lost their volumes: then see "Restore a backup" in the chart's README`,
    });
  }

  process.off('SIGTERM', exit);
  const entry = { join: 'true', 'initial-cluster-state': founds ? 'new' : 'existing' };
  const companion = companionOf(pod, founds ? names.length : 0, values['users-file']);
  return serve({ ...given, flags: { ...flags, ...entry } }, composeNode, companion);
}

const memberFlags = (names: readonly string[], domain: string | undefined): Given['flags'] =>
  domain === undefined
    ? { 'initial-members': names.join() }
    : { 'initial-cluster': names.map((name) => `${name}=https://${name}.${domain}:2380`).join() };
