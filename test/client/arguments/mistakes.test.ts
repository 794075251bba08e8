/** What people pass by mistake works, or is named at once; and what is right gets no warning. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { inspect } from 'node:util';
import * as quorate from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';

const cluster = await testCluster({ seed: 1 });
after(() => cluster.close());
const client = await cluster.client();
const session = await quorate.openSession(client);
const { kv, lease } = client;
const { signal } = new AbortController();

/** As from JavaScript. */
const untyped = (value: unknown): never => value as never;

async function warningsOf(work: () => unknown): Promise<readonly string[]> {
  const warnings: string[] = [];
  const note = ({ message }: Error): void => void warnings.push(message);
  process.on('warning', note);
  await work();
  await turn();
  process.off('warning', note);
  return warnings;
}

test('known options are taken without a warning, also where the client passes them on', async () => {
  const call = { timeoutMs: 1_000, signal };
  const warnings = await warningsOf(async () => {
    const from = (await kv.put('k', '1', { ttlMs: 5_000, prevKv: true, ...call })).header.revision;
    await client.json().put('k', 2, { lease: session.lease, ...call });
    await client.text.list('', { after: 'a', limit: 1, ...call });
    await kv.diff('k', { from, to: 0, ...call });
    await kv.undo('k', { to: from, seen: from + 1, lease: 0n, ...call });
    await client.watch('k', { prefix: true, ranges: [{ key: 'l', fromKey: true }], signal }).cancel();
    await lease.timeToLive((await lease.grant(5_000, { id: 7n, ...call })).id, { keys: true });
    await client.maintenance.moveLeader(cluster.leader ?? '', call);
    await quorate.exclusively(client, 'x', () => 0, { ttlMs: 5_000, repeat: false, ...call });
    await (await quorate.openView(client, 'v/', { as: 'json', maxKeys: 9, maxBytes: 999, signal })).reached(1, call);
    await quorate.transact(client, () => 0, { isolation: 'readCommitted', prefetch: ['k'], ...call });
    await quorate.createTaskScheduler(client, 't').schedule('a', 1, { attemptsMax: 1, ...call });
    await quorate.createPriorityQueue(client, 'p').enqueue('v', 1, call);
    await quorate.createPriorityQueue(client, 'p').dequeue(call);
    await quorate.createServiceRegistry(client, 's').register({ id: 'a', address: 'b' }, { ttlMs: 5_000 });
    (await quorate.openConfig(client, 'k', Number, { initial: 0, onChange: () => 0, signal })).close();
  });
  assert.deepEqual(warnings, []);
});

let tasks = 0;
const unknown: readonly (readonly [name: string, meant: string, call: (options: never) => unknown])[] = [
  ['ttl', 'ttlMs', (options) => kv.put('k', 'v', options)],
  ['prev_kv', 'prevKv', (options) => kv.delete('k', options)],
  ['Prefix', 'prefix', (options) => kv.get('k', options)],
  ['timeout', 'timeoutMs', (options) => client.auth.status(options)],
  ['singal', 'signal', (options) => lease.list(options)],
  ['limt', 'limit', (options) => client.text.list('k', options)],
  ['leaseId', 'lease', (options) => quorate.op.put('k', 'v', options)],
  ['revision', 'startRevision', (options) => client.watch('k', options).cancel()],
  ['TTL', 'ttlMs', (options) => lease.keepAlive(session.lease, options).stop()],
  ['server', 'servers', (options) => quorate.connect({ ...(options as object), user: 'alone' })],
  ['ttl_ms', 'ttlMs', (options) => quorate.openSession(client, options)],
  ['attempts', 'attemptsMax', (options) => quorate.createTaskScheduler(client, 'u').schedule(`${++tasks}`, 0, options)],
  ['oninvalid', 'onInvalid', (options) => quorate.createServiceRegistry(client, 's', options)],
  ['abortSignal', 'signal', (options) => quorate.createElection(session, 'e').observe(options)],
  ['max_keys', 'maxKeys', async (options) => (await quorate.openView(client, 'v/', options)).close()],
  ['repeats', 'repeat', (options) => quorate.exclusively(client, 'x', () => 0, options)],
];

for (const [name, meant, call] of unknown) {
  test(`the unknown option ${name} is refused, and the error names ${meant}`, async () => {
    const message = new RegExp(`has no option "${name}"; did you mean ${meant}\\?$`);
    await assert.rejects(async () => call(untyped({ [name]: 'SECRET' })), { code: 'InvalidArgument', message });
  });
}

