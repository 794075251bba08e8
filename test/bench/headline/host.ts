/** Whether the host was disturbed during a round. The rule sees only the host, and never what the round measured. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { measureSync } from '../machine.js';

export interface HostReading {
  readonly at_ms: number;
  /** So far, the CPU time that the hypervisor gave to other machines. */
  readonly stolen_ms: number;
  /** So far, the CPU time of processes that the benchmark did not start. */
  readonly others_ms: number;
  /** What a fixed computation and a sync take now. */
  readonly compute_ms: number;
  readonly sync_ms: number;
}

/** Shares of one core. The benchmark's own load causes up to 0.05 of steal time. */
const STOLEN_MAX = 0.15;
const OTHERS_MAX = 0.25;
/** Between the calibrations before and after. A shared core's speed flickers by less, which a round evens out. */
const COMPUTE_FACTOR_MAX = 1.75;
const SYNC_FACTOR_MAX = 2;
/** A smaller change is nothing beside the time of a put, however fast the disk is. */
const SYNC_CHANGE_MIN_MS = 0.25;

/** What disturbed the host between two readings, or null. */
export function disturbanceOf(before: HostReading, after: HostReading): string | null {
  const share = (used: 'stolen_ms' | 'others_ms') => (after[used] - before[used]) / (after.at_ms - before.at_ms);
  const percent = (used: 'stolen_ms' | 'others_ms') => `${Math.round(100 * share(used))} % of a core`;
  const factor = (time: 'compute_ms' | 'sync_ms') => Math.max(after[time] / before[time], before[time] / after[time]);
  const change = (time: 'compute_ms' | 'sync_ms') => `${before[time].toFixed(2)} to ${after[time].toFixed(2)} ms`;

  if (share('stolen_ms') > STOLEN_MAX) return `steal time was ${percent('stolen_ms')}`;
  if (share('others_ms') > OTHERS_MAX) return `other processes used ${percent('others_ms')}`;
  if (factor('compute_ms') > COMPUTE_FACTOR_MAX) return `a fixed computation went from ${change('compute_ms')}`;
  if (factor('sync_ms') > SYNC_FACTOR_MAX && Math.abs(after.sync_ms - before.sync_ms) > SYNC_CHANGE_MIN_MS) {
    return `a sync went from ${change('sync_ms')}`;
  }
  return null;
}

const TICK_MS = 10;
const STEAL_COLUMN = 8;
const KERNEL_THREAD = 0x20_0000;
const SYNCS = 20;
const COMPUTATIONS = 20;
const BLOCK = Buffer.alloc(512 * 1024);

export const readHost = (): HostReading => ({
  compute_ms: Math.min(...Array.from({ length: COMPUTATIONS }, timeComputation)),
  sync_ms: measureSync(SYNCS),
  stolen_ms: TICK_MS * Number(readFileSync('/proc/stat', 'utf8').split(/\s+/)[STEAL_COLUMN]),
  others_ms: timeOfOthers_ms(allStats(), process.pid),
  at_ms: performance.now(),
});

/** It is short, so that the fastest of several shows the core's speed and not the clusters' background work. */
function timeComputation(): number {
  const began_ms = performance.now();
  createHash('sha512').update(BLOCK).digest();
  return performance.now() - began_ms;
}

function allStats(): string[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => {
    try {
      return readFileSync(`/proc/${pid}/stat`, 'utf8');
    } catch {
      return []; // It has exited since it was listed.
    }
  });
}

/**
 * From the texts of /proc/PID/stat. A process that has exited counts in its parent. Kernel threads do not count,
 * because they write the clusters' files.
 */
export function timeOfOthers_ms(stats: readonly string[], ownPid: number): number {
  const processes = stats.map((text) => {
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
    return { pid: Number.parseInt(text, 10), parent: Number(fields[1]), flags: Number(fields[6]), ticks };
  });
  const parents = new Map(processes.map(({ pid, parent }) => [pid, parent]));
  const isOwn = (pid: number | undefined): boolean => pid !== undefined && (pid === ownPid || isOwn(parents.get(pid)));
  const others = processes.filter(({ pid, flags }) => !isOwn(pid) && (flags & KERNEL_THREAD) === 0);
  return TICK_MS * others.reduce((sum, { ticks }) => sum + ticks, 0);
}
