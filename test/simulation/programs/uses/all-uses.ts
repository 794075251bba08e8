/** Every program of every run does all of this at once. A new recipe gets a use here. */
import type { Scene, Use } from '../scene.js';
import { useBarrier, useDoubleBarrier } from './barriers.js';
import { useConfig, useViews } from './copies.js';
import { useKeys, useWatches } from './keys.js';
import { useElection, useMutex, useRwMutex, useSemaphore, useTicks } from './locks.js';
import { usePartitions } from './partitions.js';
import { useLiveness, useProgress, useRegistry } from './presence.js';
import { usePriorityQueue, useQueue } from './queues.js';
import { Tasks } from './tasks.js';
import { useTransact } from './transact.js';

export const allUses: Readonly<Record<string, (scene: Scene) => Use>> = {
  keys: useKeys,
  watches: useWatches,
  views: useViews,
  config: useConfig,
  mutex: useMutex,
  rwMutex: useRwMutex,
  semaphore: useSemaphore,
  election: useElection,
  ticks: useTicks,
  partitions: usePartitions,
  tasks: (scene) => new Tasks(scene),
  queue: useQueue,
  priorityQueue: usePriorityQueue,
  barrier: useBarrier,
  doubleBarrier: useDoubleBarrier,
  transact: useTransact,
  registry: useRegistry,
  liveness: useLiveness,
  progress: useProgress,
};
