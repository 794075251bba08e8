/** The part `kubernetes`: what a control plane that creates, rolls and deletes pods costs its store. */
import { readFileSync } from 'node:fs';
import { log } from '../attempts.js';
import type { BenchOptions } from '../options.js';
import { processorSeconds } from '../quorate-load/watching.js';
import type { System } from '../system.js';
import { runKubernetes } from './kubernetes.js';
import { type Column, onFreshClusters } from './rounds.js';

export const controlPlaneMethod = 'the control plane creates and rolls the pods, and deletes a namespace';

export const benchControlPlane = (systems: readonly System[], options: BenchOptions): Promise<readonly Column[]> =>
  onFreshClusters('kubernetes', systems, options, async ({ label }, cluster) => {
    const work = `Kubernetes, ${options.pods.toLocaleString('en')} pods`;
    // By process, so that threads count which have ended meanwhile.
    const used_seconds = (): number => cluster.pids.reduce((sum, pid) => sum + processorSeconds(pid), 0);
    const before_seconds = used_seconds();
    const { requests, request_mean_ms, seconds } = await runKubernetes(cluster.target.servers, options.pods);
    const processor_seconds = used_seconds() - before_seconds;
    const memory_MiB = Math.max(...cluster.members.map((member) => peak_MiB(cluster.pid(member))));
    log(
      `${label}: ${work}: ${requests} requests in ${seconds.toFixed(0)} s, processor ${processor_seconds.toFixed(1)} s`,
    );
    return {
      samples: [
        { work, figure: 'CPU time of the store, s', value: processor_seconds },
        { work, figure: 'mean time of a request, ms', value: request_mean_ms },
        { work, figure: 'memory of a member, MiB', value: memory_MiB },
      ],
    };
  });

const peak_MiB = (pid: number): number =>
  Number(/^VmHWM:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;
