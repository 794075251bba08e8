/** A replica of `/a/` and `/b/` beside a cluster in memory, with a link that a test can slow down or break. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { clientOver } from '../../../client/client.js';
import { rangeRequest } from '../../../client/convert/requests.js';
import { toCreate } from '../../../client/convert/watch-requests.js';
import type { GetOptions } from '../../../client/types.js';
import type { ReplicaState } from '../../../common/api/replica-status.js';
import { fromText, toText } from '../../../common/base/bytes.js';
import { Replica } from '../../../server/replica/core/replica.js';
import { type MemoryCluster, startMemoryCluster } from '../../../test-kit/testing/memory-cluster.js';
import { memoryDirectory } from '../../store/replica/replica-directory.js';

type Options = Partial<Parameters<typeof Replica.start>[0]>;
export const prefixes = ['/b/', '/a/'].map(fromText);
const ignore = (): void => undefined;

export async function edge(t: TestContext) {
  const cluster = await startMemoryCluster({ members: 1, seed: 1 });
  t.after(() => cluster.close());
  const until = async (holds: () => boolean) => assert.ok(await cluster.until(holds, 60_000), String(holds));
  /** Lets time pass until the promise is settled. */
  const run = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    void promise.catch(ignore).then(() => (isSettled = true));
    await until(() => isSettled);
    return promise;
  };
  const { link, clock, random } = cluster.connect('writer');
  const client = await run(
    clientOver({ clock, random, username: 'root', userPassword: 'pw' }, () => Promise.resolve(link)),
  );
  const directory = memoryDirectory();
  const faults = { isDown: false, dropsEvents: false, delay_ms: 0, clock_ms: 0, requests: 0 };
  const log: string[] = [];
  const note = (line: string): void => void log.push(line);
  const settings = {
    name: 'edge',
    cluster_name: 'quorate',
    prefixes,
    stale_reads_ms: 0,
    afresh: 'rm DIR',
    logger: { info: note, warn: note, error: note },
  };
  let starts = 0;
  const start = async (state: ReplicaState = 'following', options: Options = {}) => {
    const store = await directory.open({ prefixes });
    const replica = await run(
      Replica.start({ ...settings, ...faultyHost(cluster, `edge${starts++}`, faults), store, ...options }),
    );
    const becomes = (wanted: ReplicaState) => until(() => replica.status().state === wanted);
    await becomes(state);
    const stop = () => run(replica.close().then(() => store.close()));
    return { replica, store, becomes, stop, get: (key: string, how?: GetOptions) => run(get(replica, key, how)) };
  };
  const put = async (key: string, value = 'v') => (await run(client.kv.put(key, value))).header.revision;
  return { cluster, client, directory, faults, log, until, run, start, put };
}

function faultyHost(
  cluster: MemoryCluster,
  name: string,
  faults: { isDown: boolean; dropsEvents: boolean; delay_ms: number; clock_ms: number; requests: number },
) {
  const { host, link, clock } = cluster.connect(name);
  Object.defineProperty(host, 'isCutOff', { get: () => faults.isDown });
  const { incarnation } = host;
  host.incarnation = { ...incarnation, reachAfter: (_, deliver) => incarnation.reachAfter(faults.delay_ms, deliver) };
  const [stream, requestMany] = [link.stream.bind(link), link.requestMany.bind(link)];
  link.stream = (subject, body, headers, to) =>
    stream(subject, body, headers, { ...to, message: (message) => void (faults.dropsEvents || to.message(message)) });
  link.requestMany = (...given) => {
    faults.requests++;
    return requestMany(...given);
  };
  return { link, clock: { ...clock, wall_ms: () => clock.wall_ms() + faults.clock_ms } };
}

/** The values, joined by commas. */
async function get(replica: Replica, key: string, options?: GetOptions): Promise<string> {
  const answer = await replica.read({ op: 'kv.range', body: rangeRequest(key, options) }, { timeout_ms: 30_000 });
  if (answer === null) return 'passed on';
  assert.ok('result' in answer && answer.result.op === 'kv.range');
  return answer.result.body.kvs.map(({ value }) => toText(value)).join();
}

/** What a watcher of `/a/` is told. */
export function watch(replica: Replica, startRevision = 0) {
  const seen: string[] = [];
  const watcher = replica.watch(toCreate('/a/', { prefix: true, startRevision, prevKv: true }), {
    created: (_, revision) => seen.push(`created ${revision}`),
    fragment: ignore,
    dropFragments: ignore,
    events: (_header, _revision, events) =>
      seen.push(...events.map(({ event }) => `${event.type} ${event.kv.mod_revision}`)),
    progress: (_, revision) => seen.push(`progress ${revision}`),
    ended: ({ compact_revision }) => seen.push(`compacted ${compact_revision}`),
  });
  return { seen, watcher };
}
