/** Locks and elections, those of etcd's API too, in an outage and when answers come late. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import { contend } from '../../../../server/cluster-client/lock-by-lease.js';
import {
  createElection,
  createMutex,
  createRwMutex,
  createSemaphore,
  type Client,
  type Lock,
  openSession,
  type Session,
} from '../../../../client/index.js';
import { routeOf } from '../../../../common/operations/registry.js';
import { bytesOf } from '../../../store/kv-steps.js';
import { follow } from '../../client-of.js';
import { turn } from '../../manual-clock.js';
import { modelCluster } from '../../model-client.js';

const calls: Readonly<Record<string, (session: Session, signal: AbortSignal) => Promise<unknown>>> = {
  Lock: ({ client, lease }, signal) => contend(client, bytesOf('job'), lease, null, signal),
  Campaign: ({ client, lease }, signal) => contend(client, bytesOf('job'), lease, bytesOf('me'), signal),
  mutex: (session, signal) => createMutex(session, 'job').lock({ signal }),
  'write lock': (session, signal) => createRwMutex(session, 'job').write.lock({ signal }),
  election: (session, signal) => createElection(session, 'job').campaign('me', { signal }),
};

test('callers that give up without a quorum leave no key', async () => {
  await using cluster = await testCluster({ members: 2, seed: 1 });
  const [client, caller] = [await cluster.client(), new AbortController()];
  const starts = [];
  for (const call of Object.values(calls)) {
    const session = await openSession(client, { ttlMs: 600_000 });
    starts.push(() => follow(call(session, caller.signal)));
  }
  const { revision } = (await client.kv.get('job')).header;
  cluster.kill('follower');
  for (const start of starts) start();
  await cluster.advance('1s');
  caller.abort();
  await cluster.advance('70s');
  cluster.heal();
  await cluster.advance('10s');
  const { count, header } = await client.kv.get('job/', { prefix: true });
  assert.deepEqual([count, header.revision - revision], [0, 2 * starts.length], 'each key was put and deleted');
});

test('waiters that give up in an outage leave no key', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const caller = new AbortController();
  const open = () => openSession(client, { ttlMs: 600_000 });
  await createMutex(await open(), 'job').lock();
  for (const call of Object.values(calls)) call(await open(), caller.signal).catch(() => undefined);
  await cluster.settle();
  cluster.cutOff(client);
  caller.abort();
  await cluster.advance('15s');
  cluster.heal();
  await cluster.advance('5s');
  assert.equal((await client.kv.get('job/', { prefix: true })).count, 1);
});

/** A model whose clock jumps while `isLate` answers are on their way. */
function withLateAnswers(late_ms: number, isLate: () => boolean) {
  const cluster = modelCluster();
  const now_ms = cluster.clock.now_ms.bind(cluster.clock);
  let skipped_ms = 0;
  Object.assign(cluster.clock, { now_ms: () => now_ms() + skipped_ms });
  cluster.after = () => void (isLate() && (skipped_ms += late_ms));
  return cluster;
}

const withSemaphore: typeof calls = {
  ...calls,
  semaphore: (session, signal) => createSemaphore(session, 'job', 1).lock({ signal }),
};

for (const [name, call] of Object.entries(withSemaphore)) {
  test(`[safety] ${name}: whichever answer comes after the lease has ended, it grants nothing`, async () => {
    for (const isContested of [false, true]) {
      for (let late = 1, answers = 1; answers >= late - 1; late++) {
        answers = -Infinity;
        const cluster = withLateAnswers(18_000, () => {
          if (++answers === late) void cluster.expireUnheard(cluster.lastLease());
          return answers === late;
        });
        const [rival, session] = [await openSession(cluster.client), await openSession(cluster.client)];
        if (isContested) await call(rival, rival.signal);
        answers = 0;
        const outcome = follow(call(session, session.signal));
        await turn();
        await rival.close();
        await turn();
        assert.equal(outcome.state, answers >= late ? 'failed' : 'ok', `answer ${late}`);
      }
    }
  });

  test(`${name}: is granted although every answer is late`, async () => {
    const session = await openSession(withLateAnswers(1_500, () => true).client);
    await call(session, session.signal);
  });
}

