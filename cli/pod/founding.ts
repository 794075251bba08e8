/**
 * Decides whether a pod without data may found the cluster. Every founding takes pod 0, and a data directory founds at
 * most once. So it is enough to record one directory of pod 0 in Kubernetes, before it founds anything.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writePrivate } from '../../server/own-nats/files.js';
import type { Entries } from './kubernetes.js';
import { CLUSTER, FOUNDER, type Pod } from './stateful-set.js';

const isFounder = ({ name, set }: Pod): boolean => name === `${set}-0`;
const markFile = ({ directory }: Pod): string => join(directory, 'FOUNDER');
const markOf = (pod: Pod): string | undefined =>
  existsSync(markFile(pod)) ? readFileSync(markFile(pod), 'utf8') : undefined;

export const mayFound = (pod: Pod, state: Entries): boolean =>
  state[CLUSTER] === undefined && (!isFounder(pod) || [undefined, markOf(pod)].includes(state[FOUNDER]));

/** [safety] The node may start as a first member only after this has returned true. */
export async function claimFounding(pod: Pod): Promise<boolean> {
  if (!isFounder(pod)) return mayFound(pod, await pod.kubernetes.state.read());
  const mark = markOf(pod) ?? randomUUID();
  mkdirSync(pod.directory, { recursive: true });
  writePrivate(markFile(pod), mark, true);
  return mayFound(pod, await pod.kubernetes.state.update((state) => ({ [FOUNDER]: state[FOUNDER] ?? mark })));
}
