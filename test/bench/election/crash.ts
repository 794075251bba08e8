/** `--only crash`: all members are killed and started again. How long until a write succeeds? */
import { log } from '../attempts.js';
import { startWithEtcdApi } from '../etcd-api.js';
import { median } from '../measure.js';
import type { BenchOptions } from '../options.js';
import { inShort, table } from '../markdown.js';
import { type Cluster, perform, type System } from '../system.js';
import { until } from '../../support/until.js';

type Members = Pick<Cluster, 'target' | 'members' | 'kill' | 'start' | 'stop'>;

const POLL_MS = 10;
/** A put that was sent before there was a leader may be lost, so it is not awaited for long. */
const PUT_MAX_MS = 200;
const START_MAX_MS = 60_000;
const VALUE_BYTES = 1_000;
const GOAL_MS = 2_000;

/** Returns the figures as Markdown. */
export async function benchCrash(systems: readonly System[], options: BenchOptions): Promise<string> {
  const etcd = systems.find(({ name }) => name === 'etcd');
  if (etcd === undefined) throw new Error('it needs etcd, whose client also fills both stores');
  const own = await timeCrashes(etcd, await startWithOwnServers(), options);
  const beside = await timeCrashes(etcd, await etcd.start(), options);
  const works = [
    'an empty store',
    `${inShort(options.crash_keys)} keys of ${inShort(VALUE_BYTES)} B, written before each kill`,
  ];
  const rows = works.map((work, at) => {
    const own_ms = own[at] ?? NaN;
    return [
      work,
      inShort(own_ms),
      inShort(beside[at] ?? NaN),
      `≤ ${inShort(GOAL_MS)}`,
      own_ms <= GOAL_MS ? 'yes' : 'no',
    ];
  });
  return `
All three members get \`kill -9\`, and are started again. Quorate's members run their own NATS servers.

${table(['start to the first write, median ms', 'Quorate', 'etcd', 'goal', 'met'], 1, rows)}
`;
}

async function startWithOwnServers(): Promise<Members> {
  const { cluster, clientUrls } = await startWithEtcdApi(true);
  return { ...cluster, members: cluster.names, target: { servers: clientUrls, cluster_name: '' } };
}

/** The medians for an empty store and for a filled one. It is filled before each crash: a start tidies its files. */
async function timeCrashes(
  client: System,
  cluster: Members,
  { crash_keys, restarts }: BenchOptions,
): Promise<number[]> {
  const medians_ms: number[] = [];
  try {
    for (const keys of [0, crash_keys]) {
      const taken_ms: number[] = [];
      while (taken_ms.length < restarts) {
        if (keys > 0) await perform(client, cluster, { mode: 'fill', keys, value_bytes: VALUE_BYTES });
        taken_ms.push(await timeCrash(cluster));
      }
      log(`crash after ${keys} puts, ms: ${taken_ms.map(Math.round).join(' ')}`);
      medians_ms.push(median(taken_ms));
    }
    return medians_ms;
  } finally {
    await killAll(cluster);
    await cluster.stop();
  }
}

const killAll = (cluster: Members) => Promise.all(cluster.members.map((member) => cluster.kill(member, 'SIGKILL')));

async function timeCrash(cluster: Members): Promise<number> {
  await killAll(cluster);
  const began_ms = performance.now();
  const starts = cluster.members.map((member) => cluster.start(member));
  const [written_ms] = await Promise.all([firstWrite(cluster.target.servers[0] ?? ''), ...starts]);
  return written_ms - began_ms;
}

/** Resolves with the time of the first put that succeeds. */
async function firstWrite(url: string): Promise<number> {
  const body = JSON.stringify({ key: btoa('first'), value: btoa('write') });
  const put = async () => {
    const signal = AbortSignal.timeout(PUT_MAX_MS);
    const answer = await fetch(`${url}/v3/kv/put`, { method: 'POST', body, signal }).catch(() => undefined);
    return answer?.ok;
  };
  await until(`${url} takes a write`, put, { max_ms: START_MAX_MS, every_ms: POLL_MS });
  return performance.now();
}
