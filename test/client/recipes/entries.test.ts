/** What an operation of each recipe costs in log entries, among 64 participants of which one is far away. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import * as quorate from '../../../client/index.js';
import { pause } from '../../../client/connection/wait.js';
import { toText } from '../../../common/base/bytes.js';
import { numbers, startCrowd } from './crowd.js';
import { clockOf } from '../../../client/hidden.js';

type Client = quorate.Client;
type Crowd = Awaited<ReturnType<typeof startCrowd>>;

const PARTICIPANTS = 64;
const ROUNDS = 3;
const OPERATIONS = PARTICIPANTS * ROUNDS;

const each = <T>(count: number, work: (n: number) => Promise<T>): Promise<T[]> => Promise.all(numbers(count).map(work));
const sleep = (client: Client, delay_ms: number): Promise<void> => pause(clockOf(client), delay_ms);

async function inRounds(clients: readonly Client[], work: (client: Client, n: number) => Promise<unknown>) {
  await each(clients.length, async (n) => {
    for (let round = 0; round < ROUNDS; round++) await work(clients[n] as Client, n);
  });
}

async function assertCost(t: TestContext, { entriesOf }: Crowd, most: number, work: () => Promise<unknown>) {
  const cost = (await entriesOf(work)) / OPERATIONS;
  t.diagnostic(`${cost.toFixed(1)} entries`);
  assert.ok(cost <= most, `an operation took ${cost} entries; the most is ${most}`);
}

/** The keys of the first puts or deletes below the prefix, in order. */
async function eventsOf({ client, run }: Crowd, prefix: string, type: 'put' | 'delete', count: number) {
  const events: quorate.WatchEvent[] = [];
  const collect = async (): Promise<void> => {
    for await (const response of client.watch(prefix, { prefix: true, startRevision: 1 })) {
      events.push(...response.events.filter((event) => event.type === type));
      if (events.length >= count) return;
    }
  };
  await run(collect());
  return events.map(({ kv }) => toText(kv.key) ?? '');
}

async function raiseCount(stm: quorate.Stm): Promise<void> {
  const count = Number(toText((await stm.get('count')) ?? new Uint8Array()));
  stm.put('count', String(count + 1));
}

const increment = (client: Client, options?: quorate.StmOptions) => quorate.transact(client, raiseCount, options);

const ways = {
  '64 clients': (crowd: Crowd, work: (client: Client) => Promise<unknown>) => inRounds(crowd.clients, work),
  'calls at once': (crowd: Crowd, work: (client: Client) => Promise<unknown>) =>
    each(OPERATIONS, () => work(crowd.client)),
};

for (const [way, share] of Object.entries(ways)) {
  const start = (t: TestContext) => startCrowd(t, way === '64 clients' ? PARTICIPANTS : 0);

  test(`${way}: items are enqueued and dequeued once each, in order`, async (t) => {
    const crowd = await start(t);
    await assertCost(t, crowd, 1.1, () => share(crowd, (client) => quorate.createQueue(client, 'q').enqueue('')));
    await assertCost(t, crowd, 3, () => share(crowd, (client) => quorate.createQueue(client, 'q').dequeue()));
    assert.deepEqual(await eventsOf(crowd, 'q/', 'delete', OPERATIONS), await eventsOf(crowd, 'q/', 'put', OPERATIONS));
  });

  test(`${way}: items of one priority get rising numbers`, async (t) => {
    const crowd = await start(t);
    const queueOf = (client: Client) => quorate.createPriorityQueue(client, 'q');
    await assertCost(t, crowd, 3, () => share(crowd, (client) => queueOf(client).enqueue('item', 5)));
    const keys = await eventsOf(crowd, 'q/', 'put', OPERATIONS);
    assert.deepEqual(keys, [...new Set(keys)].sort());
    await assertCost(t, crowd, 3, () => share(crowd, (client) => queueOf(client).dequeue()));
    assert.deepEqual(await eventsOf(crowd, 'q/', 'delete', OPERATIONS), keys);
  });

  test(`${way}: consumers that wait get an item each`, async (t) => {
    const crowd = await start(t);
    const items: string[] = [];
    const consume = async (client: Client) =>
      items.push(toText(await quorate.createQueue(client, 'q').dequeue()) ?? '');
    const produce = async (): Promise<void> => {
      for (const n of numbers(OPERATIONS)) {
        await sleep(crowd.client, 20);
        await quorate.createQueue(crowd.client, 'q').enqueue(String(n));
      }
    };
    await assertCost(t, crowd, 12, () => Promise.all([share(crowd, consume), produce()]));
    assert.equal(new Set(items).size, OPERATIONS);
  });

  test(`${way}: one counter is raised by transact`, async (t) => {
    const crowd = await start(t);
    await assertCost(t, crowd, way === '64 clients' ? 16 : 2.1, () => share(crowd, (client) => increment(client)));
    assert.equal(await crowd.run(crowd.client.text.get('count')), String(OPERATIONS));
  });
}

