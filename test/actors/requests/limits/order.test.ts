/** Concurrent calls keep their order under a rate limit. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as quorate from '../../../../client/index.js';
import { pause } from '../../../../client/connection/wait.js';
import type { LimitValues } from '../../../../common/api/limit-rules.js';
import { toText } from '../../../../common/base/bytes.js';
import { numbers } from '../../../client/recipes/crowd.js';
import { start } from './limited-cluster.js';
import { clockOf } from '../../../../client/hidden.js';

const CALLS = 24;

/** Makes the n-th call, which appends n to `served` when its turn comes. */
type Call = (session: quorate.Session, n: number, served: number[]) => Promise<unknown>;

const holding =
  (lockOf: (session: quorate.Session, n: number) => quorate.Lock): Call =>
  async (session, n, served) => {
    await using _held = await lockOf(session, n).acquire();
    served.push(n);
  };

const enqueueing =
  (queueOf: (client: quorate.Client) => quorate.PriorityQueue): Call =>
  async ({ client }, n, served) => {
    await queueOf(client).enqueue(String(n).padEnd(80), 1);
    if (n < CALLS - 1) return;
    while (served.length < CALLS) served.push(Number(toText(await queueOf(client).dequeue())));
  };

const calls: Record<string, Call> = {
  'items of a queue': enqueueing((client) => {
    const queue = quorate.createQueue(client, '/a/q');
    return { ...queue, enqueue: (value) => queue.enqueue(value) };
  }),
  'holders of a read-write mutex': holding(
    (session, n) => quorate.createRwMutex(session, '/a/rw')[n % 2 ? 'read' : 'write'],
  ),
  'items of one priority': enqueueing((client) => quorate.createPriorityQueue(client, '/a/q')),
  'holders of a mutex': holding((session) => quorate.createMutex(session, '/a/mutex')),
  'holders of a semaphore': holding((session) => quorate.createSemaphore(session, '/a/pool', 1)),
  candidates: async (session, n, served) => {
    await using election = quorate.createElection(session, '/a/election');
    await election.campaign('');
    served.push(n);
  },
};

/** Each limit, with the time between two calls. */
const cases: (readonly [LimitValues, number])[] = [
  [{ 'writes-per-second': 2 }, 0],
  [{ 'write-bytes-per-second': 40 }, 150],
];

for (const [name, call] of Object.entries(calls)) {
  test(`${name} keep their order`, async (t) => {
    for (const [values, gap_ms] of cases) {
      const { client, run } = await start(t, { '/a/': values });
      const open = () => quorate.openSession(client, { ttlMs: 600_000 });
      const sessions = await run(Promise.all(numbers(CALLS).map(open)));
      const served: number[] = [];
      const begin = async (session: quorate.Session, n: number) => {
        await pause(clockOf(client), n * gap_ms);
        await call(session, n, served);
      };
      await run(Promise.all(sessions.map(begin)));
      assert.deepEqual(served, numbers(CALLS), JSON.stringify(values));
    }
  });
}

test('a write that waits for its group ends with its timeout or signal, and the later ones go on', async (t) => {
  const { client, cluster, run } = await start(t, { '/a/': { 'writes-per-second': 1 } });
  const session = await run(quorate.openSession(client));
  const pool = quorate.createSemaphore(session, '/a/pool', 10);
  const first = numbers(4).map(() => pool.acquire());
  await cluster.advance(100);
  const stop = new AbortController();
  const ends = Promise.allSettled([pool.acquire({ timeoutMs: 300 }), pool.acquire({ signal: stop.signal })]);
  const last = pool.acquire();
  stop.abort();
  const codes = (await run(ends)).map((end) => end.status === 'rejected' && (end.reason as quorate.QuorateError).code);
  assert.deepEqual(codes, ['DeadlineExceeded', 'Canceled']);
  await run(Promise.all([...first, last]));
  await cluster.advance(10_000);
  assert.equal((await run(client.kv.get('/a/pool/', { prefix: true }))).count, 5);
});

