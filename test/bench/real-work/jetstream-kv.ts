/**
 * `--only jetstream`: Quorate beside JetStream's key-value store, each on three NATS servers. The callers use all three
 * servers alike, so that no store gains by the place of its leader.
 */
import { connect as connectNats } from 'nats';
import { connect } from '../../../client/index.js';
import { log } from '../attempts.js';
import { readHost } from '../headline/host.js';
import { type HeadlineRow, NO_FIGURE, publishable, QUORATE, rowOf } from '../headline/ratios.js';
import { runRounds } from '../headline/rounds.js';
import { jetStreamWith } from '../jetstream.js';
import { inShort, table } from '../markdown.js';
import { median } from '../measure.js';
import { findQuorate } from '../quorate.js';
import { type SlowDisk, withSlowDisk } from '../slow-disk/disk.js';
import type { Cluster, System } from '../system.js';

export const SYNCED = 'JetStream, synced';
export const UNSYNCED = 'JetStream, default';
const PLAIN = 'Quorate, plain requests';
const OTHERS = [PLAIN, SYNCED, UNSYNCED];

export const ONE_PUT = 'one caller: a put, ms';
export const ONE_GET = 'one caller: a get, ms';
const PUTS = '99 callers: puts a second';

const SYNCS_MS = [2, 8];
const ROUNDS = 7;
const CALLERS = 99;
const CALLS_OF_ONE = 40;
const BURST_MS = 1_000;
const WARM_UPS = 3;
const VALUE = 'x'.repeat(256);

