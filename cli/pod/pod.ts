/** `quorate pod`: a node in a StatefulSet. It learns from Kubernetes how to enter its cluster, and then serves. */
import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { hex16 } from '../../common/base/bytes.js';
import { ConfigError, type Given, required, resolveOptions } from '../../server/config/config.js';
import { defaultDirectory, storedIdentity } from '../../server/options/data-directory.js';
import { reportCrashes } from '../../server/process/crash-report.js';
import { exitCodes } from '../../server/errors/exit-codes.js';
import { openLogger } from '../../server/log/logger.js';
import { composeNode } from '../../server/serve/container.js';
import { serve } from '../../server/serve/serve.js';
import { Archive } from '../../store/archive/archive.js';
import { FileDisk } from '../../store/engine/file-disk.js';
import { restore } from '../restore/restore.js';
import { checkIn } from './check-in.js';
import { companionOf } from './companion.js';
import { claimFounding } from './founding.js';
import { apiServer, kubernetesOf, ownNamespace } from './kubernetes.js';
import { podOptions, type PodValues } from './options.js';
import { clusterIn, ownerOf } from './owner.js';
import { StartBlocked, untilDone } from './retry.js';
import { certificateFlags, credentialsOf } from './secrets.js';
import { namespaceIn, type Pod, setOf } from './stateful-set.js';
import { setAside } from './volume.js';

const WAITING = 'waiting for Kubernetes';

export async function runPod(given: Given): Promise<number> {
  const values = resolveOptions(podOptions, given);
  const pod = podOf(values, given);
  const { directory, logger } = pod;
  reportCrashes(logger);
  const keyFile = values['peer-key-file'] ?? `${directory}.key`;
  // PID 1 of a container ignores any signal for which it has no handler.
  const exit = (): void => process.exit(exitCodes.stopped);
  process.on('SIGTERM', exit);

  const backup = values['restore-file'];
  const { names, isNew, recorded, target } = await untilDone(logger, WAITING, async () => {
    const place = await checkIn(pod, values, keyFile);
    return { ...place, target: backup !== undefined && place.isNew ? await targetFlags(pod, values, backup) : {} };
  });
  const flags = { ...given.flags, ...memberFlags(names, values['peer-domain']), 'peer-key-file': keyFile };
  if (backup !== undefined && !isNew) logger.info('skipping the restore: the cluster already exists');
  if (backup !== undefined && isNew) {
    const code = await restoreBackup(pod, { ...given, flags: { ...flags, ...target } }, backup);
    if (code !== exitCodes.stopped) return code;
  }
  const isFounder = isNew && (await untilDone(logger, WAITING, () => claimFounding(pod)));
  const cluster = clusterIn(directory);
  if (!isFounder && cluster === undefined) {
    logger.warn('this pod has no data: it will join the existing cluster, and not create a second one', {
      cluster: recorded,
      do: `nothing, unless most members have lost their volumes: then see "Restore a backup" in the chart's README`,
    });
  }

  process.off('SIGTERM', exit);
  const entry = {
    join: 'true',
    'initial-cluster-state': isFounder ? 'new' : 'existing',
    ...(cluster !== undefined && cluster === ownerOf(pod).copy_of && { 'force-new-cluster': cluster }),
  };
  const credentials = await credentialsOf(pod, values, keyFile);
  const companion = companionOf(pod, values, credentials, isFounder ? names.length : 0);
  const tls = certificateFlags(pod, values, credentials);
  return serve({ ...given, flags: { ...flags, ...entry, ...tls } }, composeNode, companion);
}

function podOf(values: PodValues, { environment }: Given): Pod {
  const name = required('name', values.name, podOptions.name.kind);
  const set = setOf(name);
  if (set === undefined) throw new ConfigError(`--name: ${name} is not a pod of a StatefulSet, such as quorate-0`);
  if (values['moved-from'] !== undefined && values['moved-from'] === values['copied-from']) {
    throw new ConfigError(`--moved-from and --copied-from both name ${values['moved-from']}: use only one`);
  }
  const kubernetes = kubernetesOf(apiServer(environment), set);
  const domain = values['peer-domain'];
  return {
    name,
    set,
    namespace: (domain && namespaceIn(domain)) ?? ownNamespace(),
    directory: resolve(values['data-dir'] ?? defaultDirectory(name)),
    replaces: values['replace-cluster'],
    kubernetes,
    logger: openLogger(name, values['log-level'], values['log-format'], values['log-outputs']),
  };
}

const memberFlags = (names: readonly string[], domain: string | undefined): Given['flags'] =>
  domain === undefined
    ? { 'initial-members': names.join() }
    : { 'initial-cluster': names.map((name) => `${name}=https://${name}.${domain}:2380`).join() };

/* ---- founding a cluster from a backup ---- */

/**
 * The flags that choose a cluster among the backups in a directory.
 * [safety] Helm's saved values may still name the cluster of an earlier restore. An older cluster than the newest is
 * therefore restored only if `restore.olderThan` confirms it.
 */
async function targetFlags({ replaces }: Pod, values: PodValues, backup: string): Promise<Given['flags']> {
  if (!existsSync(backup)) {
    throw new StartBlocked(`the backup to restore is missing: ${backup}`, 'copy it there, or correct restore.file');
  }
  if (!statSync(backup).isDirectory()) return {};
  const clusters = (await new Archive(new FileDisk('.'), [backup]).clusters()).map(({ cluster }) => cluster);
  const newest = clusters.at(-1);
  if (newest === undefined) return {};
  const wanted = values['cluster-id'];
  if (wanted === undefined) return replaces === hex16(newest) ? { 'cluster-id': replaces } : {};
  if (wanted === newest || values['older-than'] === newest || !clusters.includes(wanted)) return {};
  throw new StartBlocked(
    `restore.clusterId is ${hex16(wanted)}, but ${backup} has newer files of cluster ${hex16(newest)}`,
    `if the value is left from an earlier restore, set restore.clusterId=${hex16(newest)}, and check restore.toTime ` +
      `and restore.toRevision. To restore the older cluster, add restore.olderThan=${hex16(newest)}`,
  );
}

/** Returns the exit code of `quorate restore`. */
async function restoreBackup(pod: Pod, given: Given, backup: string): Promise<number> {
  // [safety] An earlier start may have restored another file, or to another target.
  if (storedIdentity(pod.directory)?.cluster === null) await setAside(pod, 'restored');
  return restore(given, [backup]);
}
