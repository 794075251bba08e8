/** A chaos run: a real cluster, clients that write down what they see, trouble drawn from a seed, and a judgement. */
import { readFileSync } from 'node:fs';
import { connect } from '../../../client/index.js';
import type { Client } from '../../../client/index.js';
import { within } from '../../../server/process/clock.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import type { Recorded } from '../../simulation/checks/checker.js';
import { startChaosClients } from './chaos-clients.js';
import type { ChaosClients } from './chaos-clients.js';
import { judge } from './chaos-judge.js';
import { trouble, troubles } from './chaos-nemesis.js';
import type { Nemesis, Trouble } from './chaos-nemesis.js';
import { leaderOf, startTestCluster } from './cluster.js';
import type { TestCluster } from './cluster.js';

export interface ChaosPlan {
  readonly seed: number;
  readonly seconds: number;
  /** Default: all that there are. */
  readonly kinds?: readonly Trouble[];
  /** Further troubles, by name, which change the members. */
  readonly changes?: (client: Client) => Readonly<Record<string, (nemesis: Nemesis) => Promise<void>>>;
  readonly flags?: Readonly<Record<string, string>>;
  readonly log?: (line: string) => void;
}

export interface ChaosReport {
  /** Empty when all is well. */
  readonly wrong: readonly string[];
  readonly calls: number;
  readonly unanswered: number;
  /** How often calls failed with which words. */
  readonly errors: ReadonlyMap<string, number>;
  /** What the clients saw, and at the end what the judge read. */
  readonly history: readonly Recorded[];
  /** The logs of the nodes. */
  readonly output: ReadonlyMap<string, string>;
}

const last_write_max_ms = 30_000;

export async function runChaos(plan: ChaosPlan): Promise<ChaosReport> {
  const log = plan.log ?? (() => undefined);
  const chance = createChance(plan.seed);
  const wrong: string[] = [];
  const flags = { 'snapshot-count': '500', ...(plan.changes && { join: 'true' }), ...plan.flags };
  const cluster = await startTestCluster({ flags });
  const members = [...cluster.names];
  const { servers, clusterName } = cluster;
  try {
    const judgeClient = await connect({ servers, clusterName });
    const clients = await startChaosClients(
      { servers, clusterName, connections: 3, callers: 3, pause_ms: 8 },
      chance.fork(),
    );
    const nemesis: Nemesis = {
      cluster,
      members,
      clients,
      chance,
      leader: () => leaderOf(judgeClient, members),
      log: (line) => log(`${line} [memory ${members.map((name) => memoryOf(cluster.pid(name))).join(' ')} MiB]`),
      accuse: (line) => void wrong.push(line),
    };
    const faults = plan.kinds?.map((kind) => [kind, troubles[kind]] as const) ?? Object.entries(troubles);
    const changes = Object.entries(plan.changes?.(judgeClient) ?? {});
    await trouble(nemesis, [...faults, ...changes], performance.now() + plan.seconds * 1_000);
    const lively =
      (await within(
        last_write_max_ms,
        clients.allWrite().then(() => true),
      )) === true;
    if (!lively) wrong.push(`all is up, and not every client had a write acknowledged for ${last_write_max_ms} ms`);
    await clients.stop();
    const unjudged = (error: unknown) => [`the judge could not read the cluster: ${String(error)}`];
    if (lively) wrong.push(...(await judge(judgeClient, clients, members).catch(unjudged)));
    await judgeClient.close();
    return { wrong, ...countsOf(clients), history: clients.history, output: outputsOf(cluster) };
  } finally {
    await cluster.stop();
  }
}

function countsOf({ history, failures }: ChaosClients): Pick<ChaosReport, 'calls' | 'unanswered' | 'errors'> {
  const errors = new Map<string, number>();
  for (const { error } of failures) errors.set(String(error), (errors.get(String(error)) ?? 0) + 1);
  return { calls: history.length, unanswered: failures.length, errors };
}

const outputsOf = (cluster: TestCluster): ChaosReport['output'] =>
  new Map(cluster.launched().map((name) => [name, cluster.output(name)]));

/** In MiB; 0 where the system does not show it. */
function memoryOf(pid: number): number {
  try {
    const found = /^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
    return Math.round(Number(found?.[1] ?? 0) / 1024);
  } catch {
    return 0;
  }
}
