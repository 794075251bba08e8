/** The processor time of a cluster without clients, its NATS server included. Linux only. */
import { readdirSync, readFileSync } from 'node:fs';
import { pause } from '../../server/process/clock.js';
import { median } from './measure.js';

/** Milliseconds a second. The median of single seconds leaves out the work that earlier load has left behind. */
export async function measureIdle(pids: readonly number[], seconds: number): Promise<number> {
  const samples: number[] = [];
  while (samples.length < seconds) {
    const before_ms = processor_ms(pids);
    await pause(1_000);
    samples.push(processor_ms(pids) - before_ms);
  }
  return median(samples);
}

/** Summed over threads: the figure for a whole process comes in steps of 10 ms, too coarse for an idle one. */
export const processor_ms = (pids: readonly number[]): number =>
  pids
    .flatMap((pid) => readdirSync(`/proc/${pid}/task`).map((thread) => thread_ms(pid, Number(thread))))
    .reduce((sum, each) => sum + each, 0);

/** The main thread has the ID of its process. */
export const thread_ms = (pid: number, thread = pid): number =>
  Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10) / 1e6;
