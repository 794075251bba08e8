/** What a pod checks on its volume, tells Kubernetes and learns from it, before its node starts. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hex16 } from '../../common/base/bytes.js';
import { storedIdentity } from '../../server/options/data-directory.js';
import { errorText } from '../../server/process/error-text.js';
import { OUTDATED } from '../../store/identity.js';
import { takeCopy } from './copy.js';
import { mayFound } from './founding.js';
import type { PodValues } from './options.js';
import { clusterIn, hasData, keepOwner, ownerOf, requireNoOtherMember } from './owner.js';
import { NAMESPACE, readRecords, recordCluster, recordNamespace, recordPassword, type Records } from './records.js';
import { Hindrance } from './retry.js';
import { credentialsOf, settlePeerKey } from './secrets.js';
import { CLUSTER, FOUNDER, type Pod, podNames, waitingKey } from './stateful-set.js';
import { putReplacedBack, setAside, setRemovedAside } from './volume.js';

interface Place {
  /** The set's pods. */
  readonly names: readonly string[];
  /** The pods have yet to found their cluster. */
  readonly isNew: boolean;
  /** The cluster that Kubernetes has recorded. */
  readonly recorded?: string | undefined;
}

/** A member needs no API server to start: its volume has the key and the others' addresses. */
export async function checkIn(pod: Pod, values: PodValues, keyFile: string): Promise<Place> {
  await takeVolume(pod, values, keyFile);
  await setRemovedAside(pod);
  await putReplacedBack(pod, values['restore-file'] && pod.replaces);
  const cluster = clusterIn(pod.directory);
  const staysMember = cluster !== undefined && cluster !== pod.replaces;
  if (staysMember) requireNotOutdated(pod);
  try {
    return await exchange(pod, values, keyFile);
  } catch (error) {
    if (error instanceof Hindrance || !staysMember || !existsSync(keyFile)) throw error;
    pod.logger.warn('Kubernetes check-in failed; starting from the volume', { reason: errorText(error) });
    return { names: [pod.name], isNew: false };
  }
}

/** [safety] A copy of a volume is the same member as its original, which the others would then take for outdated. */
async function takeVolume(pod: Pod, values: PodValues, keyFile: string): Promise<void> {
  requireNoOtherMember(pod);
  const { namespace } = ownerOf(pod);
  if (namespace === pod.namespace || namespace === values['moved-from']) return keepOwner(pod);
  if (namespace === values['copied-from']) return takeCopy(pod, values, keyFile);
  throw new Hindrance(
    `its volume belongs to the namespace ${namespace}, not to ${pod.namespace}`,
    `for an independent copy, set volumes.copiedFrom=${namespace}. If the pods there have stopped for good, set ` +
      `volumes.movedFrom=${namespace}. Then delete the pods here`,
  );
}

/** The pod waits instead of ending, so that `kubectl exec` works. */
function requireNotOutdated({ directory }: Pod): void {
  const mark = join(directory, OUTDATED);
  if (!existsSync(mark)) return;
  throw new Hindrance(
    `its data is marked as outdated; the reason is in ${mark}`,
    `before you delete any volume, read "Outdated members" in the chart's README`,
  );
}

async function exchange(pod: Pod, values: PodValues, keyFile: string): Promise<Place> {
  const { name, set, kubernetes } = pod;
  await kubernetes.state.update(() => ({ [waitingKey(name)]: null }));
  const names = podNames(set, await kubernetes.replicas());
  if (!names.includes(name)) throw new Error(`the StatefulSet has ${names.length} replicas, which excludes ${name}`);
  const usesKeySecret = values['peer-key-file'] === undefined;
  const records = await readRecords(pod, usesKeySecret);
  if (records.cluster === pod.replaces) await setReplacedAside(pod, values);
  const role = await enterAs(pod, records);
  const isKeyShared = !usesKeySecret || (await settlePeerKey(pod, keyFile, role));
  const { natsPassword } = credentialsOf(values, keyFile);
  if (isKeyShared) await recordPassword(pod, natsPassword);
  return { names, isNew: role === 'founder', recorded: records.cluster };
}

/**
 * Sets aside the data of the cluster that a restore replaces.
 * [safety] Only until a successor is recorded: a disk that comes back later may hold writes that the backup lacks.
 */
async function setReplacedAside(pod: Pod, values: PodValues): Promise<void> {
  const { directory, replaces } = pod;
  if (replaces === undefined || replaces !== (clusterIn(directory) ?? ownerOf(pod).cluster)) return;
  if (hasData(directory)) {
    if (values['restore-file'] === undefined) {
      throw new Hindrance(
        `its volume has data of cluster ${replaces}, which restore.replaces would replace with an empty one`,
        'set restore.file, or remove restore.replaces. To discard this data, delete the claim and the pod',
      );
    }
    await setAside(pod, `replaced-${replaces}`);
  }
  await keepOwner(pod, { cluster: undefined });
}

async function enterAs(pod: Pod, records: Records): Promise<'member' | 'founder' | 'joiner'> {
  const { state, kept, cluster } = records;
  if (clusterIn(pod.directory) !== undefined) {
    requireRecordedCluster(pod, records);
    // During a founding, the other first members may have yet to start. They would not, once a cluster is recorded.
    if (ownerOf(pod).cluster !== undefined || state[FOUNDER] === undefined) await recordCluster(pod, false);
    return 'member';
  }
  if ([undefined, pod.replaces].includes(cluster) && mayFound(pod, state)) {
    await recordNamespace(pod);
    return 'founder';
  }
  const namespace = kept[NAMESPACE] ?? pod.namespace;
  if (namespace !== pod.namespace) {
    throw new Hindrance(
      `it has no data, and the recorded cluster belongs to the namespace ${namespace}`,
      `see "Copy or move a namespace" in the chart's README. If no pod has data, see "Restore a backup"`,
    );
  }
  // A restored directory joins no cluster.
  if (storedIdentity(pod.directory)?.restored) await setAside(pod, 'restored');
  return 'joiner';
}

/** [safety] Refuses a volume of another cluster. Clients would get answers from two clusters behind one Service. */
function requireRecordedCluster(pod: Pod, { state, kept }: Records): void {
  const { cluster } = ownerOf(pod);
  const recorded = [state[CLUSTER], kept[CLUSTER]].filter((each) => each !== undefined);
  const predecessors = storedIdentity(pod.directory)?.lineage.predecessors.map(hex16) ?? [];
  const own = [clusterIn(pod.directory), ...predecessors];
  if (cluster === undefined || recorded.length === 0 || recorded.some((each) => own.includes(each))) return;
  throw new Hindrance(
    `its volume has data of cluster ${cluster}, but the recorded cluster is ${recorded[0]}`,
    'to discard this data, delete the claim and the pod. To go back to it, stop the other cluster, remove ' +
      'restore from the values, and run: ' +
      `kubectl patch configmap ${pod.set}-state -p '{"data":{"cluster":"${cluster}"}}'`,
  );
}
