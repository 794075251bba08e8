/** A replica of `/a/` and `/b/` beside a cluster in memory, with a link that a test can slow down or break. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { clientOver } from '../client/client-of.js';
import { rangeRequest, toCreate } from '../../client/convert/requests.js';
import type { GetOptions } from '../../client/types.js';
import { defaultPut } from '../../common/api/default-requests.js';
import { LimitRules, type LimitValues } from '../../common/api/limit-rules.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import type { ReplicaState } from '../../common/api/replica-status.js';
import { fromText, toText } from '../../common/base/bytes.js';
import { openClusterClient } from '../../server/cluster-client/cluster-client.js';
import { Router } from '../../replica/router/router.js';
import { Replica } from '../../replica/core/replica.js';
import { resultOf } from '../../transport/etcd-api/service-context.js';
import type { WatcherCallbacks } from '../../transport/etcd-api/cluster-port.js';
import type { MorePorts } from '../../test-kit/testing/member.js';
import { type MemoryCluster, startMemoryCluster } from '../../test-kit/testing/memory-cluster.js';
import { memoryDirectory } from '../store/replica/replica-directory.js';

type Options = Partial<Parameters<typeof Replica.start>[0]>;
export const prefixes = ['/b/', '/a/'].map(fromText);
const ignore = (): void => undefined;

export async function edge(t: TestContext, byPrefix: Record<string, LimitValues> = {}, morePorts?: MorePorts) {
  const rules = new LimitRules(
    Object.entries(byPrefix).map(([pattern, values]) => ({ kind: 'prefix', pattern, values })),
  );
  const cluster = await startMemoryCluster({ members: 1, seed: 1, limits: { rules, error: '' }, morePorts });
  t.after(() => cluster.close());
  const until = async (holds: () => boolean) => assert.ok(await cluster.until(holds, 60_000), String(holds));
  /** Advances the simulated time until the promise is settled. */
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
  const faults = { isDown: false, dropsEvents: false, delay_ms: 0, page_ms: 0, clock_ms: 0, requests: 0 };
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
    const store = options.store ?? (await directory.open({ prefixes: options.prefixes ?? prefixes }));
    const host = faultyHost(cluster, `edge${starts++}`, faults);
    const client = await openClusterClient(host.link, 'quorate', null, host.clock);
    const replica = await run(Replica.start({ ...settings, ...host, store, queue: client.queue, ...options }));
    const router = new Router(replica, client);
    const becomes = (wanted: ReplicaState) => until(() => replica.status().state === wanted);
    await becomes(state);
    const stop = () => run(replica.close().then(() => store.close()));
    return {
      replica,
      store,
      router,
      site: callsOf(router),
      becomes,
      stop,
      get: (key: string, how?: GetOptions) => run(get(replica, key, how)),
    };
  };
  const put = async (key: string, value = 'v') => (await run(client.kv.put(key, value))).header.revision;
  return { cluster, client, directory, faults, log, until, run, start, put };
}

function faultyHost(
  cluster: MemoryCluster,
  name: string,
  faults: {
    isDown: boolean;
    dropsEvents: boolean;
    delay_ms: number;
    page_ms: number;
    clock_ms: number;
    requests: number;
  },
) {
  const { host, link, clock } = cluster.connect(name);
  Object.defineProperty(host, 'isCutOff', { get: () => faults.isDown });
  const { incarnation } = host;
  host.incarnation = { ...incarnation, reachAfter: (_, deliver) => incarnation.reachAfter(faults.delay_ms, deliver) };
  const [stream, requestMany] = [link.stream.bind(link), link.requestMany.bind(link)];
  link.stream = (subject, body, headers, to) =>
    stream(subject, body, headers, { ...to, message: (message) => void (faults.dropsEvents || to.message(message)) });
  link.requestMany = (subject, body, headers, timeout_ms, onAnswer, onPart) => {
    faults.requests++;
    const receive: typeof onAnswer = (message) => {
      if (faults.page_ms === 0 || message.body.length < 2_000) return onAnswer(message);
      clock.setTimeout(() => onAnswer(message), faults.page_ms);
      return 'more';
    };
    return requestMany(subject, body, headers, timeout_ms, receive, onPart);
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

/** The calls of a client at the replica's site, which has no login. */
function callsOf(router: Router) {
  const how = { principal: ANONYMOUS, timeout_ms: 20_000 };
  return {
    get: async (key: string, options?: GetOptions): Promise<string> => {
      const answered = await router.request({ op: 'kv.range', body: rangeRequest(key, options) }, how);
      const { kvs } = resultOf(answered, 'kv.range');
      return kvs.map(({ value }) => toText(value)).join();
    },
    put: (key: string, value = 'v') =>
      router.request({ op: 'kv.put', body: { ...defaultPut(fromText(key)), value: fromText(value) } }, how),
  };
}

/** Watches a prefix, and records what the watcher receives. */
export function watch(at: Replica | Router, startRevision = 0, prefix = '/a/') {
  const seen: string[] = [];
  const create = toCreate(prefix, { prefix: true, startRevision, prevKv: true });
  const listener: WatcherCallbacks = {
    created: (_, revision) => seen.push(`created ${revision}`),
    fragment: ignore,
    dropFragments: ignore,
    events: (_header, _revision, events) =>
      seen.push(...events.map(({ event }) => `${event.type} ${event.kv.mod_revision}`)),
    progress: (_, revision) => seen.push(`progress ${revision}`),
    ended: ({ compact_revision }) => seen.push(`compacted ${compact_revision}`),
  };
  return { seen, watcher: at instanceof Router ? at.watch(create, ANONYMOUS, listener) : at.watch(create, listener) };
}