test('a put warns of a TTL that looks like seconds', async () => {
  assert.match((await warningsOf(() => kv.put('k', 'v', { ttlMs: 30 }))).join(), /for 30 seconds, pass 30000/);
});

test('null stands for no options in every call', async () => {
  const none = untyped(null);
  await using own = await quorate.openSession(client, none);
  const first = async (items: AsyncIterable<unknown>) => {
    for await (const item of items) return item;
    return undefined;
  };
  const from = (await kv.put('null', '1', none)).header.revision;
  const scheduler = () => quorate.createTaskScheduler(client, 'null/t', none);
  const registry = () => quorate.createServiceRegistry(client, 'null/s', none);
  const calls: readonly (() => unknown)[] = [
    () => kv.get('null', none),
    () => kv.delete('null/none', none),
    () => kv.history('null', none),
    () =>
      kv
        .txn()
        .then(quorate.op.get('k', none), quorate.op.put('k', '', none), quorate.op.delete('l', none))
        .commit(none),
    () => kv.compact(from, none),
    () => client.watch('null', none).cancel(),
    () => client.namespace('null/').kv.get('k', none),
    () => client.namespace('null/').kv.put('k', '', none),
    () => client.namespace('null/').kv.delete('k', none),
    () => client.namespace('null/').watch('k', none).cancel(),
    ...[client.text, client.json()].flatMap((values) => [
      () => values.get('null', none),
      () => values.put('null', '1', none),
      () => values.list('null/none', none),
      () => values.watch('null', none).cancel(),
    ]),
    async () => lease.revoke((await lease.grant(5_000, none)).id, none),
    () => lease.timeToLive(own.lease, none),
    () => lease.keepAlive(own.lease, none).stop(),
    () => lease.list(none),
    () => client.cluster.memberList(none),
    () => client.maintenance.status('n1', none),
    () => client.maintenance.hashKv('n1', 0, none),
    () => client.maintenance.moveLeader(cluster.leader ?? '', none),
    async () => (await client.maintenance.snapshot(none)).close(),
    () => client.auth.userAdd('null', 'password', none),
    () => client.auth.roleAdd('null', none),
    () => client.auth.roleGrantPermission('null', 'k', 'read', none),
    () => client.auth.roleRevokePermission('null', 'k', none),
    async () => (await quorate.createMutex(own, 'null/m', none).acquire(none)).release(),
    () => quorate.createMutex(own, 'null/m1', none).lock(none),
    () => quorate.createMutex(own, 'null/m2', none).tryLock(none),
    () => quorate.createRwMutex(own, 'null/rw', none).read.lock(none),
    () => quorate.createElection(own, 'null/e', none).campaign('v', none),
    () => first(quorate.createElection(own, 'null/e', none).observe(none)),
    () => quorate.leaderOf(client, 'null/e', none),
    () => quorate.exclusively(client, 'null/x', () => 0, none),
    () => quorate.transact(client, () => 0, none),
    () => quorate.createBarrier(client, 'null/b').wait(none),
    async () => {
      const barrier = quorate.createDoubleBarrier(own, 'null/d', 1);
      await barrier.enter(none);
      await barrier.leave(none);
    },
    () => quorate.createQueue(client, 'null/q').enqueue('v', none),
    () => quorate.createQueue(client, 'null/q').dequeue(none),
    () => quorate.createPriorityQueue(client, 'null/p').enqueue('v', 1, none),
    () => quorate.createPriorityQueue(client, 'null/p').dequeue(none),
    () => scheduler().schedule('a', 1, none),
    () => first(scheduler().follow('a', none)),
    () => registry().register({ id: 'a', address: 'b' }, none),
    () => first(registry().watch(none)),
    () => quorate.createLivenessProbe(client, 'null/l').join('a', none),
    () => first(quorate.createLivenessProbe(client, 'null/l').watch(none)),
    () => quorate.startWork(client, 'null/w', none),
    () => first(quorate.followWork(client, 'null/w', undefined, none)),
    async () => (await quorate.openConfig(client, 'null', Number, none)).close(),
    async () => (await quorate.openView(client, 'null/v/', none)).reached(1, none),
  ];
  const failures: string[] = [];
  for (const call of calls)
    await (async () => call())().catch((error) => failures.push(`${String(call)}: ${String(error)}`));
  assert.deepEqual(failures, []);
});