test('a write that is on its way when an earlier one is rejected does not pass it', async (t) => {
  const { client, run } = await start(t, { '/a/': { 'writes-per-second': 100 } });
  const queue = quorate.createQueue(client, '/a/q');
  const enqueue = (n: number) => pause(clockOf(client), 3 * n).then(() => queue.enqueue(String(n)));
  await run(Promise.all(numbers(400).map(enqueue)));
  const { kvs } = await run(client.kv.get('/a/q/', { prefix: true, sortTarget: 'create', sortOrder: 'ascend' }));
  assert.deepEqual(
    kvs.map(({ value }) => Number(toText(value))),
    numbers(400),
  );
});

test('a plain transaction is rejected no sooner than a plain put', async (t) => {
  const countServed = async (write: (client: quorate.Client) => Promise<unknown>): Promise<number> => {
    const { client, served } = await start(t, { '/a/': { 'writes-per-second': 10 } });
    return served(60, (n) => pause(clockOf(client), 20 * n).then(() => write(client)));
  };
  assert.equal(
    await countServed((client) => client.kv.txn().then(quorate.op.put('/a/k', '')).commit()),
    await countServed((client) => client.kv.put('/a/k', '')),
  );
});

test('a plain put does not pass items that a limit only delays', async (t) => {
  const { client, cluster, run } = await start(t, { '/a/': { 'writes-per-second': 10 } });
  const queue = quorate.createQueue(client, '/a/q');
  const first = numbers(13).map(() => queue.enqueue(''));
  await cluster.advance(60);
  const [, done] = await run(Promise.all([queue.enqueue('last'), client.kv.put('done', ''), ...first]));
  assert.equal((await run(client.kv.get('/a/q/', { prefix: true, revision: done.header.revision }))).count, 14);
});

test('a limit of 0 rejects a steady stream of items in time, and none once it is lifted', async (t) => {
  const { client, cluster, served, setRules } = await start(t, { '/a/': { 'writes-per-second': 0 } });
  const queue = quorate.createQueue(client, '/a/q');
  const stream = () => served(100, (n) => pause(clockOf(client), 20 * n).then(() => queue.enqueue('')));
  const began_ms = cluster.now_ms;
  assert.equal(await stream(), 0);
  assert.ok(cluster.now_ms - began_ms < 4_000);
  setRules({});
  await cluster.advance(2_000);
  assert.equal(await stream(), 100);
});

test("another client's later call does not pass a burst at a semaphore", async (t) => {
  const { client, open, run } = await start(t, {});
  const [one, other] = await run(Promise.all([client, await open()].map((each) => quorate.openSession(each))));
  const hold = holding((session) => quorate.createSemaphore(session, 'pool', 1));
  const served: number[] = [];
  const burst = numbers(200).map((n) => hold(one as quorate.Session, n, served));
  const late = client.kv.get('k').then(() => hold(other as quorate.Session, 200, served));
  await run(Promise.all([...burst, late]));
  assert.deepEqual(served, numbers(201));
});

test('on a slow link, where a rejection ends as a timeout, later writes are not rejected for good', async (t) => {
  const { client, cluster, run, served } = await start(t, { '/a/': { 'writes-per-second': 5 } });
  const queue = quorate.createQueue(client, '/a/q');
  const enqueueAfter = (delay_ms: number) => pause(clockOf(client), delay_ms).then(() => queue.enqueue(''));
  await run(queue.enqueue(''));
  cluster.host('client0').latency_ms = 2_000;
  const burst = numbers(25).map(() => enqueueAfter(0));
  const trickle = numbers(40).map((n) => enqueueAfter(500 * n));
  void Promise.allSettled([...burst, ...trickle]);
  assert.equal(await served(10, (n) => enqueueAfter(20_000 + 500 * n)), 10);
});
