/** What programs can do, and which of it they do on a seed. A new recipe gets a use here. */
import type { Scene, Use } from '../scene.js';
import { useBarrier, useDoubleBarrier } from './barriers.js';
import { useConfig, useViews } from './copies.js';
import { Delays } from './delays.js';
import { useKeys, useWatches } from './keys.js';
import { useElection, useMutex, useRwMutex, useSemaphore, useTicks } from './locks.js';
import { usePartitions } from './partitions.js';
import { useLiveness, useProgress, useRegistry } from './presence.js';
import { usePriorityQueue, useQueue } from './queues.js';
import { useSessions } from './sessions.js';
import { Tasks } from './tasks.js';
import { useTransact } from './transact.js';
import { Workflows } from './workflows.js';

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
  delays: (scene) => new Delays(scene),
  workflows: (scene) => new Workflows(scene),
  barrier: useBarrier,
  doubleBarrier: useDoubleBarrier,
  transact: useTransact,
  registry: useRegistry,
  liveness: useLiveness,
  progress: useProgress,
  sessions: useSessions,
};

const names = Object.keys(allUses);
/** Uses that run beside another, and not alone. Watches and views follow what `keys` writes. */
const companions: Readonly<Record<string, string>> = {
  watches: 'keys',
  views: 'keys',
  workflows: 'delays',
  doubleBarrier: 'barrier',
  progress: 'sessions',
};

/** The uses that can be judged in a rough run (program.ts). */
export const roughUses: readonly string[] = ['delays', 'workflows'];

/**
 * Each use alone, and then all at once. Alone, a use gets all the faults that aim at a request, a key or a service,
 * which finds its bugs at a fraction of the cost. All at once share their sessions and connections.
 */
export const mixes: readonly (readonly string[])[] = [
  ...names
    .filter((name) => !Object.values(companions).includes(name))
    .map((name) => [companions[name] ?? [], name].flat()),
  names,
];

/** The seeds from 1 on go round the mixes. */
export const mixOf = (seed: number): readonly string[] => mixes[(seed - 1) % mixes.length] ?? names;
