/** The semaphore in a test cluster. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { testCluster } from 'quorate/testing';
import { createSemaphore, type HeldLock, LockHeldError, LockLostError, openSession } from '../../../../client/index.js';
import { createChance } from '../../../../test-kit/testing/simulated/random.js';
import { follow } from '../../client-of.js';

async function start(t: TestContext) {
  const cluster = await testCluster({ members: 1, seed: 1 });
  t.after(() => cluster.close());
  const session = async () => openSession((await cluster.client()).namespace('app/'), { ttlMs: 5_000 });
  return { cluster, session };
}

test('[safety] exactly the oldest callers hold the permits, whichever of them releases or gives up', async (t) => {
  const { cluster, session } = await start(t);
  const sessions = [await session(), await session(), await session()];
  for (const permits of [1, 2, 5]) {
    const chance = createChance(permits);
    const queue: { readonly stop: AbortController; readonly call: ReturnType<typeof follow<HeldLock>> }[] = [];
    const leave = async (at: number): Promise<void> => {
      const [caller] = queue.splice(at, 1);
      caller?.stop.abort();
      await caller?.call.value?.release();
    };
    for (let step = 0; step < 80 || queue.length > 0; step++) {
      if (step < 80 && chance.happens(0.6)) {
        const stop = new AbortController();
        const semaphore = createSemaphore(chance.pick(sessions), 'pool', permits);
        queue.push({ stop, call: follow(semaphore.acquire({ signal: stop.signal })) });
      } else {
        await leave(chance.below(0, chance.happens(0.7) ? permits : queue.length));
      }
      await cluster.settle();
      await cluster.until(() => queue.slice(0, permits).every(({ call }) => call.state === 'ok'), { within: '1s' });
      assert.deepEqual(
        queue.map(({ call }) => call.state),
        queue.map((_, at) => (at < permits ? 'ok' : 'open')),
      );
    }
  }
});

test('a dead holder frees its permit, and a dead waiter takes up no more than one', async (t) => {
  const { cluster, session } = await start(t);
  const [holder, waiter, live] = [await session(), await session(), await session()];
  const dead = await createSemaphore(holder, 'pool', 3).acquire();
  const semaphore = createSemaphore(live, 'pool', 3);
  const own = [await semaphore.acquire(), await semaphore.acquire()];
  follow(createSemaphore(waiter, 'pool', 3).acquire());
  await cluster.settle();
  const calls = [1, 2, 3].map(() => follow(semaphore.acquire()));
  await cluster.settle();
  cluster.kill(holder.client);
  cluster.kill(waiter.client);
  for (const held of own) await held.release();
  await cluster.settle();
  assert.deepEqual(
    calls.map(({ state }) => state),
    ['ok', 'open', 'open'],
  );
  await cluster.advance('6s');
  assert.deepEqual(
    calls.map(({ state }) => state),
    ['ok', 'ok', 'ok'],
  );
  assert.equal((await live.client.kv.txn().if(dead.isOwner()).commit()).succeeded, false);
});

test('lock, tryLock, unlock and the signal behave as those of a mutex', async (t) => {
  const { cluster, session } = await start(t);
  const [one, other] = [await session(), await session()];
  const [a, b] = [createSemaphore(one, 'pool', 2), createSemaphore(one, 'pool', 2)];
  const token = await a.tryLock();
  const held = await createSemaphore(other, 'pool', 2).acquire({ timeoutMs: 0 });
  await assert.rejects(b.tryLock(), LockHeldError);
  await assert.rejects(b.acquire({ timeoutMs: 50 }), /no permit of the semaphore pool was acquired within 50 ms/);
  const waiting = b.lock();
  await cluster.settle();
  assert.deepEqual([a.fencingToken, a.held, b.held], [token, true, false]);
  await other.close();
  assert.ok(held.signal.reason instanceof LockLostError);
  assert.ok((await waiting) > held.fencingToken);
  await a.unlock();
  assert.ok((await a.lock()) > token);
  assert.equal((await one.client.text.list('pool/')).count, 2);
});

test('another number of permits is rejected while the semaphore is in use', async (t) => {
  const { session } = await start(t);
  const own = await session();
  const held = await createSemaphore(own, 'pool', 2).acquire();
  for (const permits of [1, 3, 20]) {
    const message = new RegExp(`the semaphore pool is in use with a limit of 2, but this caller gave ${permits};`);
    await assert.rejects(createSemaphore(own, 'pool', permits).acquire(), { code: 'FailedPrecondition', message });
  }
  assert.equal((await own.client.text.list('pool/')).count, 1);
  await held.release();
  await createSemaphore(own, 'pool', 3).acquire();
  for (const permits of [0, 1.5, NaN, '2']) {
    assert.throws(() => createSemaphore(own, 'pool', permits as number), /must be a whole number above 0/);
  }
});

test('[safety] an older key holds its permit wherever its name sorts', async (t) => {
  const { cluster, session } = await start(t);
  const { client, lease } = await session();
  const keys = ['9', '0', '8', '7'].map((digit) => `pool/permits/2/${digit.repeat(19)}-${lease.toString(16)}`);
  for (const key of keys) await client.kv.put(key, '', { lease });
  const call = follow(createSemaphore(await session(), 'pool', 2).acquire());
  for (const key of keys.toReversed().slice(0, 3)) {
    await cluster.settle();
    assert.equal(call.state, 'open');
    await client.kv.delete(key);
  }
  await cluster.until(() => call.state === 'ok', { within: '1s' });
});
