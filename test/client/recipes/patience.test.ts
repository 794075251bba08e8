/** One rule says which calls of recipes outlast an outage, and a signal ends each call that could take long. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import * as quorate from '../../../client/index.js';
import { follow } from '../client-of.js';

/** Prepares a call while the cluster is up. */
type Row = (session: quorate.Session) => Promise<(options: quorate.WaitOptions) => Promise<unknown>>;

const tasksOf = ({ client }: quorate.Session) => quorate.createTaskScheduler(client, 'tasks');
const registryOf = ({ client }: quorate.Session) => quorate.createServiceRegistry(client, 'service');
const endpoint = { id: 'a', address: 'a:80' };

const waitingOrReleasing: Readonly<Record<string, Row>> = {
  lock: async (session) => (options) => quorate.createMutex(session, 'm').lock(options),
  permit: async (session) => (options) => quorate.createSemaphore(session, 's', 1).acquire(options),
  campaign: async (session) => (options) => quorate.createElection(session, 'e').campaign('', options),
  exclusively: async (session) => (options) => quorate.exclusively(session.client, 'm', () => 0, options),
  transact: async (session) => (options) => quorate.transact(session.client, (stm) => stm.put('k', ''), options),
  'transact with a read': async (session) => (options) =>
    quorate.transact(session.client, (stm) => stm.get('k'), options),
  wait: async (session) => (options) => quorate.createBarrier(session.client, 'b').wait(options),
  enter: async (session) => (options) => quorate.createDoubleBarrier(session, 'd', 1).enter(options),
  dequeue: async ({ client }) => {
    const queue = quorate.createQueue(client, 'q');
    await queue.enqueue('');
    return (options) => queue.dequeue(options);
  },
  release: async (session) => (await quorate.createMutex(session, 'm').acquire()).release,
  unlock: async (session) => {
    const mutex = quorate.createMutex(session, 'm');
    await mutex.lock();
    return mutex.unlock;
  },
  resign: async (session) => {
    const election = quorate.createElection(session, 'e');
    await election.campaign('');
    return election.resign;
  },
};

const others: Readonly<Record<string, Row>> = {
  enqueue: async (session) => (options) => quorate.createQueue(session.client, 'q').enqueue('', options),
  hold: async (session) => (options) => quorate.createBarrier(session.client, 'b').hold(options),
  leaderOf: async (session) => (options) => quorate.leaderOf(session.client, 'e', options),
  list: async (session) => (options) => registryOf(session).list(options),
  register: async (session) => (options) => registryOf(session).register(endpoint, options),
  schedule: async (session) => (options) => tasksOf(session).schedule('a', 1, options),
  cancel: async (session) => (options) => tasksOf(session).cancel('a', options),
  update: async (session) => {
    const registration = await registryOf(session).register(endpoint, { ttlMs: 600_000 });
    return (options) => registration.update(endpoint, options);
  },
  report: async ({ client }) => {
    const work = await quorate.startWork(client, 'w', { ttlMs: 600_000 });
    return (options) => work.report(100, '', options);
  },
};

for (const [name, prepare] of Object.entries({ ...waitingOrReleasing, ...others })) {
  const outlasts = name in waitingOrReleasing;
  test(`${name} ${outlasts ? 'outlasts' : 'fails in'} an outage, and ends with its signal`, async () => {
    for (const isAborted of [false, true]) {
      await using cluster = await testCluster({ members: 2, seed: 1 });
      const call = await prepare(await quorate.openSession(await cluster.client(), { ttlMs: 600_000 }));
      const stop = new AbortController();
      cluster.kill('follower');
      const outcome = follow(call({ signal: stop.signal }));
      await cluster.advance(100);
      if (isAborted) stop.abort();
      await cluster.advance(isAborted ? '2s' : '30s');
      const expected = isAborted ? 'Canceled' : outlasts ? undefined : 'Unavailable';
      assert.equal(outcome.error?.code, expected);
      cluster.heal();
      await cluster.advance('10s');
      assert.equal(outcome.state, expected === undefined ? 'ok' : 'failed');
    }
  });
}

test('[safety] a commit that an outage leaves in doubt applies once, and a release outlasts its timeout', async () => {
  await using cluster = await testCluster({ members: 2, seed: 1 });
  const client = await cluster.client();
  const held = await quorate.createMutex(await quorate.openSession(client, { ttlMs: 600_000 }), 'm').acquire();
  cluster.kill('follower');
  const committing = follow(quorate.transact(client, (stm) => stm.put('k', '')));
  const releasing = follow(held.release({ timeoutMs: 1_000 }));
  await cluster.advance('30s');
  assert.match(releasing.error?.message ?? '', /release goes on, but has not ended within 1000 ms/);
  cluster.heal();
  await cluster.advance('10s');
  const { kvs } = await client.kv.get('k', { fromKey: true });
  assert.deepEqual([committing.state, kvs.map(({ version }) => version)], ['ok', [1]]);
});
