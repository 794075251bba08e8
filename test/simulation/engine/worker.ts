/** A process of the worker pool: runs the seeds that it is sent. */
import { type Pace, runCluster } from './cluster-run.js';
import { type Report, runRaft } from './raft-run.js';
import { runLeader } from '../leader/leader-run.js';
import { runLoad } from '../links/load-run.js';
import { runOrder } from '../links/order-run.js';
import { runPrograms } from '../programs/run.js';
import { focusOf } from '../users/focus.js';

/** `members` is `cluster` with membership changes, and `narrow` with narrow links. The last two have no faults. */
export const levels = ['raft', 'cluster', 'focus', 'leader', 'programs', 'members', 'narrow', 'load', 'order'] as const;
export type Level = (typeof levels)[number];

export interface Job {
  readonly seed: number;
  readonly level: Level;
  /** How long faults come, if not as long as usual. */
  readonly faulty_ms: number | null;
}

/** What came of a seed, as it travels between processes. */
export interface SeedResult {
  readonly seed: number;
  readonly simulated_ms: number;
  readonly steps: number;
  readonly counts: Record<string, number>;
  readonly faults: readonly string[];
  readonly failure: string | null;
}

/** Every other seed is calm: about half of the real time goes to each, and most of the simulated time to the calm. */
const paceOf = (seed: number): Pace => (seed % 2 === 0 ? 'calm' : 'busy');

export async function runJob({ seed, level, faulty_ms }: Job, trace?: (line: string) => void): Promise<SeedResult> {
  const options = { ...(faulty_ms === null ? {} : { faulty_ms }), ...(trace === undefined ? {} : { trace }) };
  const runs: Record<Level, () => Report | Promise<Report>> = {
    raft: () => runRaft(seed, options),
    cluster: () => runCluster(seed, { ...options, pace: paceOf(seed) }),
    focus: () => runCluster(seed, { ...options, focus: focusOf(seed) }),
    leader: () => runLeader(seed, options),
    programs: () => runPrograms(seed, options),
    members: () => runCluster(seed, { ...options, pace: 'moderate', membership: true }),
    narrow: () => runCluster(seed, { ...options, pace: 'moderate', narrow: true }),
    load: () => runLoad(seed, trace),
    order: () => runOrder(seed, trace),
  };
  const { simulated_ms, steps, counts, faults, failure } = await runs[level]();
  return { seed, simulated_ms, steps, counts, faults, failure: failure === null ? null : failure.message };
}

if (process.send !== undefined) {
  // Ctrl-C goes to all processes of a terminal; the one that hands out the seeds ends the others.
  process.on('SIGINT', () => undefined);
  process.on('disconnect', () => process.exit());
  process.on('message', (job) => void runJob(job as Job).then((result) => process.send?.(result)));
}