test('[safety] a call that gives up during any request leaves the lock to another call with its lease', async () => {
  for (let at = 1, requests = 1; requests >= at - 1; at++) {
    const cluster = modelCluster();
    const { client } = cluster;
    const [rival, { lease, signal }] = [await openSession(client), await openSession(client)];
    await createMutex(rival, 'job').lock();
    const first = new AbortController();
    requests = 0;
    cluster.before = () => (++requests === at ? cluster.clock.pass(10).then(() => first.abort()) : undefined);
    follow(contend(client, bytesOf('job'), lease, null, first.signal));
    const second = contend(client, bytesOf('job'), lease, null, signal);
    await turn();
    await rival.close();
    const { key, revision } = await second;
    await cluster.clock.pass(10);
    await cluster.clock.pass(10);
    cluster.before = undefined;
    assert.equal((await client.kv.get(key)).kvs[0]?.createRevision, revision, `request ${at}`);
  }
});

const locks: Readonly<Record<string, (session: Session) => Lock>> = {
  mutex: (session) => createMutex(session, 'job'),
  'write lock': (session) => createRwMutex(session, 'job').write,
  semaphore: (session) => createSemaphore(session, 'job', 1),
};

/** Deletes the keys of a lease and puts them again, so that only their revisions differ. */
async function makeAgain({ kv }: Client, lease: bigint): Promise<void> {
  const { kvs } = await kv.get('job/', { prefix: true });
  for (const { key, value } of kvs.filter((each) => each.lease === lease)) {
    await kv.delete(key);
    await kv.put(key, value, { lease });
  }
}

for (const [name, create] of Object.entries(locks)) {
  test(`[safety] ${name}: whichever request finds its key made again, it does not take that for its own`, async () => {
    for (const isContested of [false, true]) {
      for (let at = 1, requests = 1; requests >= at - 1; at++) {
        const cluster = withLateAnswers(1_500, () => true);
        const { client } = cluster;
        const [rival, session] = [await openSession(client), await openSession(client)];
        if (isContested) await create(rival).lock();
        requests = 0;
        cluster.before = () => (++requests === at ? makeAgain(client, session.lease) : undefined);
        const outcome = follow(create(session).acquire());
        await turn();
        await rival.close();
        await turn();
        const { value: held } = outcome;
        if (held === undefined) continue;
        const wasMadeAgain = requests >= at;
        const { signal } = held;
        await turn();
        cluster.before = undefined;
        const isOwn = (await client.kv.get(held.key)).kvs[0]?.createRevision === held.fencingToken;
        assert.ok(isOwn || !wasMadeAgain, `request ${at} has granted a key that was gone`);
        assert.equal(signal.aborted, !isOwn, `request ${at}`);
      }
    }
  });
}

for (const [name, call] of Object.entries(calls)) {
  test(`${name}: takes one request when the lock is released, also between continents`, async () => {
    const cluster = withLateAnswers(600, () => true);
    const [rival, session] = [await openSession(cluster.client), await openSession(cluster.client)];
    const routes: string[] = [];
    cluster.before = (request) => void routes.push(routeOf(request));
    await createMutex(rival, 'job').lock();
    assert.deepEqual(routes, ['propose'], 'a free lock');
    const outcome = follow(call(session, session.signal));
    await turn();
    routes.length = 0;
    await rival.close();
    await turn();
    assert.deepEqual([outcome.state, routes], ['ok', ['readIndex']]);
  });

  test(`[safety] ${name}: fails if its key goes just after the holder's`, async () => {
    const cluster = modelCluster();
    const [rival, session] = [await openSession(cluster.client), await openSession(cluster.client)];
    await createMutex(rival, 'job').lock();
    const outcome = follow(call(session, session.signal));
    await turn();
    cluster.before = () => cluster.expireUnheard(session.lease);
    await rival.close();
    await turn();
    assert.match(outcome.error?.message ?? '', /session is expired/);
  });
}
