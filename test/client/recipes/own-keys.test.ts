/** A recipe acts only on its own keys, and its guard is right in every namespace of its client. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { testCluster } from 'quorate/testing';
import { createMachine } from 'xstate';
import * as quorate from '../../../client/index.js';
import { toText } from '../../../common/base/bytes.js';
import { follow } from '../client-of.js';
import { HOLDERS, recipesOf } from './holders.js';

type Client = quorate.Client;

/** Every recipe gets this name. */
const NAME = 'n';
const soon = { timeoutMs: 5_000 };
const expires = { code: 'DeadlineExceeded' };

interface Row {
  /** The prefixes below `NAME/` that the recipe reads, besides that one. */
  readonly folders?: readonly string[];
  /** It cannot help reading values, as from a watch. */
  readonly readsValues?: boolean;
  /** Uses the recipe, and asserts what it does in an empty store. It calls `inside` with each of its guards. */
  readonly use: (client: Client, inside: (guard: quorate.Comparison) => Promise<void>) => Promise<unknown>;
}

const twoSessions = async (client: Client) =>
  [await quorate.openSession(client), await quorate.openSession(client)] as const;

/** `rival` is a holder that must wait for `create`'s. */
const contest = (create: typeof HOLDERS.createMutex, rival = create, ...folders: readonly string[]): Row => ({
  folders,
  use: async (client, inside) => {
    const [one, other] = await twoSessions(client);
    const [first, second] = [create(one, NAME), rival(other, NAME)];
    await first.enter({ timeoutMs: 0 });
    await inside(first.guard());
    await assert.rejects(second.enter({ timeoutMs: 0 }), quorate.LockHeldError);
    await assert.rejects(second.enter(soon), expires);
    await Promise.all([second.enter(soon), first.leave()]);
    await second.leave();
  },
});

const queueing = (create: (client: Client, name: string) => quorate.Queue): Row => ({
  folders: ['00001/', '2027/'],
  // Only if another key is the first of those that begin with a digit.
  readsValues: true,
  use: async (client) => {
    const queue = create(client, NAME);
    await assert.rejects(queue.dequeue(soon), expires);
    const waiting = queue.dequeue();
    for (const item of ['a', 'b', 'c']) await queue.enqueue(item);
    const items = [await waiting, await queue.dequeue(), await queue.dequeue()];
    assert.deepEqual(items.map(toText), ['a', 'b', 'c']);
  },
});

function priorityQueue(client: Client, name: string): quorate.Queue {
  const queue = quorate.createPriorityQueue(client, name);
  return { ...queue, enqueue: (item) => queue.enqueue(item, 1) };
}

async function firstOf<T>(items: AsyncIterable<T>): Promise<T | undefined> {
  for await (const item of items) return item;
  return undefined;
}

const { createMutex: mutex, 'createRwMutex read': reader, 'createRwMutex write': writer } = HOLDERS;
const { 'createSemaphore of 1': semaphore, createElection: candidate } = HOLDERS;