/** A store's client at one of the NATS servers. */
interface Caller {
  put(key: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  close(): Promise<void>;
}

type Open = (server: string, name: string) => Promise<Caller>;

const openOwn: Open = async (server, clusterName) => {
  const client = await connect({ servers: [server], clusterName });
  return { put: (key) => client.text.put(key, VALUE), get: (key) => client.text.get(key), close: () => client.close() };
};

const openPlain: Open = async (servers, name) => {
  const connection = await connectNats({ servers, noAsyncTraces: true });
  const ask = async (operation: string, body: object): Promise<unknown> => {
    const response = await connection.request(`${name}.${operation}`, JSON.stringify(body), { timeout: 30_000 });
    if (response.headers?.has('Nats-Service-Error')) throw new Error(response.string());
    return response.json();
  };
  return {
    put: (key) => ask('kv.put', { key, value: VALUE }),
    get: (key) => ask('kv.range', { key }),
    close: () => connection.close(),
  };
};

const openBucket: Open = async (servers, name) => {
  const connection = await connectNats({ servers, noAsyncTraces: true });
  const options = { bindOnly: true, allow_direct: false };
  const kv = await connection.jetstream({ timeout: 30_000 }).views.kv(name, options);
  return { put: (key) => kv.put(key, VALUE), get: (key) => kv.get(key), close: () => connection.close() };
};

/** The mean of the medians at each server. */
async function latency_ms(callers: readonly Caller[], operation: 'put' | 'get'): Promise<number> {
  let sum_ms = 0;
  for (const caller of callers) {
    const taken_ms: number[] = [];
    while (taken_ms.length < CALLS_OF_ONE) {
      const began_ms = performance.now();
      await caller[operation]('one');
      taken_ms.push(performance.now() - began_ms);
    }
    sum_ms += median(taken_ms);
  }
  return sum_ms / callers.length;
}

async function putsPerSecond(callers: readonly Caller[]): Promise<number> {
  const began_ms = performance.now();
  let done = 0;
  const keepPutting = async (_: unknown, n: number): Promise<void> => {
    for (; performance.now() - began_ms < BURST_MS; done++) await callers[n % callers.length]?.put(`key${n}`);
  };
  await Promise.all(Array.from({ length: CALLERS }, keepPutting));
  return (1_000 * done) / (performance.now() - began_ms);
}

const WORKS = [
  { work: ONE_PUT, measure: (callers: readonly Caller[]) => latency_ms(callers, 'put') },
  { work: ONE_GET, measure: (callers: readonly Caller[]) => latency_ms(callers, 'get') },
  { work: PUTS, measure: putsPerSecond },
];

/** Starts the three clusters, and returns the callers of each column. */
async function startStores(disk: SlowDisk | undefined, running: Cluster[]): Promise<Map<string, Caller[]>> {
  const start = async (system: System): Promise<Cluster> => {
    const cluster = await (disk?.under(system) ?? system).start();
    running.push(cluster);
    return cluster;
  };
  const callersOf = ({ target }: Cluster, open: Open) =>
    Promise.all(target.servers.map((server) => open(server, target.cluster_name)));
  const system = await findQuorate();
  const quorate = await start({ ...system, start: () => system.start(3, 3) });
  return new Map([
    [QUORATE, await callersOf(quorate, openOwn)],
    [PLAIN, await callersOf(quorate, openPlain)],
    [SYNCED, await callersOf(await start(jetStreamWith(true)), openBucket)],
    [UNSYNCED, await callersOf(await start(jetStreamWith(false)), openBucket)],
  ]);
}

async function rowsOn(disk?: SlowDisk): Promise<HeadlineRow[]> {
  const running: Cluster[] = [];
  let stores = new Map<string, Caller[]>();
  try {
    stores = await startStores(disk, running);
    for (const callers of stores.values()) {
      for (let turn = 0; turn < WARM_UPS; turn++) for (const { measure } of WORKS) await measure(callers);
    }
    const syncs_ms = disk === undefined ? [undefined] : SYNCS_MS;
    const taken = await runRounds({
      cases: syncs_ms.flatMap((sync_ms) => WORKS.map((each) => ({ ...each, sync_ms }))),
      rounds: ROUNDS,
      labelsOf: () => [...stores.keys()],
      isSimultaneous: () => false,
      measure: async ({ measure, sync_ms = 0 }, label) => {
        await disk?.set(sync_ms);
        return [await measure(stores.get(label) ?? [])];
      },
      readHost,
      hasTime: () => true,
      report: ({ work }, text) => log(`${work}: ${text}`),
    });
    return [...taken].flatMap(([{ work, sync_ms }, rounds]) =>
      OTHERS.map((client) => rowOf({ work, client, ...(sync_ms && { sync_ms }) }, rounds, 0, client)),
    );
  } finally {
    await Promise.all([...stores.values()].flat().map((caller) => caller.close()));
    await Promise.all(running.map((cluster) => cluster.stop()));
  }
}

/** Each row compares Quorate's client with the column that its `client` names. */
export async function benchJetStream(): Promise<readonly HeadlineRow[]> {
  const onRealDisk = await rowsOn();
  const onSlowDisk = await withSlowDisk(false, rowsOn);
  return publishable([...onRealDisk, ...(onSlowDisk ?? [])]);
}

const METHOD =
  `Each store has three NATS servers, and the callers use all three. Values have ${VALUE.length} B. The figures are ` +
  `medians of ${ROUNDS} rounds, in which the stores take turns. JetStream has a bucket with three replicas. ` +
  '"Synced" means `sync_interval: always`; by default, it acknowledges a write before that is on a disk. ' +
  'We send its gets to the leader, which asks no quorum. By default, any replica answers, which may be faster. ' +
  "Quorate's get is linearizable.";

export function jetStreamAsMarkdown(rows: readonly HeadlineRow[]): string {
  const firstOfEach = rows.filter(({ client }) => client === PLAIN);
  const cells = firstOfEach.map(({ work, sync_ms }) => {
    const compared = rows.filter((row) => row.work === work && row.sync_ms === sync_ms).map(({ figures }) => figures);
    const own = compared.find((figures) => figures !== undefined)?.quorate;
    const shown = [own, ...compared.map((figures) => figures?.other)];
    const disk = sync_ms === undefined ? 'local' : `syncs of ${sync_ms} ms`;
    return [work, disk, ...shown.map((figure) => (figure === undefined ? NO_FIGURE : inShort(figure)))];
  });
  return `\n${table(['', 'disk', "Quorate's client", ...OTHERS], 2, cells)}\n\n${METHOD}\n`;
}
