/** A second copy of the client, as `quorate-client` is, on a client of `quorate/testing`. */
import assert from 'node:assert/strict';
import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import * as first from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { compile } from '../../examples/documents.js';
import { projectRoot, temporaryDirectory } from '../../support/directories.js';

const folder = temporaryDirectory();
for (const part of ['package.json', 'dist/client', 'dist/common', 'dist/machines', 'dist/transport'])
  cpSync(join(projectRoot, part), join(folder, part), { recursive: true, filter: (path) => !path.endsWith('.map') });
symlinkSync(join(projectRoot, 'node_modules'), join(folder, 'node_modules'));
const second = (await import(pathToFileURL(join(folder, 'dist/client/index.js')).href)) as typeof first;

const LONG = { timeoutMs: 10_000 };

async function benchOf(t: TestContext) {
  const cluster = await testCluster({ seed: 1 });
  t.after(() => cluster.close());
  /** A wait on the real clock would outlast the virtual time allowed. */
  const timesOut = (waiting: Promise<unknown>) =>
    cluster.until(assert.rejects(waiting, { code: 'DeadlineExceeded' }), { within: LONG.timeoutMs + 1_000 });
  return { cluster, client: await cluster.client(), timesOut };
}

const failureOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => assert.fail('it succeeded'),
    (error: unknown) => error,
  );

async function firstOf<T>(items: AsyncIterable<T>): Promise<T> {
  for await (const item of items) return item;
  return assert.fail('nothing came');
}

test('operations and comparisons of both copies go into one transaction, nested either way', async (t) => {
  assert.notEqual(second.op, first.op);
  const { client } = await benchOf(t);
  const { succeeded } = await client.kv
    .txn()
    .if(second.keyMissing('a').withPrefix(), first.keyMissing('b'))
    .then(
      second.op.txn([first.keyMissing('a')], [first.op.put('a', '1')]),
      first.op.txn([second.keyMissing('b')], [second.op.put('b', '2')]),
    )
    .commit();
  assert.deepEqual([succeeded, await client.text.get('a'), await client.text.get('b')], [true, '1', '2']);
});

test('every error class knows its instances in both copies, and no others', async (t) => {
  const { cluster, client } = await benchOf(t);
  await client.kv.put('k', 'no JSON');
  await client.kv.compact((await client.kv.put('k', 'no JSON')).header.revision);
  const loseLock = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
    await client.kv.delete('lost/', { prefix: true });
    await cluster.until(() => signal.aborted);
    signal.throwIfAborted();
  };
  const session = await first.openSession(client);
  await first.createMutex(session, 'held').lock();
  const made: readonly (readonly [string, unknown])[] = [
    ['QuorateError', await failureOf(client.kv.get('k', { revision: 99 }))],
    ['QuorateError', await failureOf(second.leaderOf(client, 'nobody'))],
    ['CompactedWatchError', await failureOf(firstOf(client.watch('k', { startRevision: 1 })))],
    ['InvalidValueError', await failureOf(client.json().get('k'))],
    ['LockLostError', await failureOf(second.exclusively(client, 'lost', loseLock))],
    ['LockHeldError', await failureOf(second.createMutex(session, 'held').tryLock())],
    ['ViewTooLargeError', await failureOf(second.openView(client, 'k', { maxBytes: 1 }))],
    ['UnrecoverableError', new second.UnrecoverableError()],
    ['ArgumentTypeError', await failureOf(second.createTaskScheduler(client, 't').schedule('a', new Set()))],
    ['ConnectError', await failureOf(first.connect({ user: 'without a password' }))],
    ['ConnectError', await failureOf(second.connect({ user: 'without a password' }))],
  ];
  for (const copy of [first, second]) {
    const classes = Object.entries(copy).filter(([name]) => name.endsWith('Error')) as unknown as [
      string,
      typeof Error,
    ][];
    assert.deepEqual(new Set(classes.map(([name]) => name)), new Set(made.map(([name]) => name)));
    class OfTheProgram extends copy.QuorateError {}
    assert.ok(new OfTheProgram('Unknown', '') instanceof OfTheProgram);
    for (const [own, error] of made) {
      assert.ok(!(error instanceof OfTheProgram));
      assert.equal(typeof (error as first.QuorateError).code, 'string');
      assert.equal(error instanceof TypeError, own === 'ArgumentTypeError');
      for (const [name, type] of classes)
        assert.equal(error instanceof type, name === own || name === 'QuorateError', `${own} as ${name}`);
    }
    for (const other of [new Error(), null, 'text']) assert.ok(!(other instanceof copy.QuorateError));
  }
});