/** The first word of a row's name is the function that the client exports. */
const ROWS: Readonly<Record<string, Row>> = {
  createMutex: contest(mutex),
  'createMutex before a reader': contest(mutex, reader, 'read/', 'write/'),
  'createMutex before a writer': contest(mutex, writer),
  'createRwMutex reader before a mutex': contest(reader, mutex, 'read/', 'write/'),
  'createRwMutex reader before a writer': contest(reader, writer, 'read/', 'write/'),
  'createRwMutex writer before a mutex': contest(writer, mutex),
  'createRwMutex writer before a reader': contest(writer, reader, 'read/', 'write/'),
  createSemaphore: contest(semaphore, semaphore, 'permits/', 'permits/1/', 'permits/3/'),
  createElection: contest(candidate),
  'createMutex acquire': {
    use: async (client, inside) => {
      await using held = await quorate.createMutex(await quorate.openSession(client), NAME).acquire(soon);
      await inside(held.isOwner());
    },
  },
  exclusively: { use: (client, inside) => quorate.exclusively(client, NAME, ({ isOwner }) => inside(isOwner()), soon) },
  resumeElection: {
    use: async (client, inside) => {
      const session = await quorate.openSession(client);
      const election = quorate.createElection(session, NAME);
      const fencingToken = await election.campaign('', soon);
      await using resumed = quorate.resumeElection(session, NAME, { key: election.key ?? '', fencingToken });
      await inside(resumed.isLeader());
    },
  },
  leaderOf: {
    use: async (client) => {
      await assert.rejects(quorate.leaderOf(client, NAME), /no leader/);
      await quorate.createElection(await quorate.openSession(client), NAME).campaign('leader', soon);
      assert.equal(toText((await quorate.leaderOf(client, NAME)).value), 'leader');
    },
  },
  observeLeader: {
    use: async (client) => {
      const leaders = quorate.observeLeader(client, NAME);
      const first = leaders.next();
      await quorate.createElection(await quorate.openSession(client), NAME).campaign('leader', soon);
      assert.equal(toText(((await first).value as quorate.KeyValue).value), 'leader');
      await leaders.return(undefined);
    },
  },
  createDoubleBarrier: {
    folders: ['waiters/'],
    use: async (client) => {
      const barriers = (await twoSessions(client)).map((session) => quorate.createDoubleBarrier(session, NAME, 2));
      await assert.rejects(Promise.resolve(barriers[0]?.enter(soon)), expires);
      await Promise.all(barriers.map((barrier) => barrier.enter(soon)));
      await Promise.all(barriers.map((barrier) => barrier.leave(soon)));
    },
  },
  sharePartitions: {
    folders: ['partition/', 'partition/0/', 'partition-worker-'],
    readsValues: true,
    use: (client, inside) => {
      const stop = new AbortController();
      const work = ({ isOwner }: quorate.Exclusive) => inside(isOwner()).then(() => stop.abort());
      const onError = (error: unknown) => assert.fail(error as Error);
      return quorate.sharePartitions(client, NAME, 1, work, { signal: stop.signal, onError });
    },
  },
  oncePerTick: {
    folders: ['lock/'],
    use: (client, inside) => {
      const stop = new AbortController();
      const work = ({ isOwner }: quorate.Exclusive) => inside(isOwner()).then(() => stop.abort());
      return quorate.oncePerTick(client, NAME, work, { everyMs: 1_000, signal: stop.signal, onError: assert.ifError });
    },
  },
  createQueue: queueing(quorate.createQueue),
  createPriorityQueue: queueing(priorityQueue),
  createServiceRegistry: {
    readsValues: true,
    use: async (client) => {
      const registry = quorate.createServiceRegistry(client, NAME);
      const endpoints = ['own', 'zone/own'].map((id) => ({ id, address: 'own:80' }));
      const registrations = await Promise.all(endpoints.map((endpoint) => registry.register(endpoint)));
      assert.deepEqual(await registry.list(), endpoints);
      assert.deepEqual(await firstOf(registry.watch()), endpoints);
      for (const registration of registrations) await registration.deregister();
    },
  },
  createLivenessProbe: {
    readsValues: true,
    use: async (client) => {
      const probe = quorate.createLivenessProbe(client, NAME);
      const members = [await probe.join('own'), await probe.join('zone/own')];
      assert.deepEqual(await probe.alive(), ['own', 'zone/own']);
      assert.deepEqual(await firstOf(probe.watch()), { name: 'own', what: 'appeared' });
      for (const member of members) await member.leave();
    },
  },
  createTaskScheduler: {
    folders: ['task/', 'claim/'],
    readsValues: true,
    use: async (client, inside) => {
      const tasks = quorate.createTaskScheduler(client, NAME, { onInvalid: () => undefined });
      const stop = new AbortController();
      await tasks.schedule('own', null);
      await tasks.work({
        name: 'w',
        run: (_, { isOwner }) => inside(isOwner()).then(() => stop.abort()),
        signal: stop.signal,
      });
      assert.deepEqual(
        (await tasks.list()).map(({ name, state }) => [name, state]),
        [['own', 'Finished']],
      );
    },
  },
  createWorkflow: {
    folders: ['instance/', 'finished/', 'queue/0/', 'queue/0/inbox/', 'queue/0/timer/', 'held/', 'accepted/'],
    readsValues: true,
    use: async (client) => {
      const stop = new AbortController();
      const states = { a: { on: { go: 'b' } }, b: { after: { 10: 'c' } }, c: { entry: () => stop.abort() } };
      const workflow = quorate.createWorkflow(client, NAME, createMachine({ initial: 'a', states }));
      await workflow.start('p');
      await workflow.send('p', { type: 'go' });
      await workflow.work({ signal: stop.signal, onError: assert.ifError });
      assert.deepEqual(
        (await workflow.list()).map(({ value }) => value),
        ['c'],
      );
    },
  },
};

/** The exports that have no row, and why. */
const WITHOUT_ROW: Readonly<Record<string, readonly string[]>> = {
  'they have no prefix of their own': [
    'openSession',
    'transact',
    'openConfig',
    'createBarrier',
    'followWork',
    'startWork',
  ],
};

