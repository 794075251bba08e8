/** What the headline run measures. */
import { pause } from '../../../server/system/clock.js';
import type { Measured } from '../cases.js';
import { median } from '../measure.js';
import { processor_ms } from '../processor-time.js';
import { type Cluster, perform, type System } from '../system.js';
import type { OneCallerTask } from '../tasks.js';
import type { RowName } from './ratios.js';
import type { Values } from './rounds.js';

export interface Contender {
  /** Starts its clusters, and loads them with etcd's Go client. */
  readonly system: System;
  /** Loads them with the store's own client. */
  readonly own: System;
}

export interface HeadlineCase {
  /** For `--rows`. */
  readonly name: string;
  /** One for each value that `measure` returns. */
  readonly rows: readonly RowName[];
  /** The floor can run it too. */
  readonly isOnlyPuts?: boolean;
  /** It causes no load, so all systems run it at the same time. */
  readonly isSimultaneous?: boolean;
  /** It starts a cluster for each round, and leaves the warm one alone. */
  readonly isCold?: boolean;
  measure(contender: Contender, warm: Cluster): Promise<Values>;
}

const DATA = { keys: 10_000, value_bytes: 256 };
const LIST_KEYS = 2_000;
const IDLE_SECONDS = 3;
/** What a burst leaves to flush and to collect must not count against the next system. */
const SETTLE_MS = 300;
const FIRST_SECONDS = 3;

export const byEtcds = (work: string) => ({ work, client: "etcd's" });
const byOwn = (work: string) => ({ work, client: "each store's own" });

const atOwnApi = (cluster: Cluster): Cluster => ({ ...cluster, target: cluster.natsTarget ?? cluster.target });

function checked(measured: Measured): Measured {
  const { count, errors } = measured;
  if (errors > 0 || count === 0) throw new Error(`${errors} requests failed, and ${count} succeeded`);
  return measured;
}

/** `cpu_ms` is the cluster's CPU time for a put. */
export async function steadyPuts(system: System, cluster: Cluster, rate: number, seconds: number, value_bytes = 256) {
  const before_ms = processor_ms(cluster.pids);
  const task = { mode: 'steady', ...DATA, rate, seconds, value_bytes } as const;
  const { p50_us, p99_us, count } = checked(await perform(system, cluster, task));
  const cpu_ms = (processor_ms(cluster.pids) - before_ms) / count;
  return { p50_ms: p50_us / 1_000, p99_ms: p99_us / 1_000, cpu_ms, count };
}

const putsAt = (rate: number, seconds: number): HeadlineCase => ({
  name: `put-${rate}`,
  rows: [byEtcds(`${rate} puts a second: latency, ms`), byEtcds(`${rate} puts a second: CPU time a put, ms`)],
  isOnlyPuts: true,
  measure: async ({ system }, cluster) => {
    const { p50_ms, cpu_ms } = await steadyPuts(system, cluster, rate, seconds);
    return [p50_ms, cpu_ms];
  },
});

/** Requests a second. */
async function saturate(system: System, cluster: Cluster, operation: 'put' | 'get'): Promise<Values> {
  // Our client is a new process each time, and compiles its code first.
  const warm_seconds = system.name === 'Quorate' ? 1 : 0.2;
  const task = { mode: 'load', ...DATA, operation, callers: 100, connections: 1, warm_seconds, seconds: 1 } as const;
  const { count, seconds } = checked(await perform(system, cluster, task));
  await pause(SETTLE_MS);
  return [count / seconds];
}

type Operation = OneCallerTask['operation'];

export async function medianCall_ms(system: System, cluster: Cluster, operation: Operation, seconds: number) {
  const { taken_ms } = await perform(system, cluster, { mode: 'oneCaller', operation, seconds });
  return median(taken_ms);
}

const oneCaller = (operation: Operation, seconds: number, row: RowName): HeadlineCase => ({
  name: operation,
  rows: [row],
  measure: async ({ system }, cluster) => [await medianCall_ms(system, cluster, operation, seconds)],
});

async function list({ system, own }: Contender, cluster: Cluster): Promise<Values> {
  // Another case has put larger values.
  await perform(system, cluster, { mode: 'fill', ...DATA, keys: LIST_KEYS });
  await pause(SETTLE_MS);
  const { taken_ms } = await perform(own, atOwnApi(cluster), { mode: 'list', keys: LIST_KEYS, seconds: 0.7 });
  return [median(taken_ms)];
}

