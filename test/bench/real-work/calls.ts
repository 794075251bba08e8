/** The part `real`: calls at a fixed rate, as programs send them. */
import { log } from '../attempts.js';
import type { Plan } from '../cases.js';
import { processor_ms, thread_ms } from '../idle.js';
import { median } from '../measure.js';
import type { BenchOptions } from '../options.js';
import { type Cluster, perform, type System } from '../system.js';
import type { SteadyTask } from '../tasks.js';
import { type Column, type Contender, onFreshClusters, type Round, type Sample } from './rounds.js';

interface SteadyCase {
  readonly work: string;
  readonly task: Pick<SteadyTask, 'rate'> & Partial<SteadyTask>;
}

const FIRST_SECONDS = 6;
const AGING = { operation: 'mixed', rate: 500 } as const;

/** At this rate, most puts are answered before the next one arrives. */
const lonePuts: SteadyCase = { work: '200 puts a second', task: { rate: 200 } };

const steadyCases: readonly SteadyCase[] = [
  { work: '2,000 mixed requests a second', task: { operation: 'mixed', rate: 2_000, seconds: FIRST_SECONDS } },
  { work: '50 puts a second', task: { rate: 50 } },
  { work: '500 puts a second', task: { rate: 500 } },
  { work: '300 puts a second of 10 kB', task: { rate: 300, value_bytes: 10_000 } },
  { work: '500 puts a second, watched with `prev_kv`', task: { rate: 500, watched: true } },
];

const oneCallerCases = { list: 'a list of 20 keys after a put', lock: 'a lock and its unlock' } as const;

export const benchCalls = (systems: readonly System[], options: BenchOptions): Promise<readonly Column[]> =>
  onFreshClusters('real', systems, options, (contender, cluster) => oneRound(contender, cluster, options));

export const callsMethod = ({ plan, age_seconds }: BenchOptions): string =>
  `${plan.seconds} s a case` +
  (age_seconds > 0 ? `, after ${age_seconds} s of ${AGING.rate} mixed calls a second` : '');

const steadyTask = ({ keys, value_bytes, seconds }: Plan, own: SteadyCase['task']): SteadyTask => ({
  ...{ mode: 'steady', operation: 'put', watched: false, keys, value_bytes, seconds },
  ...own,
});

async function oneRound({ label, system }: Contender, cluster: Cluster, options: BenchOptions): Promise<Round> {
  const { plan, age_seconds } = options;
  let failedCalls = 0;
  const run = async (work: string, task: SteadyTask) => {
    const before_ms = processor_ms(cluster.pids);
    const { count, errors, p50_us, p99_us } = await perform(system, cluster, task);
    if (count === 0) throw new Error(`${work}: no call was answered in time, and ${errors} failed`);
    const processor = (processor_ms(cluster.pids) - before_ms) / count;
    const [median, p99] = [p50_us / 1_000, p99_us / 1_000];
    failedCalls += errors;
    log(`${label}: ${work}: median ${median}, p99 ${p99}, processor ${processor.toFixed(2)} ms; ${errors} failed`);
    return { count, median, p99, processor, hasFailures: errors > 0 };
  };

  if (age_seconds > 0) await run('aging', steadyTask(plan, { ...AGING, seconds: age_seconds }));
  const samples: Sample[] = [];
  const isFloor = system.name === 'floor';
  for (const { work, task } of steadyCases) {
    if (isFloor && task.watched) continue;
    const { median, p99, processor, hasFailures } = await run(work, steadyTask(plan, task));
    // The floor has no gets, so the mixed case only warms it up like the others.
    if (isFloor && task.operation === 'mixed') continue;
    samples.push(
      { work, figure: 'median, ms', value: median, hasFailures },
      { work, figure: 'p99, ms', value: p99, hasFailures },
      { work, figure: 'CPU time a request, ms', value: processor, hasFailures },
    );
  }
  for (const operation of isFloor ? [] : (['list', 'lock'] as const)) {
    const { seconds, value_bytes } = plan;
    const { taken_ms } = await perform(system, cluster, { mode: 'oneCaller', operation, seconds, value_bytes });
    samples.push({ work: oneCallerCases[operation], figure: 'median, ms', value: median(taken_ms) });
  }
  if (system.name !== 'etcd')
    samples.push(...(await mainThreads(cluster, () => run(lonePuts.work, steadyTask(plan, lonePuts.task)))));
  return { samples, failedCalls };
}

async function mainThreads(cluster: Cluster, put: () => Promise<{ count: number }>): Promise<Sample[]> {
  const leader = await cluster.leader();
  const followers = cluster.members.filter((member) => member !== leader);
  const mean_us = (members: readonly string[]): number =>
    members.reduce((sum, member) => sum + 1_000 * thread_ms(cluster.pid(member)), 0) / members.length;
  const roles = [
    { role: 'the leader', members: [leader], before_us: mean_us([leader]) },
    { role: 'a follower', members: followers, before_us: mean_us(followers) },
  ];
  const { count } = await put();
  return roles.map(({ role, members, before_us }) => ({
    work: lonePuts.work,
    figure: `main thread of ${role}, µs a put`,
    value: (mean_us(members) - before_us) / count,
  }));
}
