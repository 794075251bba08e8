/** `--only replica`: reads and events behind a slow link, what replicas cost the members, and a restart offline. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { program } from '../../../cli/up/node-process.js';
import type { Client } from '../../../client/index.js';
import { pause } from '../../../server/system/clock.js';
import { fill, type HubAndLeaf, startHubAndLeaf } from '../../process/edge/hub-and-leaf.js';
import { writeSeedFile } from '../backup/seed-file.js';
import type { Measured, Plan } from '../cases.js';
import { measure, percentiles } from '../measure.js';
import type { BenchOptions } from '../options.js';
import { processorSeconds } from '../quorate-load/watching.js';
import { table } from '../markdown.js';
import { keyAt } from '../tasks.js';

const ROUND_TRIP_MS = 100;
const REPLICAS = 20;
const WATCHERS = 500;
const PUTS_PER_SECOND = 50;

/** Returns the figures as Markdown. */
export async function benchReplica({ plan, replica_keys }: BenchOptions): Promise<string> {
  const small = await atSites(3, async (sites) => [await slowLink(sites, plan), await costs(sites, plan)]);
  const large = await atSites(0, (sites) => offline(sites, replica_keys, plan));
  return `\n${[...small.flat(), ...large].join('\n\n')}\n`;
}

async function atSites<T>(nodes: number, work: (sites: HubAndLeaf) => Promise<T>): Promise<T> {
  const flags = nodes === 0 ? { 'initial-members': 'n1' } : {};
  const sites = await startHubAndLeaf({ nodes, flags, runtimeFlags: [], steadyLeader: true });
  return work(sites).finally(sites.stop);
}

/** Each value is the time at which it was sent. */
async function putSteadily({ kv }: Client, seconds: number): Promise<number> {
  const puts = Array.from({ length: seconds * PUTS_PER_SECOND }, async (_, at) => {
    await pause((1_000 * at) / PUTS_PER_SECOND);
    await kv.put(`shop/${at % WATCHERS}`, String(performance.now()));
  });
  return (await Promise.all(puts)).length;
}

async function slowLink(sites: HubAndLeaf, plan: Plan): Promise<string[]> {
  const replica = await sites.replica('far', '--prefix=shop/');
  await replica.start();
  const center = await sites.connect();
  const [edge, direct] = [await sites.connect({ replica: 'far' }), await sites.connect({ servers: [sites.leaf.url] })];
  sites.link.delay_ms = ROUND_TRIP_MS / 2;
  const row = (name: string, { p50_us, p99_us }: Pick<Measured, 'p50_us' | 'p99_us'>, goal = '') => [
    name,
    ...[p50_us, p99_us].map((us) => `${(us / 1_000).toFixed(1)} ms`),
    goal,
  ];
  const delays_ms: number[] = [];
  const watcher = edge.watch('shop/', { prefix: true });
  await watcher.on('put', ({ kv }) => delays_ms.push(performance.now() - Number(Buffer.from(kv.value)))).created;
  const puts = await putSteadily(center, plan.seconds);
  await replica.until('all events have arrived', () => delays_ms.length === puts);
  await watcher.cancel();
  const rows = [row('from a put at the cluster to its event', percentiles(delays_ms), `≤ ${100 + ROUND_TRIP_MS} ms`)];
  for (const [name, { kv }, serializable] of [
    ['serializable get at the replica', edge, true],
    ['linearizable get at the replica', edge, false],
    ['linearizable get at the cluster', direct, false],
  ] as const) {
    const short = { ...plan, warm_seconds: 0.3, seconds: plan.seconds / 2 };
    const measured = await measure(short, 1, () => kv.get('shop/0', { serializable }));
    if (measured.errors > 0) throw new Error(`${name}: ${measured.errors} calls failed`);
    rows.push(row(name, measured));
  }
  sites.link.delay_ms = 0;
  await replica.kill('SIGTERM');
  return [
    `One client is at a leaf node. The link to the cluster has a round trip of ${ROUND_TRIP_MS} ms.`,
    table(['work', 'median', 'p99', 'goal'], 1, rows),
  ];
}

async function costs(sites: HubAndLeaf, { seconds }: Plan): Promise<string[]> {
  const { cluster, link, leaf } = sites;
  const center = await sites.connect();
  const used = () => cluster.names.reduce((sum, name) => sum + processorSeconds(cluster.pid(name)), 0);
  const row = async (name: string): Promise<string[]> => {
    await putSteadily(center, seconds / 2);
    const [before, bytes] = [used(), link.bytesToEdge];
    const puts = await putSteadily(center, seconds);
    const cpu_ms = (1_000 * (used() - before)) / puts;
    return [name, `${cpu_ms.toFixed(1)} ms`, ((link.bytesToEdge - bytes) / puts).toFixed(0)];
  };
  const watch = (client: Client, key: string, prefix = false) =>
    client.watch(key, { prefix }).on('put', () => undefined).created;
  const names = Array.from({ length: REPLICAS }, (_, at) => `shop-${at}`);
  const plain = await Promise.all(names.map(() => sites.connect({ servers: [leaf.url] })));
  await Promise.all(plain.map((client) => watch(client, 'shop/', true)));
  const rows = [await row(`${REPLICAS} watchers of the prefix`)];
  await Promise.all(plain.map((client) => client.close()));
  await Promise.all(names.map(async (name) => (await sites.replica(name, '--prefix=shop/')).start()));
  for (const replica of names) {
    const client = await sites.connect({ replica });
    await Promise.all(Array.from({ length: WATCHERS }, (_, key) => watch(client, `shop/${key}`)));
  }
  rows.push(await row(`${REPLICAS} replicas, each with ${WATCHERS} watchers of one key`));
  return [
    `A prefix gets ${PUTS_PER_SECOND} puts a second.`,
    table(['at the leaf node', "the members' CPU time for each put", 'bytes on the link for each put'], 1, rows),
  ];
}

async function offline(sites: HubAndLeaf, keys: number, { value_bytes }: Plan): Promise<string[]> {
  const { cluster, link } = sites;
  const file = join(cluster.directory, 'seed.db');
  await writeSeedFile(file, keys, value_bytes);
  const target = ['--name=n1', `--cluster-name=${cluster.clusterName}`, `--data-dir=${cluster.dataDirectory('n1')}`];
  execFileSync(process.execPath, [program, 'restore', file, ...target]);
  await cluster.start('n1');
  const center = await sites.connect();
  const replica = await sites.replica('large');
  const row = async (name: string, work: () => Promise<unknown>, goal = ''): Promise<string[]> => {
    const [began_ms, bytes] = [performance.now(), link.bytesToEdge];
    await work();
    const seconds = (performance.now() - began_ms) / 1_000;
    return [name, `${seconds.toFixed(1)} s`, `${((link.bytesToEdge - bytes) / 2 ** 20).toFixed(1)} MiB`, goal];
  };
  const startAndRead = () => replica.start().then(() => replica.get(keyAt(keys - 1), { serializable: true }));
  const rows = [await row('first start and copy', startAndRead)];
  link.cut();
  await replica.kill();
  rows.push(await row('offline restart after a kill, to the first read', startAndRead, '≤ 3 s'));
  await fill(center, 'changed', 1_000, value_bytes);
  link.mend();
  const catchUp = () => replica.until('it has caught up', async () => (await replica.count('changed')) === 1_000);
  rows.push(await row('the link returns after 1,000 changes', catchUp, 'only the changes'));
  return [
    `A replica copies ${keys.toLocaleString('en')} keys with values of ${value_bytes} B from one nearby member.`,
    table(['work', 'time', 'on the link', 'goal'], 1, rows),
  ];
}
