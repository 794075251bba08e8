/** What a pod tells Kubernetes and learns from it before its node starts. */
import { existsSync } from 'node:fs';
import { hex16 } from '../../common/base/bytes.js';
import { storedIdentity } from '../../server/options/data-directory.js';
import { errorText } from '../../server/process/error-text.js';
import { mayFound } from './founding.js';
import type { PodValues } from './options.js';
import { fetchPeerKey, publishNatsPassword } from './secrets.js';
import { CLUSTER, FOUNDER, type Pod, podNames, waitingKey } from './stateful-set.js';

interface Place {
  /** The set's pods. */
  readonly names: readonly string[];
  /** They have yet to found their cluster. */
  readonly isNew: boolean;
}

/** A member needs no API server to start: its volume has the key and the others' addresses. */
export async function checkIn(pod: Pod, values: PodValues, keyFile: string): Promise<Place> {
  try {
    return await exchange(pod, values, keyFile);
  } catch (error) {
    if (!storedIdentity(pod.directory)?.cluster || !existsSync(keyFile)) throw error;
    pod.logger.warn('starting from the volume alone', { reason: errorText(error) });
    return { names: [pod.name], isNew: false };
  }
}

async function exchange(pod: Pod, values: PodValues, keyFile: string): Promise<Place> {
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