test('locks and elections exclude those of the other copy, and wait in virtual time', async (t) => {
  const { client, timesOut } = await benchOf(t);
  const [one, other] = [await first.openSession(client), await second.openSession(client.namespace(''))];
  for (const session of [one, other]) {
    const [held, wanted] = [first.createMutex(one, 'm'), second.createMutex(session, 'm')];
    await held.lock();
    await timesOut(wanted.lock(LONG));
    await held.unlock();
    await wanted.lock();
    assert.ok((await client.kv.txn().if(wanted.isOwner()).commit()).succeeded);
    await wanted.unlock();
  }
  // Both name their keys after the same instant, on the same lease.
  const writers = [first, second].map((copy) => copy.createRwMutex(one, 'rw').write);
  await Promise.allSettled(writers.map((writer) => writer.lock(LONG)));
  assert.equal(writers.filter(({ held }) => held).length, 1);
  await first.createMutex(one, 'x').lock();
  await timesOut(second.exclusively(client, 'x', () => 0, LONG));
  await second.createElection(one, 'e').campaign('one');
  await timesOut(first.createElection(other, 'e').campaign('other', LONG));
  assert.equal((await firstOf(second.observeLeader(client, 'e'))).lease, one.lease);
});

test('queues, barriers and transactions in memory work, and wait in virtual time', async (t) => {
  const { client, timesOut } = await benchOf(t);
  await second.createQueue(client, 'q').enqueue('1');
  await second.createPriorityQueue(client, 'p').enqueue('2', 0);
  for (const queue of [second.createQueue(client, 'q'), second.createPriorityQueue(client, 'p')]) {
    await queue.dequeue();
    await timesOut(queue.dequeue(LONG));
  }
  await second.createBarrier(client, 'b').hold();
  await timesOut(second.createBarrier(client, 'b').wait(LONG));
  const session = await second.openSession(client);
  await timesOut(second.createDoubleBarrier(session, 'd', 2).enter(LONG));
  await second.transact(client, (stm) => stm.put('k', 'v'), { prefetch: ['k'], isolation: 'serializable' });
  assert.equal(await client.text.get('k'), 'v');
});

test('the recipes on leases and watches work, also through the loss of every member', async (t) => {
  const { cluster, client, timesOut } = await benchOf(t);
  const registry = second.createServiceRegistry(client, 's');
  const registration = await registry.register({ id: 'a', address: 'here' }, { ttlMs: 5_000 });
  const probe = second.createLivenessProbe(client, 'alive');
  await probe.join('a');
  await (await second.startWork(client, 'w')).report(100);
  assert.equal((await firstOf(second.followWork(client, 'w'))).percent, 100);
  const tasks = second.createTaskScheduler(client, 't');
  await tasks.schedule('one', 1, { attemptsMax: 1 });
  const done = new AbortController();
  await tasks.work(await first.openSession(client), { name: 'w', run: () => done.abort(), signal: done.signal });
  assert.equal((await tasks.task('one'))?.state, 'Finished');

  const view = await second.openView(client, 'v/', { as: 'json' });
  await view.reached((await client.json().put('v/a', 1)).header.revision);
  assert.equal(view.get('v/a'), 1);
  await timesOut(view.reached(1_000, LONG));

  for (const member of ['n1', 'n2', 'n3']) cluster.kill(member);
  // Its reads fail with errors of the other copy, which it must know as worth retrying.
  const opening = second.openConfig(client, 'c', Number, { initial: 1 });
  await cluster.advance('20s');
  assert.equal(registration.here, false);
  cluster.heal();
  (await cluster.until(opening)).close();
  await cluster.until(() => registration.here);
  await cluster.advance('5s');
  assert.deepEqual([(await registry.list()).length, await probe.alive()], [1, ['a']]);
});

test('the types of every export fit those of the other copy', () => {
  const source = `
    import * as first from 'quorate';
    import * as second from ${JSON.stringify(join(folder, 'dist/client/index.js'))};
    export const swapped: [typeof first, typeof second] = [second, first];`;
  compile('two-copies', new Map([['swapped.ts', source]]));
});
