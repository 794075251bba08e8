/** A pod's check-in before its node starts: checks the volume, and exchanges records with Kubernetes. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hex16 } from '../../common/base/bytes.js';
import { storedIdentity } from '../../server/options/data-directory.js';
import { errorText } from '../../server/errors/error-text.js';
import { FileDisk } from '../../store/engine/file-disk.js';
import { OUTDATED, REMOVED } from '../../store/identity.js';
import { defaultLogOptions } from '../../store/log/log-options.js';
import { RaftLog } from '../../store/log/raft-log.js';
import { mayFound } from './founding.js';
import type { PodValues } from './options.js';
import { clusterIn, hasData, keepOwner, ownerOf, requireNoOtherMember } from './owner.js';
import { NAMESPACE, readRecords, recordClientAccess, recordCluster, recordNamespace, type Records } from './records.js';
import { StartBlocked } from './retry.js';
import { credentialsOf, drawKeyForCopy, settlePeerKey } from './secrets.js';
import { CLUSTER, FOUNDER, type Pod, podNames, waitingKey } from './stateful-set.js';
import { putReplacedBack, setAside, setRemovedAside } from './volume.js';

interface Place {
  /** The names of the StatefulSet's pods. */
  readonly names: readonly string[];
  /** The cluster does not exist yet, and this pod may be a founder. */
  readonly isNew: boolean;
  /** The cluster that Kubernetes has recorded. */
  readonly recorded?: string | undefined;
}

/** An existing member starts even without the API server: its volume has the peer key and the peers' addresses. */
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
    if (error instanceof StartBlocked || !staysMember || !existsSync(keyFile)) throw error;
    pod.logger.warn('Kubernetes check-in failed; starting from the volume', { reason: errorText(error) });
    return { names: [pod.name], isNew: false };
  }
}

/** [safety] A copied volume has the identity of its original, which the other members would then treat as outdated. */
async function takeVolume(pod: Pod, values: PodValues, keyFile: string): Promise<void> {
  requireNoOtherMember(pod);
  const { namespace } = ownerOf(pod);
  if (namespace === pod.namespace || namespace === values['moved-from']) return keepOwner(pod);
  if (namespace === values['copied-from']) return takeCopy(pod, values, keyFile);
  throw new StartBlocked(
    `its volume belongs to the namespace ${namespace}, not to ${pod.namespace}`,
    `for an independent copy, set volumes.copiedFrom=${namespace}. If the pods there have stopped for good, set ` +
      `volumes.movedFrom=${namespace}. Then delete the pods here`,
  );
}

/** The pod waits instead of exiting, so that `kubectl exec` works. */
function requireNotOutdated({ directory }: Pod): void {
  const mark = join(directory, OUTDATED);
  if (!existsSync(mark)) return;
  throw new StartBlocked(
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
  if (isKeyShared) await recordClientAccess(pod, await credentialsOf(pod, values, keyFile), true);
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
      throw new StartBlocked(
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
    // A cluster that is being founded is not recorded yet, because that would keep the remaining founders from
    // starting.
    if (ownerOf(pod).cluster !== undefined || state[FOUNDER] === undefined) await recordCluster(pod, false);
    return 'member';
  }
  if ([undefined, pod.replaces].includes(cluster) && mayFound(pod, state)) {
    await recordNamespace(pod);
    return 'founder';
  }
  const namespace = kept[NAMESPACE] ?? pod.namespace;
  if (namespace !== pod.namespace) {
    throw new StartBlocked(
      `it has no data, and the recorded cluster belongs to the namespace ${namespace}`,
      `see "Copy or move a namespace" in the chart's README. If no pod has data, see "Restore a backup"`,
    );
  }
  // A restored directory joins no cluster.
  if (storedIdentity(pod.directory)?.restored) await setAside(pod, 'restored');
  return 'joiner';
}

/** [safety] Rejects a volume of another cluster. Otherwise two clusters would serve clients behind one Service. */
function requireRecordedCluster(pod: Pod, { state, kept }: Records): void {
  const { cluster } = ownerOf(pod);
  const recorded = [state[CLUSTER], kept[CLUSTER]].filter((each) => each !== undefined);
  const predecessors = storedIdentity(pod.directory)?.lineage.predecessors.map(hex16) ?? [];
  const own = [clusterIn(pod.directory), ...predecessors];
  if (cluster === undefined || recorded.length === 0 || recorded.some((each) => own.includes(each))) return;
  throw new StartBlocked(
    `its volume has data of cluster ${cluster}, but the recorded cluster is ${recorded[0]}`,
    'to discard this data, delete the claim and the pod. To go back to it, stop the other cluster, remove ' +
      'restore from the values, and run: ' +
      `kubectl patch configmap ${pod.set}-state -p '{"data":{"cluster":"${cluster}"}}'`,
  );
}

/** The log's last term and index, as text that sorts as Raft compares logs. Null if the data cannot start a member. */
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
    throw new StartBlocked(
      `${copied.length} of ${names.length} pods have a copy of cluster ${original}, but a majority is needed`,
      'wait if the other pods are starting. Otherwise copy their volumes too, or lower replicas',
    );
  }
  const chosen = await pod.kubernetes.state.update((state) => ({ [sourceKey]: state[sourceKey] ?? newest }));
  return chosen[sourceKey] ?? newest;
}

/**
 * Turns copied volumes into an independent cluster. The volume with the newest log forces a new cluster, which the
 * other pods join. Its id and key are new, so neither it nor its backups can be mistaken for the original's. The pod
 * records itself as the volume's owner last, so all steps are repeated after a crash.
 */
async function takeCopy(pod: Pod, values: PodValues, keyFile: string): Promise<void> {
  if (values['peer-domain'] === undefined) {
    throw new StartBlocked(
      "with external NATS servers, a copy would serve the original's clients",
      'restore a backup into a new installation with another clusterName instead',
    );
  }
  const original = clusterIn(pod.directory) ?? ownerOf(pod).cluster ?? (await pod.kubernetes.state.read())[CLUSTER];
  if (original === undefined) return keepOwner(pod);
  if (values['peer-key-file'] === undefined) await drawKeyForCopy(pod.kubernetes.peerKey, keyFile, original);
  // Recording a cluster keeps the pods that set their copies aside from founding an empty cluster.
  await pod.kubernetes.state.update((state) => ({ [CLUSTER]: state[CLUSTER] ?? original }));
  const isSource = (await chooseSource(pod, original)) === pod.name;
  if (!isSource && existsSync(pod.directory)) await setAside(pod, 'copied');
  await keepOwner(pod, { cluster: undefined, copy_of: isSource ? original : undefined });
}