/** The median of single seconds leaves out a garbage collection that earlier load has made due. */
async function idle(cluster: Cluster): Promise<Values> {
  const used_ms: number[] = [];
  while (used_ms.length < IDLE_SECONDS) {
    const before_ms = processor_ms(cluster.pids);
    await pause(1_000);
    used_ms.push(processor_ms(cluster.pids) - before_ms);
  }
  return [median(used_ms)];
}

async function firstSeconds({ system }: Contender): Promise<Values> {
  const cluster = await system.start();
  try {
    await cluster.caughtUp();
    return [(await steadyPuts(system, cluster, 200, FIRST_SECONDS)).cpu_ms];
  } finally {
    // An etcd leader that is asked to stop waits for seconds to hand over.
    await Promise.all(cluster.members.map((member) => cluster.kill(member, 'SIGKILL')));
    await cluster.stop();
  }
}

/** In this order, the light cases are far from the heavy ones. */
export const headlineCases: readonly HeadlineCase[] = [
  putsAt(50, 1.5),
  putsAt(200, 1.5),
  oneCaller('get', 0.5, byEtcds('a linearizable get, ms')),
  oneCaller('renewal', 0.5, byEtcds('a lease renewal, ms')),
  {
    name: 'idle',
    rows: [{ work: 'an idle cluster: CPU time a second, ms', client: 'none' }],
    isSimultaneous: true,
    measure: (_, cluster) => idle(cluster),
  },
  oneCaller('lock', 0.7, byEtcds('a lock and its unlock, ms')),
  oneCaller('rivals', 1, byEtcds('four rivals at one lock: a turn, ms')),
  {
    name: 'json-list',
    rows: [{ work: `a list of ${LIST_KEYS.toLocaleString('en')} keys, ms`, client: "JSON over NATS, and etcd's" }],
    measure: list,
  },
  putsAt(500, 2.5),
  {
    name: 'put-10kb',
    rows: [byEtcds('300 puts a second of 10 kB: latency, ms')],
    isOnlyPuts: true,
    measure: async ({ system }, cluster) => [(await steadyPuts(system, cluster, 300, 1.5, 10_000)).p50_ms],
  },
  {
    name: 'puts',
    rows: [byEtcds('100 callers: puts a second')],
    isOnlyPuts: true,
    measure: ({ system }, cluster) => saturate(system, cluster, 'put'),
  },
  {
    name: 'own-puts',
    rows: [byOwn('100 callers: puts a second')],
    measure: ({ own }, cluster) => saturate(own, atOwnApi(cluster), 'put'),
  },
  {
    name: 'own-gets',
    rows: [byOwn('100 callers: linearizable gets a second')],
    measure: ({ own }, cluster) => saturate(own, atOwnApi(cluster), 'get'),
  },
  {
    name: 'new-cluster',
    rows: [byEtcds(`200 puts a second, in the first ${FIRST_SECONDS} s after a start: CPU time a put, ms`)],
    isCold: true,
    measure: firstSeconds,
  },
];

export const headlineCase = (name: string) => headlineCases.find((each) => each.name === name) as HeadlineCase;

/** A round must be long enough to meet garbage collections and flushes. */
const TAIL_SECONDS = 20;

/** The only case of the part `tail`. */
export const tailCase: HeadlineCase = {
  name: 'tail',
  rows: [{ ...byEtcds(`500 puts a second for ${TAIL_SECONDS} s: p99, ms`), isErratic: true }],
  isOnlyPuts: true,
  measure: async ({ system }, cluster) => [(await steadyPuts(system, cluster, 500, TAIL_SECONDS)).p99_ms],
};

/** Node.js compiles the code that runs often, and a cluster that runs for months has done so. */
export async function warmUp({ system }: Contender, cluster: Cluster): Promise<void> {
  await perform(system, cluster, { mode: 'fill', ...DATA });
  const mixed = { operation: 'mixed', callers: 10, connections: 1, warm_seconds: 0, seconds: 8 } as const;
  await perform(system, cluster, { mode: 'load', ...DATA, ...mixed });
  await perform(system, cluster, { mode: 'steady', ...DATA, rate: 500, seconds: 10 });
}
