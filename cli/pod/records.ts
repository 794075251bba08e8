/**
 * The cluster's id and credentials, as recorded in Kubernetes. Members copy them there from their volumes. A pod with
 * an empty volume reads them to decide whether it founds a cluster or joins one.
 */
import type { Changes, Entries, Stored } from './kubernetes.js';
import { UNKNOWN_CLUSTER } from './options.js';
import { clusterIn, keepOwner, ownerOf } from './owner.js';
import { AUTHORITY, type Credentials, NATS_PASSWORD, PEER_KEY } from './secrets.js';
import { CLUSTER, FOUNDER, type Pod } from './stateful-set.js';

/** The namespace of the volumes. It is recorded before a peer key is generated. */
export const NAMESPACE = 'namespace';

export interface Records {
  /** The record of this installation. */
  readonly state: Entries;
  /** The record that outlives an installation, as the volumes do. */
  readonly kept: Entries;
  /** The cluster that an empty pod must not found again. */
  readonly cluster: string | undefined;
}

export async function readRecords(pod: Pod, usesKeySecret: boolean): Promise<Records> {
  const { kubernetes } = pod;
  // [safety] The key is read first, so a key that another pod has just generated is seen with its namespace.
  const hasKey = usesKeySecret && Boolean((await kubernetes.peerKey.read())[PEER_KEY]);
  const state = await kubernetes.state.read();
  const kept = await kubernetes.kept.read();
  // Uninstalling the chart of 0.2.0 leaves only the key and the claims.
  const isKeyLeftOver = hasKey && state[FOUNDER] === undefined && kept[NAMESPACE] === undefined;
  const cluster = state[CLUSTER] ?? kept[CLUSTER] ?? ownerOf(pod).cluster;
  return { state, kept, cluster: cluster ?? (isKeyLeftOver ? UNKNOWN_CLUSTER : undefined) };
}

/** Any member may add a missing entry. Only the leader overwrites an entry: a majority agrees with its volume. */
const put = (stored: Stored, key: string, value: string, isLeader: boolean): Promise<Entries> =>
  stored.update((found): Changes => (found[key] && !isLeader ? {} : { [key]: value }));

/** Records the cluster of the pod's volume, if the volume belongs to a cluster. */
export async function recordCluster(pod: Pod, isLeader: boolean): Promise<void> {
  const cluster = clusterIn(pod.directory);
  if (cluster === undefined) return;
  // Any member may overwrite the id of the cluster that a restore has replaced. If only the leader did, an uninstall
  // right after the restore would leave the old id on record, and the next installation would refuse every volume.
  await pod.kubernetes.kept.update((found): Changes => {
    const isFree = !found[CLUSTER] || found[CLUSTER] === pod.replaces;
    return isLeader || isFree ? { [CLUSTER]: cluster } : {};
  });
  const state = await put(pod.kubernetes.state, CLUSTER, cluster, isLeader);
  await recordNamespace(pod);
  if (state[CLUSTER] === cluster) await keepOwner(pod, { cluster });
}

export async function recordNamespace({ kubernetes, namespace }: Pod): Promise<void> {
  await kubernetes.kept.update(() => ({ [NAMESPACE]: namespace }));
}

export async function recordCredentials(pod: Pod, own: Credentials, isLeader: boolean): Promise<void> {
  if (own.key !== undefined) await put(pod.kubernetes.peerKey, PEER_KEY, own.key, isLeader);
  await recordClientAccess(pod, own, isLeader);
}

/** `overwrites`: the caller has the peer key that all members share. Both entries are derived from that key. */
export async function recordClientAccess({ kubernetes }: Pod, own: Credentials, overwrites: boolean): Promise<void> {
  const { natsPassword, certificates } = own;
  if (natsPassword === undefined) return;
  const entries = { [NATS_PASSWORD]: natsPassword, [AUTHORITY]: certificates?.ca ?? null };
  await kubernetes.client.update((found): Changes => {
    // Each pod has another text of the same authority, so one that is there stays.
    if (found[NATS_PASSWORD] === natsPassword) return found[AUTHORITY] ? {} : entries;
    return found[NATS_PASSWORD] && !overwrites ? {} : entries;
  });
}
