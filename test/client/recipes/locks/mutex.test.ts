/** A mutex on the model of the store: what happens between two of its steps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMutex, type Lock } from '../../../../client/recipes/locks/mutex.js';
import { Scope } from '../../../../client/scope/scope.js';
import { claim } from '../../../../client/recipes/locks/lock-queue.js';
import { openSession } from '../../../../client/recipes/session.js';
import { op } from '../../../../client/txn.js';
import { errorOf } from '../../../../common/api/errors.js';
import { benchOf, errorOfCall, follow } from '../../client-of.js';
import { turn } from '../../manual-clock.js';
import { modelCluster } from '../../model-client.js';
import { okAnswer } from '../../scripted-link.js';

async function contenders(count: number) {
  const cluster = modelCluster();
  const sessions = await Promise.all(Array.from({ length: count }, () => openSession(cluster.client)));
  const mutexes = sessions.map((session) => createMutex(session, '/lock'));
  return { cluster, sessions, mutexes };
}

test('the keys are etcd’s, and each waits for the one just before it', async () => {
  const { cluster, sessions, mutexes } = await contenders(3);
  const [a, b, c] = mutexes as [(typeof mutexes)[0], (typeof mutexes)[0], (typeof mutexes)[0]];
  const tokenOfA = await a.lock();
  const lockingB = b.lock();
  await turn();
  const lockingC = follow(c.lock());
  await turn();
  assert.deepEqual(
    cluster.keys(),
    sessions.map(({ lease }) => `/lock/${lease.toString(16)}`),
  );
  await a.unlock();
  const tokenOfB = await lockingB;
  await turn();
  assert.equal(lockingC.state, 'open');
  assert.ok(tokenOfB > tokenOfA, 'fencing tokens grow');
  await b.unlock();
  await turn();
  assert.equal(lockingC.state, 'ok');
  assert.ok(c.held && !b.held);
});

test('a waiter whose session expires gets the error, and those behind it wait for the holder', async () => {
  const { cluster, sessions, mutexes } = await contenders(3);
  await mutexes[0]?.lock();
  const waiting = mutexes.slice(1).map((mutex) => {
    return follow(mutex.lock());
  });
  await turn();
  await cluster.expire(sessions[1]?.lease ?? 0n);
  await turn();
  assert.equal(waiting[0]?.error?.message, 'mutex: session is expired');
  assert.equal(waiting[1]?.state, 'open', 'the holder still holds');
  await mutexes[0]?.unlock();
  await turn();
  assert.equal(waiting[1]?.state, 'ok');
});

test('a waiter that has not noticed its lease’s end finds its key gone in its turn (etcd #11456)', async () => {
  const { cluster, sessions, mutexes } = await contenders(2);
  await mutexes[0]?.lock();
  const waiting = follow(mutexes[1]?.lock() ?? assert.fail());
  await turn();
  await cluster.expireUnheard(sessions[1]?.lease ?? 0n);
  await mutexes[0]?.unlock();
  await turn();
  assert.equal(waiting.error?.message, 'mutex: session is expired');
  assert.deepEqual(cluster.keys(), []);
});

test('a holder that has not noticed its lease’s end is held off by the guard, not by its belief', async () => {
  const { cluster, sessions, mutexes } = await contenders(2);
  const [a, b] = mutexes as [(typeof mutexes)[0], (typeof mutexes)[0]];
  await a.lock();
  const lockingB = b.lock();
  await turn();
  await cluster.expireUnheard(sessions[0]?.lease ?? 0n);
  await lockingB;
  assert.ok(a.held && b.held, 'both believe it: a lock alone gives no mutual exclusion');
  const write = (owner: typeof a) => cluster.client.kv.txn().if(owner.isOwner()).then(op.put('x', '1')).commit();
  assert.equal((await write(a)).succeeded, false);
  assert.equal((await write(b)).succeeded, true);
});

test('unlocking twice says so', async () => {
  const { mutexes } = await contenders(1);
  await mutexes[0]?.lock();
  await mutexes[0]?.unlock();
  const error = await errorOfCall(mutexes[0]?.unlock() ?? assert.fail());
  assert.equal(error.message, 'mutex: lock has already been released');
});

test('tryLock leaves no key behind when another has it', async () => {
  const { cluster, mutexes } = await contenders(2);
  await mutexes[0]?.tryLock();
  const error = await errorOfCall(mutexes[1]?.tryLock() ?? assert.fail());
  assert.equal(error.message, 'mutex: Locked by another session');
  await turn();
  assert.equal(cluster.keys().length, 1);
});

test('a wait ends with its timeout or its signal, and takes its key along', async () => {
  const { cluster, mutexes } = await contenders(2);
  const b = mutexes[1] ?? assert.fail();
  await mutexes[0]?.lock();
  const timed = follow(b.lock({ timeoutMs: 500 }));
  await cluster.clock.pass(499);
  assert.equal(timed.state, 'open');
  await cluster.clock.pass(1);
  assert.equal(timed.error?.message, 'quorate: the lock /lock was not acquired within 500 ms');
  assert.equal(cluster.keys().length, 1);
  const controller = new AbortController();
  const aborted = follow(b.lock({ signal: controller.signal }));
  await turn();
  controller.abort('enough');
  await turn();
  assert.equal(aborted.error?.message, 'etcdserver: request canceled');
  assert.equal(cluster.keys().length, 1);
  assert.equal((await errorOfCall(b.lock({ signal: controller.signal }))).code, 'Canceled');
});

test('an answer that is lost loses no key: the claim is asked again and finds itself', async () => {
  const { cluster, mutexes } = await contenders(1);
  let lost = 0;
  cluster.after = () => {
    if (lost++ === 0) throw errorOf('Timeout', true);
  };
  const locking = follow(mutexes[0]?.lock() ?? assert.fail());
  await cluster.clock.pass(1_000);
  assert.equal(locking.state, 'ok');
  assert.equal(cluster.keys().length, 1);
});

test('given up during the claim: the key that appears later is taken back, then locking works anew', async () => {
  const { cluster, mutexes } = await contenders(1);
  const mutex = mutexes[0] ?? assert.fail();
  let release: () => void = () => undefined;
  const held = new Promise<void>((resolve) => (release = resolve));
  cluster.before = () => held;
  const controller = new AbortController();
  const aborted = follow(mutex.lock({ signal: controller.signal }));
  await turn();
  controller.abort();
  await turn();
  assert.equal(aborted.state, 'failed', 'the caller is not kept waiting');
  const again = follow(mutex.lock());
  cluster.before = undefined;
  release();
  await turn();
  assert.equal(again.state, 'ok');
  assert.equal(cluster.keys().length, 1);
  assert.ok(mutex.held);
});

test('a session that is closed locks nothing', async () => {
  const { sessions, mutexes } = await contenders(2);
  await mutexes[0]?.lock();
  const waiting = follow(mutexes[1]?.lock() ?? assert.fail());
  await turn();
  await sessions[1]?.close();
  await turn();
  assert.equal(waiting.error?.message, 'mutex: session is expired');
  assert.equal((await errorOfCall(mutexes[1]?.lock() ?? assert.fail())).message, 'mutex: session is expired');
});

/* ---- several sessions of one lease ------------------------------------------------------------------------------ */

