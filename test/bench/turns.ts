/** The clusters take turns. While one is measured the others are paused: idle ones would cost it processor time. */
import { eventually } from '../support/until.js';
import { attempt } from './attempts.js';
import { type Cluster, perform, type System } from './system.js';

export type Running = ReadonlyMap<System, Cluster>;

const AWAKE_MAX_MS = 20_000;
const PROBE = { mode: 'fill', keys: 10, value_bytes: 1 } as const;
/** Clusters that did not wake. They are not waited for again. */
const lost = new WeakSet<Cluster>();

/** Gives each chosen system a turn at `work`. Resolves with the results of the turns that did not fail. */
export async function inTurns<T>(
  name: string,
  running: Running,
  isChosen: (system: System) => boolean,
  work: (system: System, cluster: Cluster) => Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  for (const [system, cluster] of running) {
    if (!isChosen(system)) continue;
    await attempt(`${system.name}: ${name}`, async () => {
      for (const other of running.values()) signalAll(other, other === cluster ? 'SIGCONT' : 'SIGSTOP');
      await untilAwake(system, cluster);
      results.push(await work(system, cluster));
    });
  }
  return results;
}

export const hasMembers = (system: System): boolean => system.hasMembers;

/** A pause may have cost the cluster its leader. */
async function untilAwake(system: System, cluster: Cluster): Promise<void> {
  if (lost.has(cluster)) throw new Error('the cluster has stopped answering');
  if (!signalAll(cluster, 'SIGCONT')) throw new Error('a process of the cluster has ended');
  try {
    const probe = () => perform(system, cluster, PROBE);
    await eventually('the cluster answers again', probe, { max_ms: AWAKE_MAX_MS, every_ms: 200 });
  } catch (error) {
    lost.add(cluster);
    throw error;
  }
}

/** False if one of the processes has ended. */
export function signalAll(cluster: Cluster, signal: 'SIGSTOP' | 'SIGCONT'): boolean {
  const reach = (pid: number): boolean => {
    try {
      return process.kill(pid, signal);
    } catch {
      return false;
    }
  };
  return cluster.pids.map(reach).every(Boolean);
}
