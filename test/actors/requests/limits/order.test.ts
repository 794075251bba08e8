/** Concurrent calls keep their order under a rate limit. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as quorate from '../../../../client/index.js';
import { clockOf } from '../../../../client/clock.js';
import { pause } from '../../../../client/connection/wait.js';
import type { LimitValues } from '../../../../common/api/limit-rules.js';
import { toText } from '../../../../common/base/bytes.js';
import { numbers } from '../../../client/recipes/crowd.js';
import { start } from './limited-cluster.js';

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

test('a write that waits for its round ends with its timeout or signal, and the later ones go on', async (t) => {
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
