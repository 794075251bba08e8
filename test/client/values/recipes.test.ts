/** Recipes when other programs write, overwrite and delete their keys. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import * as quorate from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';

const STRAY = ['', '10.0.0.2:80', 'null', '[]', '{}', Buffer.from('\uFEFF{}', 'utf16le'), Buffer.alloc(200_000, 0xff)];
const edited = (record: object): string => `\uFEFF${JSON.stringify(record, null, 2).replaceAll('\n', '\r\n')}\r\n`;

async function stage() {
  const cluster = await testCluster({ members: 1, seed: 1 });
  const invalid: string[] = [];
  const options: quorate.RecordOptions = { onInvalid: ({ key }) => invalid.push(key) };
  return { cluster, client: await cluster.client(), invalid, options };
}

function collect<T>(iterable: AsyncIterable<T>): T[] {
  const seen: T[] = [];
  void (async () => {
    for await (const one of iterable) seen.push(one);
  })();
  return seen;
}

test('stray values are skipped and reported by a registry, and are no names to a liveness probe', async () => {
  const { cluster, client, invalid, options } = await stage();
  const registry = quorate.createServiceRegistry(client, 's', options);
  const [lists, changes] = [collect(registry.watch()), collect(quorate.createLivenessProbe(client, 's').watch())];
  await cluster.settle();
  for (const value of STRAY) await client.kv.put('s/stray', value);
  await client.kv.put('s/a', edited({ Addr: 'a:80' }));
  await cluster.settle();
  assert.equal(invalid.length, STRAY.length);
  assert.deepEqual(await registry.list(), [{ id: 'a', address: 'a:80' }]);
  await client.kv.put('s/a', 'spoilt');
  await cluster.settle();
  assert.deepEqual(lists, [[], [{ id: 'a', address: 'a:80' }], []]);
  assert.deepEqual(changes, []);
});

test('stray values and copied records hold up neither workers nor followers', async () => {
  const { cluster, client, invalid, options } = await stage();
  const scheduler = quorate.createTaskScheduler(client, 't', options);
  const record = { name: 'a', state: 'Scheduled', work: 2, attempt: 0, attemptsMax: 1 };
  await client.kv.put('t/task/copy', edited(record));
  await client.kv.put('t/notes', 'not below task/');
  const [tasks, reports] = [collect(scheduler.follow('a')), collect(quorate.followWork(client, 'w'))];
  void scheduler.work(await quorate.openSession(client), { name: 'w', run: ({ work }) => work });
  await cluster.settle();
  for (const value of STRAY) await Promise.all([client.kv.put('t/task/a', value), client.kv.put('w', value)]);
  await assert.rejects(scheduler.task('a'), /t\/task\/a is not a valid task: it is not valid UTF-8/);
  await client.kv.put('t/task/a', edited(record));
  await client.kv.put('w', edited({ percent: 100 }));
  await cluster.until(() => tasks.at(-1)?.result === 2, { within: '1s' });
  assert.deepEqual([[...new Set(invalid)], reports], [['t/task/copy', 't/task/a'], [{ percent: 100, note: '' }]]);
});

test('of two registrations with one id the later is listed, without a fight, and then the other', async () => {
  const { cluster, client } = await stage();
  const registry = quorate.createServiceRegistry(client, 's');
  const listed = async () => (await registry.list()).map(({ address }) => address).join();
  const revision = async () => (await client.kv.get('any')).header.revision;
  const old = await registry.register({ id: 'a', address: 'first' });
  await old.update({ address: 'old' });
  {
    await using _later = await registry.register({ id: 'a', address: 'new' });
    const before = await revision();
    await cluster.advance('30s');
    assert.deepEqual([await listed(), await revision()], ['new', before]);
    await client.kv.delete('s/a');
    await cluster.advance('30s');
    assert.equal(await revision(), before + 2);
  }
  await cluster.advance('1s');
  assert.deepEqual([await listed(), old.here], ['old', true]);
  await old.deregister();
  await cluster.advance('30s');
  assert.deepEqual([await listed(), old.here], ['', false]);
});

test('a key comes back after a compacted deletion and after a revocation, and is not here meanwhile', async () => {
  const { cluster, client } = await stage();
  const own = await cluster.client();
  await using presence = await quorate.createLivenessProbe(own, 'p').join('a', { ttlMs: 60_000 });
  await cluster.settle();
  cluster.cutOff(own);
  await client.kv.delete('p/a');
  await client.kv.compact((await client.kv.put('other', '')).header.revision);
  cluster.heal();
  const { lease } = await cluster.until(() => client.text.entry('p/a'), { within: '10s' });
  await client.lease.revoke(lease);
  await cluster.until(() => !presence.here, { within: '100ms' });
  await cluster.until(() => presence.here);
  assert.equal(await client.text.get('p/a'), '');
});

test('a configuration takes async validators and schemas, and is current after save', async () => {
  const { cluster, client } = await stage();
  const schema = z.object({ workers: z.number().positive() });
  await client.kv.put('c', edited({ workers: 1 }));
  const changes: number[] = [];
  const onChange = ({ workers }: { workers: number }) => void changes.push(workers);
  // Without events only `save` can make it current.
  const deaf: quorate.Client = { ...client, watch: (_key, options) => client.watch('nothing', options) };
  await using byFunction = await quorate.openConfig(deaf, 'c', (value) => schema.parseAsync(value));
  const doubling = schema.transform(({ workers }) => ({ workers: 2 * workers }));
  await using bySchema = await quorate.openConfig(client, 'c', doubling, { onChange });
  const { revision } = await byFunction.save({ workers: 3 });
  assert.deepEqual([byFunction.current.workers, byFunction.revision], [3, revision]);
  await assert.rejects(byFunction.save({ workers: -1 }), z.ZodError);
  await assert.rejects(bySchema.save({ workers: -1 }), quorate.InvalidValueError);
  await cluster.settle();
  await bySchema.save({ workers: 4 });
  assert.equal(bySchema.current.workers, 8);
  await cluster.settle();
  assert.deepEqual([await client.text.get('c'), changes], ['{"workers":4}', [6, 8]]);
});

test('an attempt whose outcome cannot be stored fails, and the worker goes on', async () => {
  const { cluster, client } = await stage();
  const scheduler = quorate.createTaskScheduler(client, 't');
  const huge = 'x'.repeat(4 * 2 ** 20);
  const cases: readonly (readonly [() => unknown, RegExp])[] = [
    [() => ({ rows: new Set() }), /result cannot be stored: "rows" is of type Set/],
    [() => huge, /result cannot be stored: .*too large/],
    [() => Promise.reject(new Error(huge)), /^x{8191}…$/],
    [() => Promise.reject(Object.create(null) as Error), /has no text/],
  ];
  void scheduler.work(await quorate.openSession(client), {
    name: 'w',
    run: ({ name }) => cases[Number(name)]?.[0](),
    onError: () => undefined,
  });
  for (const [at, [, reason]] of cases.entries()) {
    await scheduler.schedule(String(at), null, { attemptsMax: 1 });
    const failure = await cluster.until(async () => (await scheduler.task(String(at)))?.failures[0]);
    assert.match(failure.error, reason);
  }
});

test('a worker that cannot write the record at all rejects, and gives up its claim', async () => {
  const { cluster, client } = await stage();
  const { auth } = client;
  await auth.roleAdd('w');
  await auth.roleGrantPermission('w', 't/', 'read', { prefix: true });
  for (const keys of ['t/task/', 't/claim/']) await auth.roleGrantPermission('w', keys, 'write', { prefix: true });
  const login = async (username: string) => {
    await auth.userAdd(username, 'secret');
    await auth.userGrantRole(username, username);
    return cluster.client({ username, userPassword: 'secret' });
  };
  const [root, worker] = [await login('root'), await login('w')];
  await auth.enable();
  const scheduler = quorate.createTaskScheduler(worker, 't');
  await scheduler.schedule('a', null);
  const run = () => root.auth.roleRevokePermission('w', 't/task/', { prefix: true });
  await assert.rejects(cluster.until(scheduler.work(await quorate.openSession(worker), { name: 'w', run })), {
    code: 'PermissionDenied',
  });
  assert.deepEqual([(await scheduler.task('a'))?.state, await root.text.get('t/claim/a')], ['Running', undefined]);
});

test('with keepLastValid, a view treats an invalid value as a configuration does', async () => {
  const { cluster, client, invalid, options } = await stage();
  await client.json().put('k', 1);
  const view = await quorate.openView(client, 'k', { schema: z.number(), keepLastValid: true, ...options });
  const config = await quorate.openConfig(client, 'k', z.number(), options);
  await client.json().put('k', 'no number');
  await cluster.settle();
  assert.deepEqual([view.get('k'), config.current, invalid, view.invalid.size], [1, 1, ['k', 'k'], 1]);
  await view.reached(await client.json().delete('k'));
  assert.deepEqual([view.size, view.invalid.size], [0, 0]);
});
