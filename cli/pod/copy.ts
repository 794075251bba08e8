/**
 * Makes an independent cluster of copied volumes. The one with the newest log is forced into a new cluster, which the
 * others join. With a new id and key, neither that cluster nor its backups can be taken for the original's.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { FileDisk } from '../../store/engine/file-disk.js';
import { OUTDATED, REMOVED } from '../../store/identity.js';
import { defaultLogOptions } from '../../store/log/log-options.js';
import { RaftLog } from '../../store/log/raft-log.js';
import type { PodValues } from './options.js';
import { clusterIn, keepOwner, ownerOf } from './owner.js';
import { Hindrance } from './retry.js';
import { drawKeyForCopy } from './secrets.js';
import { CLUSTER, type Pod, podNames } from './stateful-set.js';
import { setAside } from './volume.js';

/** The last term and index, as a text that sorts as Raft compares logs. Null if the member could not start on it. */
async function endOfLog({ directory }: Pod): Promise<string | null> {
  const isMarked = [OUTDATED, REMOVED].some((mark) => existsSync(join(directory, mark)));
  if (isMarked || clusterIn(directory) === undefined) return null;
  const log = new RaftLog(new FileDisk(directory), defaultLogOptions);
  await log.open();
  const end = [log.termAt(log.last) ?? 0, log.last].map((number) => String(number).padStart(16, '0')).join('.');
  await log.close();
  return end;
}

/** [safety] The newest log of a majority has every write that was acknowledged before the volumes were copied. */
async function chooseSource(pod: Pod, original: string): Promise<string> {
  const names = podNames(pod.set, await pod.kubernetes.replicas());
  const sourceKey = `copy.${original}`;
  const endKey = (name: string): string => `${sourceKey}.${name}`;
  const ownEnd = await endOfLog(pod);
  const ends = await pod.kubernetes.state.update(() => ({ [endKey(pod.name)]: ownEnd }));
  const endOf = (name: string): string => ends[endKey(name)] ?? '';
  const copied = names.filter((name) => endOf(name) !== '').sort((a, b) => endOf(b).localeCompare(endOf(a)));
  const [newest] = copied;
  if (newest === undefined || 2 * copied.length <= names.length) {
    throw new Hindrance(
      `${copied.length} of ${names.length} pods have a copy of cluster ${original}, but a majority is needed`,
      'wait if the other pods are starting. Otherwise copy their volumes too, or lower replicas',
    );
  }
  const chosen = await pod.kubernetes.state.update((state) => ({ [sourceKey]: state[sourceKey] ?? newest }));
  return chosen[sourceKey] ?? newest;
}

/** The volume becomes this pod's only in the last step, so a crash repeats all of them. */
export async function takeCopy(pod: Pod, values: PodValues, keyFile: string): Promise<void> {
  if (values['peer-domain'] === undefined) {
    throw new Hindrance(
      "with external NATS servers, a copy would serve the original's clients",
      'restore a backup into a new installation with another clusterName instead',
    );
  }
  const original = clusterIn(pod.directory) ?? ownerOf(pod).cluster ?? (await pod.kubernetes.state.read())[CLUSTER];
  if (original === undefined) return keepOwner(pod);
  if (values['peer-key-file'] === undefined) await drawKeyForCopy(pod.kubernetes.peerKey, keyFile, original);
  // It keeps the pods that set their copies aside from founding an empty cluster.
  await pod.kubernetes.state.update((state) => ({ [CLUSTER]: state[CLUSTER] ?? original }));
  const isSource = (await chooseSource(pod, original)) === pod.name;
  if (!isSource && existsSync(pod.directory)) await setAside(pod, 'copied');
  await keepOwner(pod, { cluster: undefined, copy_of: isSource ? original : undefined });
}
