/** The CPU time that processes have used. Linux only. */
import { readdirSync, readFileSync } from 'node:fs';

/** Summed over threads: the figure for a whole process comes in steps of 10 ms, too coarse for an idle one. */
export const processor_ms = (pids: readonly number[]): number =>
  pids
    .flatMap((pid) => readdirSync(`/proc/${pid}/task`).map((thread) => thread_ms(pid, thread)))
    .reduce((sum, each) => sum + each, 0);

const thread_ms = (pid: number, thread: string): number =>
  Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10) / 1e6;
