/** `--only limits`: what counting and rules cost, and what one tenant's flood costs another tenant. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../../client/index.js';
import { freeUrls } from '../../process/support/ports.js';
import type { Measured } from '../cases.js';
import { findEtcdApi } from '../etcd-api.js';
import { median } from '../measure.js';
import type { BenchOptions } from '../options.js';
import { processorSeconds } from '../quorate-load/watching.js';
import { findQuorate, startQuorate } from '../quorate.js';
import { type Cluster, perform, type System } from '../system.js';
import type { Target } from '../tasks.js';
import { removeDirectory, temporaryDirectory } from '../../support/directories.js';
import { countingCost } from './counting-cost.js';
import { rulesCost } from './rules-cost.js';

const RATE = 200;
const LIMITS = `users:\n  noisy: { writes-per-second: ${RATE}, read-bytes-per-second: 1MiB }\n`;
const TURNS_MIN = 3;
const START_SECONDS = 2;
/** The noisy user goes on for this long, because the quiet user needs time to connect. */
const SPARE_SECONDS = 1;

/** Returns the figures as Markdown. */
export async function benchLimits(options: BenchOptions): Promise<string> {
  const etcdApi = await findEtcdApi();
  if (etcdApi === undefined) throw new Error("etcd's Go client cannot be built");
  const directory = temporaryDirectory();
  const file = join(directory, 'limits.yaml');
  writeFileSync(file, LIMITS);
  const urls = await freeUrls(3);
  const urlOf = (name: string): string => urls[Number(name.slice(1)) - 1] ?? '';
  const flags = (name: string) => ({ 'listen-client-urls': urlOf(name), 'limits-file': file });
  const cluster = await startQuorate({ nodes: 3, clusterName: 'bench', flags });
  try {
    const follower = { servers: [urlOf((await cluster.leader()) === 'n1' ? 'n2' : 'n1')], cluster_name: '' };
    const quorate = await findQuorate();
    await perform(quorate, cluster, { mode: 'fill', ...options.plan });
    const costs = [
      ...(await costRows(quorate, cluster, options)),
      ...(await costRows(etcdApi, { ...cluster, target: follower }, options)),
    ];
    await addUsers(cluster.target);
    return [
      '\nCPU time for each call, with 100 callers. Counting and rules are timed alone, in one process.\n',
      '| call | whole cluster | counting | 1,000 rules |\n|---|--:|--:|--:|',
      ...costs,
      `\nBoth users have etcd's client at one follower. The quiet user puts ${RATE} keys a second.`,
      `The first ${START_SECONDS} seconds, with the noisy user's login and burst, have their own column.\n`,
      '| the noisy user | its calls served | quiet user: p99 | × the first row | failed puts | p99 at the start |',
      '|---|--:|--:|--:|--:|--:|',
      ...(await floodRows(etcdApi, follower, options)),
      '',
    ].join('\n');
  } finally {
    await cluster.stop();
    removeDirectory(directory);
  }
}

async function costRows(system: System, cluster: Cluster, { plan }: BenchOptions): Promise<string[]> {
  const used_us = (): number => cluster.pids.reduce((sum, pid) => sum + 1e6 * processorSeconds(pid), 0);
  const rows: string[] = [];
  for (const operation of ['put', 'get'] as const) {
    const task = { mode: 'load', ...plan, operation, callers: 100, connections: 1, warm_seconds: 0 } as const;
    await perform(system, cluster, { ...task, seconds: plan.seconds / 2 });
    const before_us = used_us();
    const { count } = await perform(system, cluster, task);
    const call_us = (used_us() - before_us) / count;
    const shares = [countingCost(count / plan.seconds), await rulesCost(operation, plan)].map(
      (us) => `${us.toFixed(2)} µs, ${((100 * us) / call_us).toFixed(1)} %`,
    );
    rows.push(`| ${system.name}: ${operation} | ${call_us.toFixed(0)} µs | ${shares.join(' | ')} |`);
  }
  return rows;
}

async function addUsers({ servers, cluster_name }: Target): Promise<void> {
  const client = await connect({ servers, clusterName: cluster_name });
  const { auth } = client;
  try {
    await auth.roleAdd('bench');
    await auth.roleGrantPermission('bench', 'bench/', 'readwrite', { prefix: true });
    for (const name of ['root', 'quiet', 'noisy']) {
      await auth.userAdd(name, name);
      await auth.userGrantRole(name, name === 'root' ? 'root' : 'bench');
    }
    await auth.enable();
  } finally {
    await client.close();
  }
}

async function floodRows(system: System, target: Target, { plan, rounds }: BenchOptions): Promise<string[]> {
  const as = (name: string) => ({ target: { ...target, user: { username: name, userPassword: name } } });
  const puts = (rate: number) => ({ mode: 'steady', ...plan, operation: 'put', rate, watched: false }) as const;
  const reads = { mode: 'load', ...plan, operation: 'range', callers: 100, connections: 1, warm_seconds: 0 } as const;
  const sides = [
    { name: `puts at its rate of ${RATE} a second`, task: puts(RATE) },
    { name: 'puts at ten times its rate', task: puts(10 * RATE) },
    { name: 'reads ranges with 100 callers, limited to 1 MiB a second', task: reads },
  ].map((side) => ({ ...side, turns: [] as { start: Measured; quiet: Measured; noisy: Measured }[] }));
  const measureQuiet = async () => ({
    start: await perform(system, as('quiet'), { ...puts(RATE), seconds: START_SECONDS }),
    quiet: await perform(system, as('quiet'), puts(RATE)),
  });
  const seconds = START_SECONDS + plan.seconds + SPARE_SECONDS;
  for (let turn = 0; turn < Math.max(TURNS_MIN, rounds); turn++) {
    for (const { task, turns } of sides) {
      const [measured, noisy] = await Promise.all([measureQuiet(), perform(system, as('noisy'), { ...task, seconds })]);
      turns.push({ ...measured, noisy });
    }
  }
  let calm_ms = 0;
  return sides.map(({ name, turns }) => {
    const p99_ms = median(turns.map(({ quiet }) => quiet.p99_us)) / 1_000;
    const start_ms = median(turns.map(({ start }) => start.p99_us)) / 1_000;
    calm_ms ||= p99_ms;
    const served = median(turns.map(({ noisy: { count, errors } }) => (100 * count) / (count + errors)));
    const failed = turns.reduce((sum, { start, quiet }) => sum + start.errors + quiet.errors, 0);
    const ratio = (p99_ms / calm_ms).toFixed(2);
    const [p99, atStart] = [p99_ms, start_ms].map((ms) => `${ms.toFixed(1)} ms`);
    return `| ${name} | ${served.toFixed(0)} % | ${p99} | ${ratio} | ${failed} | ${atStart} |`;
  });
}
