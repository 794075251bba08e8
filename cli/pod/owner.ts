/** The record on a volume that names its owner. A pod checks it before it dials or writes anything. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { hex16 } from '../../common/base/bytes.js';
import { storedIdentity } from '../../server/options/data-directory.js';
import { filesIn, readStoredJson } from '../../server/own-nats/files.js';
import { isVolumeEntry } from '../../store/directory-entries.js';
import { replaceFileAt } from '../../store/engine/file-disk.js';
import { StartBlocked } from './retry.js';
import { namespaceIn, type Pod, setOf } from './stateful-set.js';

export interface Owner {
  readonly namespace: string;
  readonly set: string;
  readonly pod: string;
  /** The volume's cluster, once Kubernetes has recorded it too. */
  readonly cluster?: string | undefined;
  /** The cluster whose data on this volume are to become an independent copy. */
  readonly copy_of?: string | undefined;
}

const ownerFile = ({ directory }: Pod): string => `${directory}.owner`;

/** The id of the cluster that a data directory is in. */
export function clusterIn(directory: string): string | undefined {
  const cluster = storedIdentity(directory)?.cluster;
  return cluster ? hex16(cluster) : undefined;
}

/** A volume of version 0.2.0 has no record, so the owner is derived from its data directory. */
export function ownerOf(pod: Pod): Owner {
  const recorded = readStoredJson(ownerFile(pod)) as Owner | null | undefined;
  if (recorded?.namespace !== undefined) return recorded;
  const namespace = lastAdvertisedNamespace(pod) ?? pod.namespace;
  return { namespace, set: pod.set, pod: pod.name, cluster: clusterIn(pod.directory) };
}

/** Undefined if the member has never run a NATS server of its own. */
function lastAdvertisedNamespace({ directory }: Pod): string | undefined {
  const { config } = filesIn(directory);
  if (!existsSync(config)) return undefined;
  const domain = /^ *advertise: "[^.]+\.(.+):\d+"$/m.exec(readFileSync(config, 'utf8'))?.[1];
  return domain && namespaceIn(domain);
}

/** Records that the volume is this pod's, with these changes. */
export async function keepOwner(pod: Pod, changes: Pick<Owner, 'cluster' | 'copy_of'> = {}): Promise<void> {
  const owner = JSON.stringify({ ...ownerOf(pod), namespace: pod.namespace, ...changes });
  if (owner === JSON.stringify(readStoredJson(ownerFile(pod)))) return;
  await replaceFileAt(ownerFile(pod), owner);
}

/** [safety] A data directory is named after its pod, so another pod's volume would otherwise look empty. */
export function requireNoOtherMember(pod: Pod): void {
  const volume = dirname(pod.directory);
  const holders = (existsSync(volume) ? readdirSync(volume) : [])
    .filter((entry) => entry !== basename(pod.directory) && !isVolumeEntry(entry) && hasData(join(volume, entry)))
    .map((entry) => storedIdentity(join(volume, entry))?.name ?? entry.split('.')[0] ?? '')
    .filter((name) => setOf(name) !== undefined);
  const other = [ownerOf(pod).pod, ...holders].find((name) => name !== pod.name);
  if (other === undefined) return;
  throw new StartBlocked(
    `its volume has the data of ${other}`,
    `keep the volume, and bind it to the claim of ${other}. See "Volumes on the wrong claims" in the chart's README`,
  );
}

/** A damaged directory counts as data. The directory of a node that never joined a cluster does not. */
export const hasData = (directory: string): boolean =>
  storedIdentity(directory)?.cluster !== null && ['log', 'store'].some((part) => existsSync(join(directory, part)));
