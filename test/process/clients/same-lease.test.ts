/**
 * One lease asks for the same lock or election by several calls, each in one of the ways that there are: what one call
 * holds, or waits for, is not lost when another gives up.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, credentials } from '@grpc/grpc-js';
import { headers, NatsError } from 'nats';
import { createElection, createMutex, openSession } from '../../../client/index.js';
import { methodsOf } from '../../../transport/etcd-api/schema.js';
import { startTestEtcdApi } from '../support/etcd-api.js';
import { keysUnder } from '../support/keys-under.js';
import { withCluster } from '../support/with-cluster.js';
import { until } from '../../support/until.js';

type Kind = 'lock' | 'election';
/** Resolves when it is won, and rejects when that took longer than `patience_ms`. */
type Acquire = (kind: Kind, name: string, lease: bigint, patience_ms: number) => Promise<unknown>;

const LONG_MS = 60_000;
const GAVE_UP = /deadline|timed out|timeout|not (acquired|won) within/i;

const cluster = await withCluster({ nodes: 1 });
const client = await cluster.connect();
const nats = await cluster.connectNats();
const etcdApi = await startTestEtcdApi(cluster);
cluster.beforeStop(() => etcdApi.close());

const overGrpc: Acquire = (kind, name, lease, patience_ms) => {
  const service = kind === 'lock' ? 'v3lockpb.Lock' : 'v3electionpb.Election';
  const method = methodsOf(service).find((each) => each.name === (kind === 'lock' ? 'Lock' : 'Campaign'));
  assert.ok(method !== undefined);
  const encode = (message: object): Buffer => Buffer.from(method.request.encode(message).finish());
  const caller = new Client(`127.0.0.1:${etcdApi.port}`, credentials.createInsecure());
  const body = { name: Buffer.from(name), lease: String(lease), value: Buffer.from('grpc') };
  return new Promise((resolve, reject) => {
    const done = (error: Error | null, answer: unknown): void => {
      caller.close();
      if (error === null) resolve(answer);
      else reject(error);
    };
    caller.makeUnaryRequest(
      method.path,
      encode,
      (bytes) => method.response.decode(bytes),
      body,
      { deadline: Date.now() + patience_ms },
      done,
    );
  });
};

/** Nobody answers while there is no leader. */
function whenServed<T extends object>(request: () => Promise<T>): Promise<T> {
  const unanswered = (error: unknown): undefined => {
    if (!(error instanceof NatsError) || error.code !== '503') throw error;
  };
  return until('a member answers', () => request().catch(unanswered));
}

const apis: Readonly<Record<string, Acquire>> = {
  client: async (kind, name, lease, timeoutMs) => {
    const session = await openSession(client, { lease });
    if (kind === 'lock') return createMutex(session, name).lock({ timeoutMs });
    return createElection(session, name).campaign('client', { timeoutMs });
  },
  nats: async (kind, name, lease, patience_ms) => {
    const given = headers();
    given.set('Quorate-Timeout-Ms', String(patience_ms));
    const op = kind === 'lock' ? 'lock.lock' : 'election.campaign';
    const body = { name, lease: String(lease), ...(kind === 'lock' ? {} : { value: 'nats' }) };
    const options = { timeout: patience_ms + 10_000, headers: given };
    const answer = await whenServed(() => nats.request(`${cluster.clusterName}.${op}`, JSON.stringify(body), options));
    const { error } = answer.json<{ readonly error?: { readonly message: string } }>();
    if (error !== undefined) throw new Error(error.message);
  },
  grpc: overGrpc,
  json: async (kind, name, lease, patience_ms) => {
    const body = { name: Buffer.from(name).toString('base64'), lease: String(lease), value: 'anNvbg==' };
    const path = kind === 'lock' ? 'lock/lock' : 'election/campaign';
    const signal = AbortSignal.timeout(patience_ms);
    const answer = await fetch(`${etcdApi.url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body), signal });
    assert.equal(answer.status, 200, await answer.text());
  },
};

interface Pair {
  readonly kind: Kind;
  readonly first: string;
  readonly second: string;
}

/** Locks in all pairs of ways; elections, which are the same queue with a value, by each way twice. */
const pairs: readonly Pair[] = Object.keys(apis).flatMap((first) => [
  ...Object.keys(apis).map((second): Pair => ({ kind: 'lock', first, second })),
  { kind: 'election', first, second: first },
]);

const ask = (kind: Kind, acquire: string, name: string, lease: bigint, patience_ms: number): Promise<unknown> =>
  (apis[acquire] ?? assert.fail(acquire))(kind, name, lease, patience_ms);

const queued = async (name: string): Promise<readonly number[]> =>
  (await client.kv.get(`${name}/`, { prefix: true, keysOnly: true })).kvs.map(({ createRevision }) => createRevision);

/** Runs it for every pair at once, and gives the names of those that it fails for, with the reason. */
async function failures(about: string, check: (pair: Pair, name: string, lease: bigint) => Promise<void>) {
  const failed = pairs.map(async (pair) => {
    const title = `${about}: ${pair.kind} by ${pair.first}, then by ${pair.second}`;
    const { id } = await client.lease.grant(LONG_MS);
    return check(pair, title, id).then(
      () => [],
      (error: unknown) => [`${title}: ${String(error)}`],
    );
  });
  return (await Promise.all(failed)).flat();
}

test('what is held stays when the same lease asks again and gives up', async () => {
  const held = new Map<string, readonly number[]>();
  const failed = await failures('held', async ({ kind, first, second }, name, lease) => {
    await ask(kind, first, name, lease, LONG_MS);
    held.set(name, await queued(name));
    for (let n = 0; n < 3; n++) await ask(kind, second, name, lease, 1 + n).catch(() => undefined);
    await ask(kind, second, name, lease, LONG_MS);
  });
  assert.deepEqual(failed, []);
  assert.equal(held.size, pairs.length);
  for (const [name, revisions] of held) assert.deepEqual([name, await queued(name)], [name, revisions]);
});

/** Another has it, and the first call waits by a key of its own. */
async function behindRival({ kind, first }: Pair, name: string, lease: bigint, patience_ms: number) {
  const { id } = await client.lease.grant(LONG_MS);
  const rival = `${name}/${id.toString(16)}`;
  await client.kv.put(rival, '', { lease: id });
  const waiting = ask(kind, first, name, lease, patience_ms);
  waiting.catch(() => undefined);
  await Promise.race([keysUnder(client, `${name}/`, 2), waiting]);
  return { waiting, release: () => client.kv.delete(rival) };
}

test('a waiter goes on waiting when another call of its lease gives up', async () => {
  const failed = await failures('waiting', async (pair, name, lease) => {
    const { waiting, release } = await behindRival(pair, name, lease, LONG_MS);
    const before = Math.max(...(await queued(name)));
    await assert.rejects(ask(pair.kind, pair.second, name, lease, 100), GAVE_UP);
    await release();
    await waiting;
    assert.deepEqual(await queued(name), [before]);
  });
  assert.deepEqual(failed, []);
});

test('a call that waits by another call’s key goes on when that gives up', async () => {
  const failed = await failures('joined', async (pair, name, lease) => {
    const { waiting, release } = await behindRival(pair, name, lease, 3_000);
    const joined = ask(pair.kind, pair.second, name, lease, LONG_MS);
    await assert.rejects(waiting, GAVE_UP);
    await release();
    await joined;
    assert.equal((await queued(name)).length, 1);
  });
  assert.deepEqual(failed, []);
});
