/** Watches and leases: many watchers of one key, one that never reads, and what keeping leases alive costs a node. */
import { log } from './attempts.js';
import type { Plan } from './cases.js';
import { median } from './measure.js';
import type { BenchOptions } from './options.js';
import { perform, type Cluster, type System, type SystemName } from './system.js';
import type { LeasesTask, Results } from './tasks.js';
import { hasMembers, inTurns, type Running } from './turns.js';

export interface Watching {
  readonly system: SystemName;
  readonly watch?: Results['watch'];
  /** Puts a second, without and with a watcher that never reads. */
  readonly stalled?: { readonly without: number; readonly with: number };
  readonly leases?: Results['leases'];
  /** With `--leases`: puts before the leases, and while they are granted and kept alive, the last round of them. */
  readonly besideLeases?: { readonly without: Results['load']; readonly with: Results['load'] };
}

const WATCH = {
  mode: 'watch',
  watchers: 1_000,
  connections: 10,
  puts: 300,
  writers: 10,
  value_bytes: 256,
  rounds: 10,
} as const;
/** The systems take turns, so that a noisy minute falls on all of them. */
const WATCH_TURNS = 3;
const STALLED = { mode: 'stalled', callers: 100, value_bytes: 256 } as const;
const LEASES = { mode: 'leases', leases: 10_000, ttl_seconds: 15 } as const;
/** Puts beside more leases than a table is made of, which take their time to be granted: each lives for a minute. */
const BESIDE = { callers: 100, connections: 1, keys: 10_000, value_bytes: 256, warm_seconds: 1, seconds: 10 } as const;
const MANY_TTL_SECONDS = 60;
/** With and without take turns. */
const STALLED_ROUNDS = 4;

export const watchingMeanings = {
  watch:
    `${WATCH.puts} puts of ${WATCH.value_bytes} B to one key, ${WATCH.writers} at a time, ` +
    `to ${WATCH.watchers} watchers on ${WATCH.connections} connections, ${WATCH.rounds} rounds after ` +
    `a warm-up, the medians of ${WATCH_TURNS} turns`,
  stalled: `${STALLED.callers} callers put one key that one watcher watches and never reads`,
  leases: `${LEASES.leases} leases of ${LEASES.ttl_seconds} s kept alive by one client (etcd's is at the leader)`,
};

export async function benchWatching(running: Running, options: BenchOptions): Promise<readonly Watching[]> {
  const { watching: parts, plan } = options;
  const rows = new Map<System, Watching>();
  const record = (system: System, figures: Omit<Watching, 'system'>): void => {
    rows.set(system, { system: system.name, ...rows.get(system), ...figures });
    log(`${system.name} ${JSON.stringify(figures)}`);
  };
  const turns = new Map<System, Results['watch'][]>();
  for (let turn = 0; parts.includes('watch') && turn < WATCH_TURNS; turn++) {
    await inTurns('watch', running, hasMembers, async (system, cluster) => {
      const result = await perform(system, cluster, { ...WATCH, warm_seconds: 2 * plan.seconds });
      turns.set(system, [...(turns.get(system) ?? []), result]);
    });
  }
  for (const [system, results] of turns) record(system, { watch: middle(results) });
  if (parts.includes('stalled')) {
    await inTurns('stalled', running, hasMembers, async (system, cluster) =>
      record(system, { stalled: await benchStalled(system, cluster, plan) }),
    );
  }
  if (parts.includes('leases')) {
    await inTurns('leases', running, hasMembers, async (system, cluster) =>
      record(system, await benchLeases(system, cluster, options)),
    );
  }
  return [...rows.values()];
}

const DELAY = { mode: 'delay', rounds: 12, puts: 15, interval_ms: 10, value_bytes: 256 } as const;

/** Median milliseconds from a put's answer to its event. */
export const measureDelay = async (system: System, cluster: Cluster): Promise<number> =>
  median((await perform(system, cluster, DELAY)).taken_ms);

/** Each figure's median: the turn that was fast in one need not be so in the other. */
const middle = (turns: readonly Results['watch'][]): Results['watch'] => ({
  events: median(turns.map(({ events }) => events)),
  seconds: median(turns.map(({ seconds }) => seconds)),
  puts: median(turns.map(({ puts }) => puts)),
  put_seconds: median(turns.map(({ put_seconds }) => put_seconds)),
});

async function benchLeases(
  system: System,
  cluster: Cluster,
  { manyLeases: many, plan }: BenchOptions,
): Promise<Pick<Watching, 'leases' | 'besideLeases'>> {
  // Whole rounds of renewals, which come at every third of the TTL.
  const round_seconds = LEASES.ttl_seconds / 3;
  const task = { ...LEASES, seconds: Math.ceil(plan.seconds / 2) * round_seconds };
  if (many === 0) return { leases: await keepAlive(system, cluster, task) };
  const puts = () => perform(system, cluster, { mode: 'load', operation: 'put', ...BESIDE });
  await puts();
  const without = await puts();
  let over = false;
  const keeping = keepAlive(system, cluster, { ...task, leases: many, ttl_seconds: MANY_TTL_SECONDS });
  void keeping.then(
    () => (over = true),
    () => (over = true),
  );
  let rounds: readonly Results['load'][] = [];
  // The last round may have outlasted the leases: the one before did not.
  while (!over) rounds = [...rounds, await puts()];
  return { leases: await keeping, besideLeases: { without, with: rounds.at(-2) as Results['load'] } };
}

/** What is no longer alive costs nothing: with many of them gone the figure means nothing. */
async function keepAlive(system: System, cluster: Cluster, task: Omit<LeasesTask, 'pids'>): Promise<Results['leases']> {
  const { target, members, pids } = cluster;
  const leader = members.indexOf(await cluster.leader());
  // A follower of etcd passes each renewal on alone. That costs far more, and can be too slow to keep the leases.
  const servers = system.name === 'etcd' ? target.servers.slice(leader, leader + 1) : target.servers;
  const found = await perform(system, { target: { ...target, servers } }, { ...task, pids });
  if (found.alive >= task.leases * 0.95) return found;
  throw new Error(`${system.name}: of ${task.leases} leases that were kept alive ${found.alive} are left`);
}

async function benchStalled(
  system: System,
  cluster: Cluster,
  { seconds }: Plan,
): Promise<NonNullable<Watching['stalled']>> {
  const rates = { without: [] as number[], with: [] as number[] };
  await perform(system, cluster, { ...STALLED, seconds, watched: false });
  for (let round = 0; round < STALLED_ROUNDS; round++) {
    for (const how of ['without', 'with'] as const) {
      const { count } = await perform(system, cluster, { ...STALLED, seconds, watched: how === 'with' });
      rates[how].push(count / seconds);
    }
  }
  return { without: median(rates.without), with: median(rates.with) };
}
