/** The first step of a pod that founds its cluster from a backup. */
import { existsSync, statSync } from 'node:fs';
import { hex16 } from '../../common/base/bytes.js';
import type { Given } from '../../server/config/config.js';
import { storedIdentity } from '../../server/options/data-directory.js';
import { Archive } from '../../store/archive/archive.js';
import { FileDisk } from '../../store/engine/file-disk.js';
import { restore } from '../restore/restore.js';
import type { PodValues } from './options.js';
import { Hindrance } from './retry.js';
import type { Pod } from './stateful-set.js';
import { setAside } from './volume.js';

/**
 * The flags that choose a cluster among the backups in a directory.
 * [safety] Saved values carry the target of an earlier restore, which would bring back an older cluster in silence.
 */
export async function targetFlags({ replaces }: Pod, values: PodValues, backup: string): Promise<Given['flags']> {
  if (!existsSync(backup)) {
    throw new Hindrance(`the backup to restore is missing: ${backup}`, 'copy it there, or correct restore.file');
  }
  if (!statSync(backup).isDirectory()) return {};
  const clusters = (await new Archive(new FileDisk('.'), [backup]).clusters()).map(({ cluster }) => cluster);
  const newest = clusters.at(-1);
  if (newest === undefined) return {};
  const wanted = values['cluster-id'];
  if (wanted === undefined) return replaces === hex16(newest) ? { 'cluster-id': replaces } : {};
  if (wanted === newest || values['older-than'] === newest || !clusters.includes(wanted)) return {};
  throw new Hindrance(
    `restore.clusterId is ${hex16(wanted)}, but ${backup} has newer files of cluster ${hex16(newest)}`,
    `if the value is left from an earlier restore, set restore.clusterId=${hex16(newest)}, and check restore.toTime ` +
      `and restore.toRevision. To restore the older cluster, add restore.olderThan=${hex16(newest)}`,
  );
}

/** Returns the exit code of `quorate restore`. */
export async function restoreBackup(pod: Pod, given: Given, backup: string): Promise<number> {
  // [safety] An earlier start may have restored another file, or to another target.
  if (storedIdentity(pod.directory)?.cluster === null) await setAside(pod, 'restored');
  return restore(given, [backup]);
}