/** Runs a worker for each client until all tasks are done. Returns how many each has run. */
async function workOff(clients: readonly Client[], work_ms: number, concurrency = 1, ran = new EventTarget()) {
  const stop = new AbortController();
  const counts = clients.map(() => 0);
  await each(clients.length, (n) => {
    const client = clients[n] as Client;
    const run = async (): Promise<void> => {
      counts[n] = (counts[n] ?? 0) + 1;
      if (counts.reduce((a, b) => a + b) === OPERATIONS) stop.abort();
      ran.dispatchEvent(new Event('run'));
      await sleep(client, work_ms);
    };
    return quorate.createTaskScheduler(client, 't').work({ name: `w${n}`, run, concurrency, signal: stop.signal });
  });
  return counts;
}

const taskName = (n: number): string => String((n * 77) % OPERATIONS);

for (const [workers, concurrency, work_ms] of [
  [PARTICIPANTS, 1, 0],
  [16, 1, 100],
  [4, 16, 0],
] as const) {
  test(`${workers} workers that run ${concurrency} at a time share a backlog of ${work_ms} ms tasks`, async (t) => {
    const crowd = await startCrowd(t, workers);
    const tasks = quorate.createTaskScheduler(crowd.client, 't');
    for (const n of numbers(OPERATIONS)) await crowd.run(tasks.schedule(taskName(n), n));
    let counts: number[] = [];
    await assertCost(t, crowd, 6, async () => (counts = await workOff(crowd.clients, work_ms, concurrency)));
    const claims = await eventsOf(crowd, 't/claim/', 'put', OPERATIONS);
    const expected = numbers(OPERATIONS).map((n) => `t/claim/${taskName(n)}`);
    if (concurrency === 1) assert.deepEqual(claims, expected, 'the oldest starts first');
    else assert.deepEqual(claims.sort(), expected.sort());
    if (work_ms > 0) assert.ok(Math.min(...counts) >= 3, `the workers ran ${counts.join(', ')} tasks`);
  });
}

test('idle workers leave a new task to one of them', async (t) => {
  const crowd = await startCrowd(t, PARTICIPANTS);
  const ran = new EventTarget();
  const working = workOff(crowd.clients, 0, 1, ran);
  await crowd.cluster.advance(1_000);
  await assertCost(t, crowd, 8, async () => {
    for (const n of numbers(OPERATIONS)) {
      const hasRun = new Promise((resolve) => ran.addEventListener('run', resolve, { once: true }));
      await Promise.all([hasRun, quorate.createTaskScheduler(crowd.client, 't').schedule(String(n), n)]);
    }
    await working;
  });
});

const sessionsOf = ({ clients, run }: Crowd) => run(Promise.all(clients.map((client) => quorate.openSession(client))));

