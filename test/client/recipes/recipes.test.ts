/** Reader-writer locks, barriers and queues on the model of the store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shutdownOf } from '../../../client/hidden.js';
import { createBarrier } from '../../../client/recipes/barrier.js';
import { createDoubleBarrier } from '../../../client/recipes/double-barrier.js';
import { createPriorityQueue } from '../../../client/recipes/priority-queue.js';
import { createQueue } from '../../../client/recipes/queue.js';
import { createRwMutex } from '../../../client/recipes/locks/rw-mutex.js';
import { openSession } from '../../../client/recipes/session.js';
import { errorOf } from '../../../common/api/errors.js';
import { toText } from '../../../common/base/bytes.js';
import { errorOfCall, follow } from '../client-of.js';
import { turn } from '../manual-clock.js';
import { modelCluster } from '../model-client.js';

test('readers share; a writer waits for all before it, and readers that come later wait for the writer', async () => {
  const { client, keys } = modelCluster();
  const session = await openSession(client);
  const [r1, r2, w, r3] = Array.from({ length: 4 }, () => createRwMutex(session, '/rw'));
  assert.ok(r1 && r2 && w && r3);
  await r1.read.lock();
  await r2.read.lock();
  const writing = follow(w.write.lock());
  await turn();
  const late = follow(r3.read.lock());
  await turn();
  assert.match(keys().join(' '), /^\/rw\/read\/\d+ \/rw\/read\/\d+ \/rw\/write\/\d+ \/rw\/read\/\d+$/);
  await r1.read.unlock();
  await turn();
  assert.equal(writing.state, 'open');
  await r2.read.unlock();
  await turn();
  assert.deepEqual([writing.state, late.state], ['ok', 'open']);
  await w.write.unlock();
  await turn();
  assert.equal(late.state, 'ok');
  assert.equal(
    (await errorOfCall(createRwMutex(session, '/rw').write.tryLock())).message,
    'mutex: Locked by another session',
  );
});

test('a barrier lets nobody pass while it stands, and is put up once', async () => {
  const { client } = modelCluster();
  const barrier = createBarrier(client, '/barrier');
  await barrier.wait();
  await barrier.hold();
  assert.match((await errorOfCall(barrier.hold())).message, /\/barrier is already held/);
  const waiting = [follow(barrier.wait()), follow(createBarrier(client, '/barrier').wait())];
  await turn();
  assert.deepEqual(
    waiting.map(({ state }) => state),
    ['open', 'open'],
  );
  await barrier.release();
  await turn();
  assert.deepEqual(
    waiting.map(({ state }) => state),
    ['ok', 'ok'],
  );
});

test('a double barrier: all begin together, all end together, one too many is refused', async () => {
  const { client, keys } = modelCluster();
  const sessions = await Promise.all(Array.from({ length: 4 }, () => openSession(client)));
  const barriers = sessions.map((session) => createDoubleBarrier(session, '/db', 3));
  const entering = barriers.slice(0, 2).map((barrier) => follow(barrier.enter()));
  await turn();
  assert.ok(entering.every(({ state }) => state === 'open'));
  await barriers[2]?.enter();
  await turn();
  assert.ok(entering.every(({ state }) => state === 'ok'));
  assert.equal((await errorOfCall(barriers[3]?.enter() ?? assert.fail())).message, 'too many clients');
  const leaving = barriers.slice(0, 2).map((barrier) => follow(barrier.leave()));
  await turn();
  assert.ok(leaving.every(({ state }) => state === 'open'));
  await barriers[2]?.leave();
  await turn();
  assert.ok(leaving.every(({ state }) => state === 'ok'));
  assert.deepEqual(keys(), []);
});

test('a process that has entered a double barrier and enters it again in vain is still in it', async () => {
  const { client, keys } = modelCluster();
  const sessions = await Promise.all([openSession(client), openSession(client)]);
  const [a, b] = sessions.map((session) => createDoubleBarrier(session, '/db', 2));
  assert.ok(a && b);
  await Promise.all([a.enter(), b.enter()]);
  const inside = keys();
  assert.match((await errorOfCall(a.enter())).message, /has already entered/);
  assert.deepEqual(keys(), inside);
});

test('a process that gives up while its key is being put into a double barrier is not counted in it', async () => {
  const cluster = modelCluster();
  const barrier = createDoubleBarrier(await openSession(cluster.client), '/db', 2);
  const answers: (() => void)[] = [];
  cluster.before = ({ op }) => (op === 'kv.txn' ? new Promise((resolve) => answers.push(resolve)) : undefined);
  const entering = follow(barrier.enter({ timeoutMs: 100 }));
  await turn();
  await cluster.clock.pass(100);
  assert.match(entering.error?.message ?? '', /participants entered the barrier \/db within 100 ms/);
  cluster.before = undefined;
  for (const answer of answers) answer();
  await turn();
  assert.deepEqual(cluster.keys(), []);
});

test('a process that dies in a double barrier is not waited for when the others leave', async () => {
  const { client, expire } = modelCluster();
  const sessions = await Promise.all([openSession(client), openSession(client)]);
  const [a, b] = sessions.map((session) => createDoubleBarrier(session, '/db', 2));
  assert.ok(a && b);
  await Promise.all([a.enter(), b.enter()]);
  const leaving = follow(a.leave());
  await turn();
  assert.equal(leaving.state, 'open');
  await expire(sessions[1]?.lease ?? 0n);
  await turn();
  assert.equal(leaving.state, 'ok');
});

test('a queue hands out each item once and in order, also to consumers that came first', async () => {
  const { client } = modelCluster();
  const queue = createQueue(client, '/q');
  const early = [queue.dequeue(), queue.dequeue()];
  await turn();
  for (const item of ['1', '2', '3', '4']) await queue.enqueue(item);
  const late = [await queue.dequeue(), await queue.dequeue()];
  const items = [...(await Promise.all(early)), ...late].map((bytes) => toText(bytes));
  assert.deepEqual(items.sort(), ['1', '2', '3', '4']);
  const ordered = createQueue(client, '/ordered');
  for (const item of ['1', '2', '3']) await ordered.enqueue(item);
  assert.equal(toText(await ordered.dequeue()), '1');
  assert.equal(toText(await ordered.dequeue()), '2');
});

test('an empty queue is waited for as long as the caller likes', async () => {
  const { client, clock } = modelCluster();
  const waiting = follow(createQueue(client, '/q').dequeue({ timeoutMs: 100 }));
  await clock.pass(100);
  assert.equal(waiting.error?.message, 'quorate: no item arrived in the queue /q within 100 ms');
});

test('of a priority queue the lowest comes first, and among equals the first that came', async () => {
  const { client, keys } = modelCluster();
  const queue = createPriorityQueue(client, '/pq');
  await queue.enqueue('c', 20);
  await queue.enqueue('a', 3);
  await queue.enqueue('b', 3);
  assert.deepEqual(
    keys().filter((key) => key.startsWith('/pq')),
    ['/pq/00020/0000000000000000', '/pq/00003/0000000000000000', '/pq/00003/0000000000000001'],
  );
  const taken = [await queue.dequeue(), await queue.dequeue(), await queue.dequeue()].map((bytes) => toText(bytes));
  assert.deepEqual(taken, ['a', 'b', 'c']);
  assert.match((await errorOfCall(queue.enqueue('x', 70_000))).message, /the priority is 70000; it must be/);
});

test('of two that take the same number in a priority queue one takes the next', async () => {
  const { client } = modelCluster();
  const queue = createPriorityQueue(client, '/pq');
  await Promise.all(['a', 'b', 'c'].map((item) => queue.enqueue(item, 1)));
  const taken = [await queue.dequeue(), await queue.dequeue(), await queue.dequeue()].map((bytes) => toText(bytes));
  assert.deepEqual(taken.sort(), ['a', 'b', 'c']);
});

test("a priority is from 0 to 65,535, a value is copied, and etcd's producers are told of each item", async () => {
  const { client, keys } = modelCluster();
  const queue = createPriorityQueue(client, 'q');
  for (const priority of [-1, 0.5, 65_536]) await assert.rejects(queue.enqueue('', priority), /must be a whole number/);
  const value = Buffer.from('a');
  const putting = [queue.enqueue('b', 65_535), queue.enqueue(value, 0)];
  value.fill(0);
  await Promise.all(putting);
  assert.deepEqual([await queue.dequeue(), await queue.dequeue()].map(toText), ['a', 'b']);
  assert.deepEqual(keys().toSorted(), ['__q/00000', '__q/65535']);
});

test('[safety] an item gets its place behind those that came after its producer had read', async () => {
  const cluster = modelCluster();
  const [queue, rival] = [cluster.client, { ...cluster.client }].map((client) => createPriorityQueue(client, 'q'));
  assert.ok(queue && rival);
  cluster.before = async ({ op }) => {
    if (op !== 'kv.txn') return;
    cluster.before = undefined;
    for (const item of 'ab') await rival.enqueue(item, 1);
    await rival.dequeue();
  };
  await queue.enqueue('c', 1);
  assert.deepEqual([await queue.dequeue(), await queue.dequeue()].map(toText), ['b', 'c']);
});

test('waits for a barrier and for an item go on in a restored cluster', async () => {
  const cluster = modelCluster();
  const [barrier, queue] = [createBarrier(cluster.client, 'b'), createQueue(cluster.client, 'q')];
  await barrier.hold();
  cluster.beforeWatch = () => {
    throw errorOf('ClusterIDMismatch');
  };
  const waits = [follow(barrier.wait()), follow(queue.dequeue())];
  await turn();
  cluster.beforeWatch = undefined;
  await cluster.clock.pass(1_000);
  assert.deepEqual(
    waits.map(({ state }) => state),
    ['open', 'open'],
  );
  await Promise.all([barrier.release(), queue.enqueue('')]);
  await turn();
  assert.deepEqual(
    waits.map(({ state }) => state),
    ['ok', 'ok'],
  );
});

test('of too many that enter a double barrier at once, the last is refused and leaves no key', async () => {
  const { client, keys } = modelCluster();
  const session = await openSession(client);
  const calls = [1, 2, 3].map(() => follow(createDoubleBarrier(session, '/db', 2).enter()));
  await turn();
  assert.deepEqual(
    calls.map(({ error, state }) => error?.message ?? state),
    ['ok', 'ok', 'too many clients'],
  );
  assert.equal(keys().length, 3);
});

test('a wait in a double barrier ends with its session and with its client', async () => {
  for (const end of ['session', 'client']) {
    const { client } = modelCluster();
    const session = await openSession(client);
    const entering = follow(createDoubleBarrier(session, '/db', 2).enter());
    await turn();
    if (end === 'session') session.orphan();
    else void shutdownOf(client).begin();
    await turn();
    assert.equal(entering.error?.code, 'Canceled');
  }
});

test('[safety] a participant whose key is gone neither passes, nor begins or ends a round', async () => {
  for (const step of ['passes', 'begins', 'ends']) {
    const cluster = modelCluster();
    const { client, keys } = cluster;
    const session = await openSession(client);
    const barrier = createDoubleBarrier(session, '/db', step === 'passes' ? 2 : 1);
    let commits = 0;
    cluster.before = async ({ op }) => {
      if (op === 'kv.txn' && ++commits === (step === 'ends' ? 3 : 2)) await cluster.expireUnheard(session.lease);
    };
    const call = follow(barrier.enter().then(() => barrier.leave()));
    await turn();
    if (step === 'passes') {
      await cluster.expireUnheard(session.lease);
      await client.kv.put('/db/ready', '');
      await turn();
    }
    assert.deepEqual(
      [call.error?.message, keys()],
      [step === 'ends' ? undefined : 'mutex: session is expired', step === 'begins' ? [] : ['/db/ready']],
    );
  }
});

test('[safety] a participant that enters again waits until its first key is withdrawn', async () => {
  const cluster = modelCluster();
  const barrier = createDoubleBarrier(await openSession(cluster.client), '/db', 2);
  const again = follow(barrier.enter({ timeoutMs: 100 }).catch(() => barrier.enter()));
  await turn();
  const { promise, resolve } = Promise.withResolvers<void>();
  cluster.before = () => ((cluster.before = undefined), promise);
  await cluster.clock.pass(100);
  resolve();
  await turn();
  assert.deepEqual([again.state, cluster.keys().length], ['open', 1]);
});