test('each recipe has a row, or a reason why not', () => {
  const lists = readFileSync('client/index.ts', 'utf8').match(/(?<=^export {)[^}]+(?=} from '\.\/recipes\/)/gm) ?? [];
  const names = lists.flatMap((list) => list.split(',')).map((name) => name.trim());
  const listed = [...recipesOf(ROWS), ...Object.values(WITHOUT_ROW).flat()];
  assert.deepEqual(listed.sort(), names.filter((name) => /^[a-z]\w*$/.test(name)).sort());
});

async function start(t: TestContext) {
  const cluster = await testCluster({ members: 1, seed: 1 });
  t.after(() => cluster.close());
  const [client, other] = [await cluster.client(), await cluster.client()];
  /** Fails a call that would wait for ever. */
  const run = async <T>(work: Promise<T>): Promise<T> => {
    const call = follow(work);
    await cluster.until(() => call.state !== 'open', { within: '1m' });
    return work;
  };
  return { cluster, client, other, run };
}

const DATA_NAMES = ['', '17', '17/snapshot', 'cafe', '2024-01', 'config', 'writers', 'notes', '\u00e9'];

/** Each puts keys that are not the recipe's below the prefix. */
const STRANGERS: Readonly<Record<string, (client: Client, prefix: string) => Promise<unknown>>> = {
  data: (client, prefix) => Promise.all(DATA_NAMES.map((name) => client.kv.put(prefix + name, 'data'))),
  'data with a TTL': (client, prefix) =>
    Promise.all(DATA_NAMES.map((name) => client.kv.put(prefix + name, 'data', { ttlMs: 600_000 }))),
  'rewritten data': (client, prefix) =>
    Promise.all([...DATA_NAMES, ...DATA_NAMES].map((name) => client.kv.put(prefix + name, 'data'))),
  'rewritten dates': (client, prefix) => Promise.all([1, 2].map(() => client.kv.put(`${NAME}/20270108150102`, prefix))),
  'nested names': async (client, prefix) => {
    const session = await quorate.openSession(client);
    for (const [at, create] of Object.values(HOLDERS).entries()) await create(session, `${prefix}b${at}`).enter();
    await quorate.createDoubleBarrier(session, `${prefix}barrier`, 1).enter();
    await quorate.createQueue(client, `${prefix}5`).enqueue('nested');
    await priorityQueue(client, `${prefix}5`).enqueue('nested');
    await quorate.createServiceRegistry(client, `${prefix}v2`).register({ id: 'a', address: 'nested:80' });
    await quorate.createLivenessProbe(client, `${prefix}probe`).join('a');
    await quorate.createTaskScheduler(client, `${prefix}tasks`).schedule('a', null);
  },
};

const ignoreGuard = (): Promise<void> => Promise.resolve();

for (const [name, { folders = [], readsValues = false, use }] of Object.entries(ROWS)) {
  const prefixes = ['', ...folders].map((folder) => `${NAME}/${folder}`);

  for (const [kind, put] of Object.entries(STRANGERS)) {
    test(`${name}: works beside ${kind}, and leaves those keys alone`, async (t) => {
      const { client, other, run } = await start(t);
      for (const prefix of prefixes) await put(other, prefix);
      const { kvs, header } = await other.kv.get('', { prefix: true });
      await run(use(client, ignoreGuard));
      assert.deepEqual((await other.kv.get('', { prefix: true, maxModRevision: header.revision })).kvs, kvs);
    });
  }

  test(`${name}: works beside thousands of keys${readsValues ? '' : ', and reads no value'}`, async (t) => {
    const { client, other, run } = await start(t);
    for (let batch = 0; batch < 20; batch++) {
      const keys = Array.from({ length: 100 }, (_, at) => `${prefixes[at % prefixes.length]}${batch}${at}`);
      const puts = [...new Set(keys)].map((key) => quorate.op.put(key, 'large'.repeat(200)));
      await other.kv
        .txn()
        .then(...puts)
        .commit();
    }
    const responses: unknown[] = [];
    const note = <T>(response: T): T => (responses.push(response), response);
    const { kv } = client;
    const get: typeof kv.get = (key, options) => kv.get(key, options).then(note);
    const txn: typeof kv.txn = () => {
      const builder = kv.txn();
      const commit = builder.commit.bind(builder);
      return Object.assign(builder, { commit: (options?: quorate.CallOptions) => commit(options).then(note) });
    };
    await run(use({ ...client, kv: { ...kv, get, txn } }, ignoreGuard));
    assert.equal(hasLargeValue(responses), readsValues);
  });

  test(`[safety] ${name}: its guard is right in every namespace`, async (t) => {
    const { client, run } = await start(t);
    const spaces = [client, client.namespace('a/'), client.namespace('b/'), client.namespace('a/').namespace('c/')];
    const verdicts = (guard: quorate.Comparison) =>
      Promise.all(
        spaces.flatMap(({ kv }) => [
          kv
            .txn()
            .if(guard)
            .commit()
            .then(({ succeeded }) => succeeded),
          kv
            .txn()
            .then(quorate.op.txn([guard], []))
            .commit()
            .then(({ responses: [nested] }) => nested?.type === 'txn' && nested.succeeded),
        ]),
      );
    for (const space of spaces) {
      const guards: quorate.Comparison[] = [];
      const inside = async (guard: quorate.Comparison): Promise<void> => {
        guards.push(guard);
        assert.deepEqual(new Set(await verdicts(guard)), new Set([true]));
      };
      await run(use(space, inside));
      for (const guard of guards) assert.deepEqual(new Set(await verdicts(guard)), new Set([false]));
    }
  });
}

function hasLargeValue(found: unknown): boolean {
  if (found instanceof Uint8Array) return found.length >= 1_000;
  return typeof found === 'object' && found !== null && Object.values(found).some(hasLargeValue);
}

/* ---- the keys of other contenders -------------------------------------------------------------------------------- */

const DRAWN = 0x694d77aa9e38260fn;
const TIME = '1799418025000000000';

interface Rival {
  readonly path: string;
  /** The lease that it holds the lock with. Absent if that is not granted yet, or has ended. */
  readonly lease?: bigint;
  readonly key: 'on its lease' | 'on another lease' | 'edited';
}

const RIVALS: Readonly<Record<string, Rival>> = {
  'a mutex of Go': { path: DRAWN.toString(16), lease: DRAWN, key: 'on its lease' },
  'a chosen lease': { path: '17', lease: 0x17n, key: 'on its lease' },
  'a negative lease': { path: '-1a', lease: -26n, key: 'on its lease' },
  'a negative lease in the lock service': { path: 'ffffffffffffffe6', lease: -26n, key: 'on its lease' },
  'a candidate of npm’s etcd3': { path: String(DRAWN), lease: DRAWN, key: 'on its lease' },
  'a waiter in the lock service': { path: DRAWN.toString(16), key: 'on another lease' },
  'a waiter with a chosen lease': { path: '17', lease: 0x17n, key: 'on another lease' },
  'a waiter with a negative lease': { path: 'ffffffffffffffe6', lease: -26n, key: 'on another lease' },
  'an edited key with a chosen lease': { path: '17', lease: 0x17n, key: 'edited' },
  'an edited key whose lease has ended': { path: DRAWN.toString(16), key: 'edited' },
  'a writer of Go': { path: `write/${TIME}`, lease: DRAWN, key: 'on its lease' },
  'an edited writer': { path: `write/${TIME}`, key: 'edited' },
};

for (const [name, { path, lease, key }] of Object.entries(RIVALS)) {
  test(`[safety] the locks wait for ${name}, also among data`, async (t) => {
    const { cluster, client, other } = await start(t);
    const id = lease && (await other.lease.grant(600_000, { id: lease })).id;
    const put = async (prefix: string): Promise<void> => {
      await other.kv.put(`${prefix}before`, '');
      await other.kv.put(prefix + path, '', key === 'on its lease' ? { lease: id } : { ttlMs: 600_000 });
      if (key === 'edited') await other.kv.put(prefix + path, 'edited');
      await other.kv.put(`${prefix}18`, '', { ttlMs: 600_000 });
    };
    const holders = path.startsWith('write/') ? [mutex, reader, writer] : [mutex, reader, writer, candidate];
    for (const [at, create] of holders.entries()) {
      await put(`${at}/`);
      const holder = create(await quorate.openSession(client), String(at));
      await assert.rejects(holder.enter({ timeoutMs: 0 }), quorate.LockHeldError);
      await assert.rejects(holder.enter(soon), expires);
      await Promise.all([holder.enter(soon), other.kv.delete(`${at}/${path}`)]);
    }
    await put(`${NAME}/partition/0/`);
    const started: unknown[] = [];
    follow(quorate.sharePartitions(client, NAME, 1, () => started.push(0), { onError: () => undefined }));
    await cluster.advance('3s');
    assert.equal(started.length, 0);
    await other.kv.delete(`${NAME}/partition/0/${path}`);
    await cluster.until(() => started.length > 0, { within: '3s' });
  });
}

test('[safety] a semaphore counts an edited permit, and the permits behind a crowd of data', async (t) => {
  const { client, other } = await start(t);
  const session = await quorate.openSession(client);
  const pool = quorate.createSemaphore(session, NAME, 2);
  const held = [await pool.acquire(), await pool.acquire()];
  await other.kv.put(held[0]?.key ?? '', 'edited');
  for (let at = 0; at < 20; at++) await other.kv.put(`${NAME}/permits/2/${at}`, '');
  await other.kv.put(`${NAME}/permits/1/notes`, '');
  await assert.rejects(pool.acquire({ timeoutMs: 0 }), quorate.LockHeldError);
  await assert.rejects(pool.acquire(soon), expires);
  await assert.rejects(quorate.createSemaphore(session, NAME, 3).acquire(), /in use with a limit of 2/);
  await Promise.all([pool.acquire(soon), held[0]?.release()]);
});