async function ofOneLease() {
  const { cluster, sessions, mutexes } = await contenders(2);
  const session = await openSession(cluster.client, { lease: sessions[0]?.lease });
  const [rival, held] = [mutexes[1] ?? assert.fail(), mutexes[0] ?? assert.fail()];
  return { cluster, session, rival, held, other: createMutex(session, '/lock') };
}

test('[safety] a lock that is held stays when its lease asks for it again and gives up', async () => {
  const { cluster, held, other } = await ofOneLease();
  const token = await held.lock();
  const giveUp = async (mutex: Lock, during?: 'claim'): Promise<void> => {
    const controller = new AbortController();
    if (during === 'claim') cluster.before = () => controller.abort();
    const locking = follow(mutex.lock({ signal: controller.signal }));
    if (during === undefined) controller.abort();
    await turn();
    assert.equal(locking.error?.code, 'Canceled');
    cluster.before = undefined;
  };
  for (const mutex of [other, held]) {
    await giveUp(mutex);
    await giveUp(mutex, 'claim');
  }
  assert.ok(held.held && !other.held);
  assert.equal(await other.tryLock(), token, 'the same lease again is the same acquisition');
  assert.equal(cluster.keys().length, 1);
  const { succeeded } = await cluster.client.kv.txn().if(held.isOwner()).then(op.put('x', '1')).commit();
  assert.ok(succeeded);
});