test('a double barrier is used round after round', async (t) => {
  const crowd = await startCrowd(t, PARTICIPANTS);
  const barriers = (await sessionsOf(crowd)).map((session) => quorate.createDoubleBarrier(session, 'b', PARTICIPANTS));
  const steps: string[] = [];
  const takePart = async (_: Client, n: number): Promise<void> => {
    await barriers[n]?.enter();
    steps.push('entered');
    await barriers[n]?.leave();
    steps.push('left');
  };
  await assertCost(t, crowd, 2.1, () => inRounds(crowd.clients, takePart));
  const round = ['entered', 'left'].flatMap((step) => numbers(PARTICIPANTS).map(() => step));
  assert.deepEqual(
    steps,
    numbers(ROUNDS).flatMap(() => round),
  );
  assert.equal((await crowd.run(crowd.client.kv.get('b/', { prefix: true }))).count, 0);
});

test('transactions with a timeout commit within it', async (t) => {
  const crowd = await startCrowd(t, 17);
  const near = crowd.clients.slice(0, -1);
  await crowd.run(inRounds(near, (client) => increment(client, { timeoutMs: 400 })));
});

test('locks and elections are passed on', async (t) => {
  const crowd = await startCrowd(t, PARTICIPANTS);
  const sessions = await sessionsOf(crowd);
  const sessionOf = (n: number) => sessions[n] as quorate.Session;
  const lead = async (_: Client, n: number): Promise<void> => {
    await using election = quorate.createElection(sessionOf(n), 'election');
    await election.campaign('');
  };
  const readOrWrite = async (_: Client, n: number): Promise<void> => {
    const lock = quorate.createRwMutex(sessionOf(n), 'rw')[n % 4 === 0 ? 'write' : 'read'];
    await lock.lock();
    await lock.unlock();
  };
  await assertCost(t, crowd, 2.1, () => inRounds(crowd.clients, lead));
  await assertCost(t, crowd, 2.1, () => inRounds(crowd.clients, readOrWrite));
  await assertCost(t, crowd, 3.1, () => inRounds(crowd.clients, (client) => quorate.exclusively(client, 'x', () => 0)));
});

test('registrations, liveness and progress begin and end again and again', async (t) => {
  const crowd = await startCrowd(t, PARTICIPANTS);
  const register = async (client: Client, n: number): Promise<void> => {
    const registry = quorate.createServiceRegistry(client, 'services');
    await using registration = await registry.register({ id: String(n), address: '' });
    assert.ok(registration.here && (await registry.list()).some(({ id }) => id === String(n)));
  };
  const join = async (client: Client, n: number): Promise<void> => {
    const probe = quorate.createLivenessProbe(client, 'alive');
    await using presence = await probe.join(String(n));
    assert.ok(presence.here && (await probe.alive()).includes(String(n)));
  };
  const report = async (client: Client, n: number): Promise<void> => {
    const work = await quorate.startWork(client, `progress/${n}`);
    for await (const { percent } of quorate.followWork(client, `progress/${n}`)) {
      if (percent < 100) await work.report(100);
    }
  };
  await assertCost(t, crowd, 3.1, () => inRounds(crowd.clients, register));
  await assertCost(t, crowd, 3.1, () => inRounds(crowd.clients, join));
  await assertCost(t, crowd, 4.1, () => inRounds(crowd.clients, report));
});

test('a tick costs one entry, however many stand by', async (t) => {
  const crowd = await startCrowd(t, PARTICIPANTS);
  const stop = new AbortController();
  const ticks: number[] = [];
  const options = { everyMs: 20, signal: stop.signal };
  const tick = ({ startMs }: quorate.Tick) => ticks.push(startMs);
  const jobs = Promise.all(crowd.clients.map((client) => quorate.oncePerTick(client, 'job', tick, options)));
  await crowd.cluster.advance(500);
  await assertCost(t, crowd, 1.1, () => sleep(crowd.client, OPERATIONS * options.everyMs));
  stop.abort();
  await crowd.run(jobs);
  assert.ok(ticks.length > OPERATIONS);
  assert.deepEqual(ticks, [...new Set(ticks)]);
});
