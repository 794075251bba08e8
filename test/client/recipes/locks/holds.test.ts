/** How a hold ends: what its signal says, and what a release does when it is slow or refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as quorate from '../../../../client/index.js';
import { errorOf } from '../../../../common/api/errors.js';
import { toText } from '../../../../common/base/bytes.js';
import { follow } from '../../client-of.js';
import { turn } from '../../manual-clock.js';
import { type ModelCluster, modelCluster } from '../../model-client.js';
import { HOLDERS } from '../holders.js';

const COMPACTED = Object.assign(errorOf('Compacted'), { compactRevision: 1 });

async function stage() {
  const cluster = modelCluster();
  return { cluster, client: cluster.client, session: await quorate.openSession(cluster.client) };
}

/** Holds up the next request, until the returned function is called. */
function delayNext(cluster: ModelCluster): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  cluster.before = () => ((cluster.before = undefined), promise);
  return resolve;
}

type End = (given: Awaited<ReturnType<typeof stage>>, held: quorate.HeldLock) => unknown;

const ENDS: readonly (readonly [RegExp, End])[] = [
  [/request canceled$/, (_, held) => held.release()],
  [/its key was deleted$/, ({ client }, { key }) => client.kv.delete(key)],
  [/because its lease was revoked$/, ({ client, session }) => client.lease.revoke(session.lease)],
  [/because its lease expired$/, ({ cluster, session }) => cluster.expireUnheard(session.lease)],
  [/its session has ended$/, ({ session }) => session.orphan()],
];

test('the signal of a hold says why it has ended, and aborts also if it is first read afterwards', async () => {
  for (const [why, end] of ENDS) {
    for (const isReadEarly of [true, false]) {
      const given = await stage();
      const held = await quorate.createMutex(given.session, 'job').acquire();
      if (isReadEarly) assert.ok(!held.signal.aborted);
      await turn();
      await end(given, held);
      const { signal } = held;
      await turn();
      assert.match(String(signal.reason), isReadEarly ? why : /is lost|canceled/);
    }
  }
});

test('a hold outlasts a compaction of its watch, but not a refusal', async () => {
  const { cluster, session } = await stage();
  const failures = [COMPACTED, errorOf('PermissionDenied')];
  cluster.beforeWatch = () => {
    throw failures.shift() ?? assert.fail();
  };
  const { signal } = await quorate.createMutex(session, 'job').acquire();
  await turn();
  assert.match(String(signal.reason), /can no longer be watched: .*permission denied/);
});

for (const [name, create] of Object.entries(HOLDERS)) {
  test(`[safety] ${name}: a caller whose release is refused stays inside, and may try again`, async () => {
    const { cluster, session } = await stage();
    const holder = create(session, 'job');
    const token = await holder.enter();
    const next = follow(holder.enter());
    await turn();
    cluster.before = () => Promise.reject(errorOf('PermissionDenied'));
    await assert.rejects(holder.leave(), { code: 'PermissionDenied' });
    cluster.before = undefined;
    await turn();
    assert.deepEqual([holder.state().token, holder.state().held, next.state], [token, true, 'open']);
    await holder.leave();
    await turn();
    assert.equal(next.state, 'ok');
  });

  test(`${name}: a second release waits for the first, and the argument of a listener is no option`, async () => {
    const { cluster, session } = await stage();
    const holder = create(session, 'job');
    for (const given of [new Event('abort'), 'SIGTERM', null, Object.assign(new Error(), { signal: 'SIGTERM' })]) {
      await holder.enter();
      const pass = delayNext(cluster);
      const [first, second] = [follow(holder.leave(given)), follow(holder.leave())];
      await turn();
      assert.deepEqual([first.state, second.state], ['open', 'open']);
      pass();
      await turn();
      assert.deepEqual([first.state, cluster.keys()], ['ok', []]);
    }
  });

  test(`${name}: a release deletes the key of an orphaned session, and ends when its session does`, async () => {
    const { cluster, client, session } = await stage();
    const other = await quorate.openSession(client);
    const [orphaned, cutOff] = [create(session, 'job'), create(other, 'job')];
    await orphaned.enter();
    session.orphan();
    await orphaned.leave();
    await turn();
    assert.deepEqual(cluster.keys(), []);
    await cutOff.enter();
    cluster.before = () => Promise.reject(errorOf('NoLeader'));
    const leaving = follow(cutOff.leave());
    await turn();
    await cluster.expire(other.lease);
    await cluster.clock.pass(1_000);
    assert.equal(leaving.state, 'ok');
  });

  test(`${name}: a claim that is applied twice has one key`, async () => {
    const { cluster, session } = await stage();
    cluster.after = () => {
      cluster.after = undefined;
      throw errorOf('Timeout', true);
    };
    const holder = create(session, 'job');
    const entering = follow(holder.enter());
    await cluster.clock.pass(200);
    const { kvs } = await session.client.kv.get('job/', { prefix: true });
    assert.deepEqual(
      kvs.map(({ createRevision }) => createRevision),
      [entering.value],
    );
  });
}