test('an option that is null has its default, and the shortest TTL is granted', async () => {
  const none = untyped(null);
  await using view = await quorate.openView(client, 'w/', { maxKeys: none, signal: none, as: none });
  await view.reached(await kv.put('w/null', 'text'), { timeoutMs: none, signal: none });
  assert.equal(view.get('w/null'), 'text');
  await client.watch('k', { signal: none }).cancel();
  lease.keepAlive((await lease.grant(100)).id, { ttlMs: none, signal: none }).stop();
});

const refused: readonly (readonly [RegExp, () => unknown])[] = [
  [/the value is number.*client\.json/, () => kv.put('refused', untyped(1))],
  [/the value is object.*client\.json/, () => quorate.op.put('refused', untyped({}))],
  [/the value is undefined/, () => kv.put('refused', untyped(undefined))],
  [/await the promise/, () => kv.put('refused', untyped(Promise.resolve('v')))],
  [/the key is undefined/, () => kv.get(untyped(undefined))],
  [/the value to compare is number/, () => quorate.compare.value('k').equals(untyped(1))],
  [/lease is 7 \(number\).*session\.lease/, () => kv.put('refused', 'v', { lease: untyped(7) })],
  [/must be an AbortSignal/, () => kv.put('refused', 'v', { signal: untyped(new AbortController()) })],
  [/prefix of kv.delete is a string; it must be true or false/, () => kv.delete('k', { prefix: untyped('false') })],
  [/timeoutMs of kv.put is NaN/, () => kv.put('refused', 'v', { timeoutMs: NaN })],
  [/sortOrder of kv.get is "desc".*did you mean descend/, () => kv.get('k', { sortOrder: untyped('desc') })],
  [/given a bigint in place of its options.* lease,/, () => kv.put('refused', 'v', untyped(session.lease))],
  [/for 30 seconds, pass 30000/, () => lease.grant(30)],
  [/at least 100 ms/, () => lease.grant(99)],
  [/the TTL is 0/, () => kv.put('refused', 'v', { ttlMs: 0 })],
  [/the name given to createQueue is NaN/, () => quorate.createQueue(client, untyped(NaN))],
  [/client of 0.11.0/, () => quorate.createQueue({ ...client, [Symbol.for('quorate.clock')]: {} }, 'q')],
  [/no option "constructor"/, () => kv.get('k', untyped({ constructor: 1 }))],
  [/no option "ttl"/, () => kv.put('refused', 'v', untyped(Object.create({ ttl: 1 })))],
  [/tls has no option "cafile"/, () => quorate.connect({ user: 'alone', tls: untyped({ cafile: 'ca.pem' }) })],
  [/userPassword has a lone surrogate/, () => cluster.client({ username: 'a', userPassword: '\ud83d' })],
  [/a peer URL is a number/, () => client.cluster.memberUpdate('n1', [untyped(1)])],
  [/a filter of watch is "puts"/, () => client.watch('k', { filters: [untyped('puts')] })],
  [/range of watch has no option "prefx"/, () => client.watch('k', { ranges: [untyped({ key: 'l', prefx: true })] })],
  [/maxKeys is 0/, () => quorate.openView(client, 'v/', { maxKeys: 0 })],
  [/lease is undefined/, () => lease.revoke(untyped(undefined))],
  [/lease is undefined/, () => quorate.compare.lease('k').equals(untyped(undefined))],
  [
    /no option "learner"; did you mean isLearner/,
    () => client.cluster.memberAdd(untyped({ name: 'n9', learner: true })),
  ],
  [/the id of the endpoint is undefined/, () => quorate.createServiceRegistry(client, 's').register(untyped({}))],
  [/event of a watcher is "data"/, () => client.watch('k').on(untyped('data'), untyped(String))],
  [/tls of connect is a boolean/, () => quorate.connect({ user: 'alone', tls: untyped(false) })],
  [/two objects of options/, () => quorate.connect(untyped({ user: 'alone' }), { timeoutMs: 1 })],
  [/await its commit/, () => kv.txn().if(quorate.keyMissing('refused')).then(quorate.op.put('refused', 'v'))],
  [/list of operations is an object/, () => quorate.op.txn([], untyped(quorate.op.get('k')))],
  [/ranges of watch is an object/, () => client.watch('k', { ranges: untyped({ key: 'l' }) })],
  [/peerUrls is a string/, () => client.cluster.memberUpdate('n1', untyped('http://n1:2380'))],
  [/the member is a number/, () => client.maintenance.moveLeader(untyped(1))],
  [/the endpoint is undefined/, () => quorate.createServiceRegistry(client, 's').register(untyped(undefined))],
  [/connect was given a number/, () => quorate.connect(untyped(4222))],
  [/connect was given null/, () => quorate.connect(untyped(null))],
  [/connect was given a client/, () => quorate.connect(untyped(client))],
  [/connect was given a promise/, () => quorate.connect(untyped(Promise.resolve({})))],
  [/connect was given an empty list/, () => quorate.connect([])],
  [/a server is undefined/, () => quorate.connect([untyped(undefined)])],
  [/modRevision is a string/, () => client.text.compareAndSet('refused', untyped('old'), 'new')],
  [/a server is a number/, () => quorate.connect({ servers: untyped(4222) })],
  [/creds: .* cannot be read/, () => quorate.connect({ creds: '/no/such/file' })],
  [/createMutex was given a client; it takes a session/, () => quorate.createMutex(untyped(client), 'm')],
  [/createQueue was given a session; .* session\.client/, () => quorate.createQueue(untyped(session), 'q')],
  [/the name given to createMutex is undefined/, () => quorate.createMutex(session, untyped(undefined))],
  [/the callback of transact is undefined/, () => quorate.transact(client, untyped(undefined))],
  [/signal of observeLeader is an object/, () => quorate.observeLeader(client, 'e', untyped({ signal })).next()],
];

