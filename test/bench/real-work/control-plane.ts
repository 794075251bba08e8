/** The part `kubernetes`: what a control plane that creates, rolls and deletes pods costs its store. */
import { readFileSync } from 'node:fs';
import { log } from '../attempts.js';
import { median } from '../measure.js';
import type { BenchOptions } from '../options.js';
import { processorSeconds } from '../quorate-load/watching.js';
import { inShort, table } from '../markdown.js';
import { withSlowDisk } from '../slow-disk/disk.js';
import type { System } from '../system.js';
import { runKubernetes } from './kubernetes.js';

export const controlPlaneMethod = 'the control plane creates and rolls the pods, and deletes a namespace';

const FIGURES = ['CPU time of the store, s', 'mean time of a request, ms', 'memory of a member, MiB'];

const SLOW_SYNC_MS = 2;

/** Returns the figures as Markdown. */
export async function benchControlPlane(systems: readonly System[], options: BenchOptions): Promise<string> {
  const { pods, rounds } = options;
  const fast = await compareOn('local', systems, options);
  const slow = await withSlowDisk(options.write, async (disk) => {
    await disk.set(SLOW_SYNC_MS);
    const slowed = systems.map((system) => disk.under(system));
    return compareOn(`${SLOW_SYNC_MS} ms, emulated`, slowed, options);
  });
  const head = [`Kubernetes, ${pods.toLocaleString('en')} pods`, 'disk', 'Quorate', 'etcd', '× etcd'];
  const method = rounds === 1 ? 'One round' : `Medians of ${rounds} rounds`;
  return `${table(head, 2, [...fast, ...(slow ?? [])])}\n\n${method}.\n\n`;
}

/** Returns the table's rows. The system that goes first in one round goes last in the next. */
async function compareOn(disk: string, systems: readonly System[], { pods, rounds }: BenchOptions) {
  const sides = ["Quorate by etcd's client", 'etcd'].map((name) => {
    const system = systems.find((each) => each.name === name);
    if (system === undefined) throw new Error(`it needs the system "${name}", which is not installed or not chosen`);
    return { system, taken: [] as (readonly number[])[] };
  });
  for (let round = 0; round < rounds; round++) {
    for (const { system, taken } of round % 2 === 0 ? sides : sides.toReversed())
      taken.push(await oneRound(system, pods));
  }
  return FIGURES.map((figure, at) => {
    const [quorate = 0, etcd = 0] = sides.map(({ taken }) => median(taken.map((values) => values[at] ?? 0)));
    return [figure, disk, inShort(quorate), inShort(etcd), (quorate / etcd).toFixed(2)];
  });
}

/** The `FIGURES` of a new cluster. */
async function oneRound(system: System, pods: number): Promise<readonly number[]> {
  const cluster = await system.start();
  try {
    await cluster.caughtUp();
    // By process, so that threads count which have ended meanwhile.
    const used_seconds = (): number => cluster.pids.reduce((sum, pid) => sum + processorSeconds(pid), 0);
    const before_seconds = used_seconds();
    const { requests, request_mean_ms, seconds } = await runKubernetes(cluster.target.servers, pods);
    const processor_seconds = used_seconds() - before_seconds;
    log(`${system.name}: ${requests} requests in ${seconds.toFixed(0)} s, processor ${processor_seconds.toFixed(1)} s`);
    const memory_MiB = Math.max(...cluster.members.map((member) => peak_MiB(cluster.pid(member))));
    return [processor_seconds, request_mean_ms, memory_MiB];
  } finally {
    await cluster.stop();
  }
}

const peak_MiB = (pid: number): number =>
  Number(/^VmHWM:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;