test('[safety] a mutex that put the key and gives up leaves it to another that has won by it meanwhile', async () => {
  const { cluster, held: first, other } = await ofOneLease();
  const controller = new AbortController();
  cluster.after = () => {
    cluster.after = undefined;
    controller.abort();
    // The next request is the one that takes the key back.
    cluster.before = async () => {
      cluster.before = undefined;
      await other.lock();
    };
  };
  assert.equal((await errorOfCall(first.lock({ signal: controller.signal }))).code, 'Canceled');
  await turn();
  assert.ok(other.held);
  assert.equal(cluster.keys().length, 1);
});

test('a mutex that waits by the key of another mutex keeps waiting when that gives up, and gets the lock', async () => {
  const { cluster, rival, held: first, other } = await ofOneLease();
  await rival.lock();
  const waiting = follow(first.lock({ timeoutMs: 500 }));
  await turn();
  const joined = follow(other.lock());
  await turn();
  assert.equal(cluster.keys().length, 2);
  await cluster.clock.pass(500);
  assert.deepEqual([waiting.state, joined.state], ['failed', 'open']);
  assert.equal(cluster.keys().length, 2, 'it has a key of its own now');
  await rival.unlock();
  await turn();
  assert.equal(joined.state, 'ok');
  await other.unlock();
  assert.deepEqual(cluster.keys(), []);
});

test('a waiting mutex keeps its place when another of its lease tries and leaves', async () => {
  const { cluster, rival, held: first, other } = await ofOneLease();
  await rival.lock();
  const waiting = follow(first.lock());
  await turn();
  assert.equal((await errorOfCall(other.tryLock())).message, 'mutex: Locked by another session');
  await turn();
  assert.equal(cluster.keys().length, 2);
  await rival.unlock();
  await turn();
  assert.equal(waiting.state, 'ok');
});

test('a key whose first answers were lost is known as the own: it is one request that is sent again', async () => {
  const { client, sent, clock } = await benchOf();
  const claiming = claim(
    Scope.until(client, new AbortController().signal),
    { lease: 5n },
    '/lock/',
    '/lock/5',
    null,
    {},
  );
  const numbers = new Set<number>();
  for (let second = 0; second < 20; second++) {
    for (const { requests } of await sent()) for (const { number } of requests) numbers.add(number);
    await clock.pass(1_000);
  }
  assert.equal(numbers.size, 1);
  for (let seen = await sent(); ; seen = await sent()) {
    const [last] = seen;
    last?.answerAll((request) => {
      const answer = okAnswer(request);
      if (!answer.ok || 'truncated' in answer || answer.result.op !== 'kv.txn') return answer;
      const { revision } = answer.result.body;
      const responses = [
        { put: { revision, prev_kv: null, lease: 0n } },
        { range: { revision, kvs: [], more: false, count: 0 } },
      ];
      return { ...answer, result: { op: 'kv.txn', body: { revision, succeeded: true, responses } } };
    });
    if (last !== undefined) break;
    await clock.pass(1_000);
  }
  assert.equal((await claiming).position.found, false);
});
