/** A pod's place in its StatefulSet, and the entries of the ConfigMap that outlives the set's volumes. */
import type { Logger } from '../../actors/ports.js';
import type { Kubernetes } from './kubernetes.js';

export interface Pod {
  readonly name: string;
  readonly set: string;
  readonly directory: string;
  readonly kubernetes: Kubernetes;
  readonly logger: Logger;
}

/** The mark of the only data directory that may found the cluster. */
export const FOUNDER = 'founder';
/** The cluster's id, once it has had a leader. */
export const CLUSTER = 'cluster';
/** The id of a pod's data directory, while that is in no cluster. */
export const waitingKey = (name: string): string => `waiting.${name}`;

export const setOf = (name: string): string | undefined => /^(.+)-\d+$/.exec(name)?.[1];

export const podNames = (set: string, replicas: number): readonly string[] =>
  Array.from({ length: replicas }, (_, ordinal) => `${set}-${ordinal}`);

/** Scaling to 0 only stops the cluster. A member that is no pod of the set is left alone. */
export const isSurplus = (name: string, set: string, replicas: number): boolean =>
  replicas > 0 && setOf(name) === set && !podNames(set, replicas).includes(name);
