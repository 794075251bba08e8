/** Recipes on a cluster as users have it, with clients of their own that die as processes do. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  compare,
  createMutex,
  createServiceRegistry,
  createTaskScheduler,
  op,
  openSession,
} from '../../../client/index.js';
import type { Client, Inspect, Session } from '../../../client/index.js';
import { toText } from '../../../common/base/bytes.js';
import { keysUnder } from '../support/keys-under.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ nodes: 1, flags: { 'min-lease-ttl': '500ms' } });
const client = await cluster.connect({ timeoutMs: 20_000 });

const connectAnew = (): Promise<Client> => cluster.connect({ timeoutMs: 20_000 });

const contenders = (count: number, ttlMs = 60_000): Promise<readonly Session[]> =>
  Promise.all(Array.from({ length: count }, async () => openSession(await connectAnew(), { ttlMs })));

test('the holder of a lock dies: the next has it when the lease runs out, and the dead one’s guard fails', async () => {
  const sessions = (await Promise.all([contenders(1, 1_000), contenders(1)])).flat();
  const [a, b] = sessions.map((session) => createMutex(session, '/die'));
  assert.ok(a && b);
  const tokenOfA = await a.lock();
  const locking = b.lock();
  await keysUnder(client, '/die/', 2);
  // Its process is gone: nothing renews the lease, nothing is said.
  await sessions[0]?.client.close();
  const tokenOfB = await locking;
  assert.ok(tokenOfB > tokenOfA);
  const write = (owner: typeof a) => client.kv.txn().if(owner.isOwner()).then(op.put('/guarded', 'x')).commit();
  assert.equal((await write(a)).succeeded, false);
  assert.equal((await write(b)).succeeded, true);
  await b.unlock();
});

test('counting under a lock, one step at a time, while the node is killed and comes back', async () => {
  const sessions = await contenders(4);
  const steps = sessions.map(async (session) => {
    const mutex = createMutex(session, '/count-lock');
    for (let i = 0; i < 5; i++) {
      await mutex.lock();
      const { kvs } = await session.client.kv.get('/count');
      const next = String(Number(kvs[0] === undefined ? '0' : toText(kvs[0].value)) + 1);
      const { succeeded } = await session.client.kv.txn().if(mutex.isOwner()).then(op.put('/count', next)).commit();
      assert.ok(succeeded);
      await mutex.unlock();
    }
  });
  await cluster.kill('n1');
  await cluster.start('n1');
  await Promise.all(steps);
  assert.equal(toText((await client.kv.get('/count')).kvs[0]?.value ?? new Uint8Array()), '20');
});

test('a registry loses an endpoint that died, and its watcher goes on while the NATS server restarts', async () => {
  const registry = createServiceRegistry(client, '/services/api');
  const dying = await connectAnew();
  await createServiceRegistry(dying, '/services/api').register({ id: 'dies', address: 'a:1' }, { ttlMs: 1_000 });
  await registry.register({ id: 'stays', address: 'b:1' });
  const watching = registry.watch()[Symbol.asyncIterator]();
  const until = async (wanted: string): Promise<void> => {
    for (;;) {
      const { value } = (await watching.next()) as { value: readonly { readonly id: string }[] };
      if (value.map(({ id }) => id).join(' ') === wanted) return;
    }
  };
  await until('dies stays');
  await cluster.stopNats();
  await cluster.startNats();
  await dying.close();
  await until('stays');
});

test('an inspector sees the charts at work', async () => {
  const seen = new Set<string>();
  const inspect: Inspect = (news) => {
    if (news.type === '@xstate.snapshot' && 'value' in news.snapshot) seen.add(JSON.stringify(news.snapshot.value));
  };
  const session = await openSession(client, { inspect });
  const mutex = createMutex(session, '/inspected', { inspect });
  await mutex.lock();
  await mutex.unlock();
  await session.close();
  for (const state of ['"alive"', '"closed"', '"held"', '{"leaving":"alive"}', '"out"'])
    assert.ok(seen.has(state), state);
});

test('a namespace is a client of a part of the keys: requests, watches, leases, and recipes on it', async () => {
  const app = client.namespace('app/');
  const team = app.namespace('team/');
  const names = (kvs: readonly { readonly key: Uint8Array }[]) => kvs.map(({ key }) => toText(key));
  const watcher = app.watch('', { prefix: true, prevKv: true });
  await watcher.created;
  await client.kv.put('app0', 'outside');
  const { id } = await app.lease.grant(60_000);
  await client.kv.put('outside', '', { lease: id });
  await team.kv.put('a', '1', { lease: id });
  const { succeeded, responses } = await app.kv
    .txn()
    .if(compare.value('team/a').equals('1'))
    .then(op.put('team/a', '2', { prevKv: true }), op.get('', { prefix: true }), op.txn([], [op.delete('none')]))
    .commit();
  assert.ok(succeeded);
  const [put, got] = responses;
  assert.ok(put?.type === 'put' && got?.type === 'get' && put.prevKv !== undefined);
  assert.deepEqual([...names([put.prevKv]), ...names(got.kvs)], ['team/a', 'team/a']);
  assert.deepEqual(names((await client.kv.get('app/', { prefix: true })).kvs), ['app/team/a']);
  assert.deepEqual(names((await team.kv.get('', { fromKey: true })).kvs), ['a'], 'app0 lies behind the end');
  await team.kv.put('b', '', { lease: id });
  assert.deepEqual(
    (await team.lease.timeToLive(id, { keys: true })).keys.map((key) => toText(key)),
    ['b'],
    'a hangs on no lease any more',
  );
  const seen: unknown[] = [];
  for await (const { events } of watcher) {
    for (const { type, kv, prevKv } of events) seen.push([type, ...names([kv]), ...names(prevKv ? [prevKv] : [])]);
    if (seen.length >= 3) break;
  }
  assert.deepEqual(seen, [
    ['put', 'team/a'],
    ['put', 'team/a', 'team/a'],
    ['put', 'team/b'],
  ]);
  assert.match((await app.kv.put('', 'x').catch(String)) as string, /key is not provided/);

  const mutex = createMutex(await openSession(team), '/lock');
  await mutex.lock();
  const [owner] = names((await client.kv.get('app/team//lock/', { prefix: true })).kvs);
  assert.equal(owner, `app/team/${mutex.key}`);
  await mutex.unlock();
  await app.close();
  assert.equal((await app.kv.get('team/b')).kvs.length, 1, 'the connection is the outer client’s');
});

test('two workers of one session and one name do each task once', async () => {
  const [session] = await contenders(1);
  assert.ok(session);
  const scheduler = createTaskScheduler(client, '/twins');
  const names = Array.from({ length: 10 }, (_, at) => `task ${at}`);
  await Promise.all(names.map((name) => scheduler.schedule(name, null)));
  const begun: string[] = [];
  const run = ({ name }: { readonly name: string }): void => void begun.push(name);
  const workers = [1, 2].map(() => scheduler.work(session, { name: 'twin', run }));
  for (const name of names) for await (const _ of scheduler.follow(name));
  await session.close();
  await Promise.all(workers);
  assert.deepEqual(begun.sort(), names);
});