test('a waiter of a semaphore that gives up leaves no key, although its claim was applied twice', async () => {
  const { cluster, session } = await stage();
  const semaphore = quorate.createSemaphore(session, 'job', 1);
  const { key } = await semaphore.acquire();
  cluster.after = () => {
    cluster.after = undefined;
    throw errorOf('Timeout', true);
  };
  follow(semaphore.acquire({ timeoutMs: 500 }));
  await cluster.clock.pass(500);
  assert.deepEqual(cluster.keys(), [key]);
});

test('[safety] the users of a semaphore must agree, however their numbers sort', async () => {
  const { session } = await stage();
  const numbers = [1, 2, 9, 10, 20, 100];
  for (const permits of numbers) {
    await using _held = await quorate.createSemaphore(session, 'job', permits).acquire();
    for (const other of numbers.filter((each) => each !== permits))
      await assert.rejects(quorate.createSemaphore(session, 'job', other).acquire(), { code: 'FailedPrecondition' });
  }
});

test('[safety] a late proclamation or an old token does not touch the next leader of the session', async () => {
  const { cluster, session } = await stage();
  const election = quorate.createElection(session, 'job');
  const fencingToken = await election.campaign('first');
  const pass = delayNext(cluster);
  const proclaiming = follow(election.proclaim('late'));
  await turn();
  await election.resign();
  const campaigning = election.campaign('second');
  await turn();
  pass();
  await campaigning;
  await turn();
  await quorate.resumeElection(session, 'job', { key: election.key ?? '', fencingToken }).resign();
  assert.match(String(proclaiming.error), /not leader/);
  assert.deepEqual([election.leading, toText((await election.leader()).value)], [true, 'second']);
});

test('a candidate has its key and token while it waits, and a proclamation keeps its lease', async () => {
  const { client, session } = await stage();
  const rival = quorate.createElection(await quorate.openSession(client), 'job');
  await rival.campaign('rival');
  const election = quorate.createElection(session, 'job');
  const campaigning = election.campaign('me');
  await turn();
  const waiting = [election.key, election.fencingToken, election.leading];
  assert.throws(() => election.isLeader(), /not leader/);
  await rival.resign();
  assert.deepEqual(waiting, [`job/${session.lease.toString(16)}`, await campaigning, false]);
  await election.proclaim('still me');
  assert.equal((await election.leader()).lease, session.lease);
});

test('a later run with the same lease publishes its own value, but a mutex keeps the value', async () => {
  const { client, session } = await stage();
  const again = () => quorate.openSession(client, { lease: session.lease });
  for (const value of ['a', 'b', 'c']) {
    await quorate.createElection(await again(), 'job').campaign(value);
    await quorate.createMutex(await again(), 'job').lock();
    assert.equal(toText((await quorate.leaderOf(client, 'job')).value), value);
  }
  const { key } = await quorate.leaderOf(client, 'job');
  await client.kv.put(key, 'edited');
  await quorate.createMutex(await again(), 'job').lock();
  const { value, lease } = await quorate.leaderOf(client, 'job');
  assert.deepEqual([toText(value), lease], ['edited', session.lease]);
});

test('an observer is told again after a restore but not after a compaction, and ends at a refusal', async () => {
  const { cluster, client, session } = await stage();
  await quorate.createElection(session, 'job').campaign('me');
  const failures = [COMPACTED, errorOf('ClusterIDMismatch'), errorOf('PermissionDenied')];
  cluster.beforeWatch = () => {
    throw failures.shift() ?? assert.fail();
  };
  const toldAt: number[] = [];
  const observe = async (): Promise<void> => {
    for await (const _ of quorate.observeLeader(client, 'job')) toldAt.push(failures.length);
  };
  await assert.rejects(observe(), { code: 'PermissionDenied' });
  assert.deepEqual(toldAt, [3, 1]);
});