test('every recipe names a promise that was not awaited', async () => {
  const others = /Error$|^(diffValues|keyExists|keyMissing)$/;
  for (const [name, recipe] of Object.entries(quorate)) {
    if (typeof recipe !== 'function' || others.test(name)) continue;
    const start = async (): Promise<unknown> => {
      const made = (recipe as (...given: unknown[]) => Partial<AsyncIterator<unknown>>)(Promise.resolve(client), 'n');
      return made.next === undefined ? made : made.next();
    };
    const message = new RegExp(`${name} was given a promise that was not awaited`);
    await assert.rejects(start, { code: 'InvalidArgument', message });
  }
});

for (const [message, call] of refused) {
  test(`refused at once, with a code: ${message.source}`, async () => {
    const error: unknown = await (async () => await call())().catch((thrown: unknown) => thrown);
    assert.ok(error instanceof quorate.QuorateError, String(error));
    assert.match(error.message, message);
    assert.equal(error.code, 'InvalidArgument');
    assert.equal(await client.text.get('refused'), undefined);
  });
}

test('a secret in the wrong place is in no error', async () => {
  const secret = 'SUAB3'.repeat(11);
  const pem = `-----BEGIN PRIVATE KEY-----\n${secret}\n-----END PRIVATE KEY-----\n`;
  const keys = [pem, pem.replaceAll('\n', '\\n'), Buffer.from(pem), [pem], btoa(pem), secret].map(untyped);
  const mistakes: readonly quorate.ConnectOptions[] = [
    ...keys.flatMap((key) => [{ tls: { cert: key, key } }, { creds: key }]),
    { servers: `nats://app:${secret},rest@127.0.0.1` },
    { servers: `nats://127.0.0.1?token=${secret}` },
  ];
  for (const options of mistakes) {
    await assert.rejects(quorate.connect(options), (error: quorate.QuorateError) => {
      assert.doesNotMatch(inspect(error), /SUAB3|LS0t/);
      return error.code === 'InvalidArgument';
    });
  }
});

test('the stack of a failure names the caller', async () => {
  await kv.compact((await kv.put('stack', '')).header.revision);
  await quorate.createMutex(session, 'stack').lock();
  const calls = [
    () => client.text.put('stack', '', { lease: 123n }),
    () =>
      kv
        .txn()
        .then(quorate.op.get('stack', { revision: 1 }))
        .commit(),
    () => client.watch('stack', { startRevision: 1 })[Symbol.asyncIterator]().next(),
    () => quorate.openSession(client, { lease: 123n }),
    () => quorate.openView(client, 'stack', { maxBytes: 1 }),
    () => quorate.createQueue(client, 'empty').dequeue({ timeoutMs: 10 }),
    () => quorate.createMutex(session, 'stack').lock({ timeoutMs: 10 }),
  ];
  for (const call of calls) {
    const saveOrder = async (): Promise<void> => void (await call());
    await assert.rejects(saveOrder, { stack: /^QuorateError: .+[^]*saveOrder/ }, String(call));
  }
});
