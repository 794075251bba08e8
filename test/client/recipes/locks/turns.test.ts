/** Contenders of one session take turns, and holds end with their block. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getEventListeners } from 'node:events';
import { testCluster } from 'quorate/testing';
import * as quorate from '../../../../client/index.js';
import { errorOf } from '../../../../common/api/errors.js';
import { errorOfCall, follow } from '../../client-of.js';
import { turn } from '../../manual-clock.js';
import { modelCluster } from '../../model-client.js';

const { createElection, createMutex, createRwMutex, LockLostError, openSession, resumeElection } = quorate;

async function oneSession() {
  const cluster = modelCluster();
  const session = await openSession(cluster.client);
  const passes = async (guard: quorate.Comparison) => (await cluster.client.kv.txn().if(guard).commit()).succeeded;
  return { cluster, session, passes, mutex: () => createMutex(session, '/lock') };
}

test('[safety] mutexes of one session hold etcd’s key one after the other, each with a new token', async () => {
  const { cluster, session, passes, mutex } = await oneSession();
  const [a, b, c] = [mutex(), mutex(), mutex()];
  const [ofA, ofB, ofC] = [follow(a.lock()), follow(b.lock()), follow(c.lock())];
  await turn();
  assert.deepEqual([ofA.state, ofB.state, ofC.state], ['ok', 'open', 'open']);
  assert.equal((await errorOfCall(mutex().tryLock())).message, 'mutex: Locked by another session');
  const guardOfA = a.isOwner();
  await a.unlock();
  await turn();
  assert.deepEqual([ofB.state, ofC.state], ['ok', 'open']);
  assert.ok((ofB.value ?? 0) > (ofA.value ?? Infinity));
  assert.deepEqual([await passes(guardOfA), await passes(b.isOwner())], [false, true]);
  assert.deepEqual(cluster.keys(), [`/lock/${session.lease.toString(16)}`]);
});

test('a timeout and an abort leave the turns, and a lost session rejects all who wait', async () => {
  const { cluster, session, mutex } = await oneSession();
  const [holder, stop] = [mutex(), new AbortController()];
  await holder.lock();
  const calls = [{ timeoutMs: 5 }, { signal: stop.signal }, {}, {}, {}].map((wait) => follow(mutex().lock(wait)));
  stop.abort();
  await cluster.clock.pass(5);
  await holder.unlock();
  await turn();
  await cluster.expire(session.lease);
  await turn();
  assert.deepEqual(
    calls.map(({ error, state }) => error?.code ?? state),
    ['DeadlineExceeded', 'Canceled', 'ok', 'Unknown', 'Unknown'],
  );
  assert.equal(calls[4]?.error?.message, 'mutex: session is expired');
});

test('another session is not starved, and tryLock is not refused for a key that is being withdrawn', async () => {
  const { cluster, mutex } = await oneSession();
  const rival = createMutex(await openSession(cluster.client), '/lock');
  const first = await mutex().acquire();
  const [second, ofRival] = [follow(mutex().acquire()), follow(rival.lock())];
  await turn();
  await first.release();
  await turn();
  assert.deepEqual([second.state, ofRival.state], ['open', 'ok']);
  await rival.unlock();
  await turn();
  await second.value?.release();

  const stop = new AbortController();
  cluster.after = () => stop.abort();
  await assert.rejects(mutex().lock({ signal: stop.signal }), /request canceled/);
  await mutex().tryLock();
});

test('each acquire of one Lock is a hold of its own, and the session keeps nothing of it', async () => {
  const { cluster, session, mutex } = await oneSession();
  const shared = mutex();
  let inside = 0;
  const request = async (lock: quorate.Lock): Promise<void> => {
    await using held = await lock.acquire();
    assert.equal(++inside, 1);
    await turn();
    assert.ok(!held.signal.aborted);
    inside--;
  };
  await Promise.all([shared, shared, shared, mutex()].map(request));
  await request(createMutex(session, '/other'));
  assert.deepEqual(cluster.keys(), []);
  assert.deepEqual(Reflect.get(session, Symbol.for('quorate.hidden')), new Map());
  assert.deepEqual(getEventListeners(session.signal, 'abort'), []);
});

test('a release that fails is retried, since no caller is left to do it', async () => {
  const { cluster, mutex } = await oneSession();
  const held = await mutex().acquire();
  cluster.before = () => {
    cluster.before = undefined;
    throw errorOf('Timeout');
  };
  const releasing = follow(held.release());
  await cluster.clock.pass(1_000);
  assert.deepEqual([releasing.state, cluster.keys()], ['ok', []]);
});

test('the signal of a hold aborts when its key is deleted', async () => {
  const { cluster, mutex } = await oneSession();
  await using held = await mutex().acquire();
  const { signal } = held;
  await cluster.client.kv.delete(held.key);
  await turn();
  assert.ok(signal.reason instanceof LockLostError);
});

test('readers of one RwMutex share, and a writer waits for the last of them', async () => {
  const { session, passes } = await oneSession();
  const { read, write } = createRwMutex(session, '/rw');
  const [one, two] = await Promise.all([read.acquire(), read.acquire()]);
  const writing = follow(write.acquire());
  await one.release();
  await turn();
  assert.deepEqual([await passes(two.isOwner()), writing.state], [true, 'open']);
  await two.release();
  await turn();
  assert.equal(writing.state, 'ok');
});

test('elections of one session lead in turn, also after one was resumed', async () => {
  const { session } = await oneSession();
  const [a, b] = [createElection(session, '/e'), createElection(session, '/e')];
  const fencingToken = await a.campaign('a');
  const second = follow(b.campaign('b'));
  const resumed = resumeElection(session, '/e', { key: a.key ?? '', fencingToken });
  await turn();
  assert.deepEqual([a.leading, resumed.leading, second.state], [false, true, 'open']);
  await resumed.resign();
  await turn();
  assert.ok((second.value ?? 0) > fencingToken);
});

test('a block’s end unlocks, resigns and closes', async () => {
  const { cluster, session, mutex } = await oneSession();
  {
    await using held = mutex();
    await using idle = mutex();
    await using election = createElection(session, '/e');
    await using inner = await openSession(cluster.client);
    await Promise.all([held.lock(), election.campaign('a'), createMutex(inner, '/inner').lock()]);
    assert.deepEqual([cluster.keys().length, idle.held], [3, false]);
  }
  assert.deepEqual(cluster.keys(), []);
});

test('names that a namespace makes equal are one lock', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const session = await openSession(await cluster.client());
  await createMutex(session, 'app/lock').lock();
  const inside = { ...session, client: session.client.namespace('app/') };
  await assert.rejects(createMutex(inside, 'lock').tryLock(), /Locked by another/);
  await createMutex(inside, 'app/lock').tryLock();
});
