/** Operations at each number of callers: the systems one after the other in each case, round after round. */
import { log } from './attempts.js';
import type { Case, Measured, Plan } from './cases.js';
import { median } from './measure.js';
import type { BenchOptions } from './options.js';
import { perform } from './system.js';
import type { Cluster, System, SystemName } from './system.js';
import { inTurns, type Running } from './turns.js';

export interface Row extends Case, Measured {
  readonly system: SystemName;
  readonly connections: number;
}

const TRIAL = { warm_seconds: 1, seconds: 1 };
/**
 * Servers that run for months are not measured in their first seconds: each serves gets, then puts, so long, in two
 * turns. The pause between them brings the first reconnect and election, after which a node compiles much code anew.
 */
export const warmUp = ({ seconds }: Plan) => ({ callers: 100, connections: 1, warm_seconds: 0, seconds: 2 * seconds });

/** The medians of all rounds. The clusters take turns in each case, so that a noisy minute falls on all of them. */
export async function benchThroughput(
  running: Running,
  { cases, plan, rounds, connections }: BenchOptions,
): Promise<readonly Row[]> {
  const fastest = new Map<string, number>();
  const warm = async (system: System, cluster: Cluster): Promise<void> => {
    await perform(system, cluster, { mode: 'fill', keys: plan.keys, value_bytes: plan.value_bytes });
    for (const operation of ['get', 'put'] as const) {
      await perform(system, cluster, { mode: 'load', ...plan, ...warmUp(plan), operation });
    }
  };
  const prepare = async (system: System, cluster: Cluster): Promise<System> => {
    await warm(system, cluster);
    if (connections === undefined) await findFastest(system, cluster, cases, plan, fastest);
    return system;
  };
  await inTurns('first warm-up', running, () => true, warm);
  const prepared = await inTurns('warm-up', running, () => true, prepare);
  const taken = new Map<string, Row[]>();
  for (let round = 0; round < rounds; round++) {
    // The system that goes first in one round goes last in the next.
    const order = round % 2 === 0 ? running : new Map([...running].reverse());
    for (const each of cases) {
      const takesPart = (system: System): boolean =>
        prepared.includes(system) && system.operations.includes(each.operation);
      await inTurns(`${each.operation} by ${each.callers}`, order, takesPart, async (system, cluster) => {
        const used = connections ?? fastest.get(trialName(system, each)) ?? 1;
        const measured = await perform(system, cluster, { mode: 'load', ...each, ...plan, connections: used });
        if (measured.count === 0) throw new Error(`no call was answered in time, and ${measured.errors} failed`);
        const name = `${system.name} ${each.operation} ${each.callers}`;
        taken.set(name, [...(taken.get(name) ?? []), { system: system.name, connections: used, ...each, ...measured }]);
        log(`${name} callers: ${Math.round(measured.count / measured.seconds)}/s, p50 ${measured.p50_us / 1_000} ms`);
      });
    }
  }
  return [...taken.values()].map(medianRow);
}

/** Reads go by the trial of gets, all else by that of puts. */
const trialOf = ({ operation, callers }: Case): Case => ({
  operation: operation.startsWith('get') || operation === 'range' ? 'get' : 'put',
  callers,
});

function trialName(system: System, each: Case): string {
  const { operation, callers } = trialOf(each);
  return `${system.name} ${operation} ${callers}`;
}

/** The number of connections at which a system's client is fastest, so that the comparison is fair. */
async function findFastest(
  system: System,
  cluster: Cluster,
  cases: readonly Case[],
  plan: Plan,
  fastest: Map<string, number>,
): Promise<void> {
  for (const each of cases) {
    const name = trialName(system, each);
    const counts = system.connections(each.callers);
    if (fastest.has(name) || counts.length < 2) continue;
    let most = -1;
    for (const connections of counts) {
      const task = { mode: 'load', ...plan, ...TRIAL, ...trialOf(each), connections } as const;
      const { count } = await perform(system, cluster, task);
      if (count > most) fastest.set(name, connections);
      most = Math.max(most, count);
    }
  }
}

function medianRow(rows: readonly Row[]): Row {
  const [first] = rows as readonly [Row];
  const of = (figure: (row: Row) => number) => median(rows.map(figure));
  return {
    ...first,
    count: of((row) => row.count),
    errors: rows.reduce((sum, row) => sum + row.errors, 0),
    p50_us: of((row) => row.p50_us),
    p90_us: of((row) => row.p90_us),
    p99_us: of((row) => row.p99_us),
    max_us: of((row) => row.max_us),
    load_cores: of((row) => row.load_cores),
  };
}
