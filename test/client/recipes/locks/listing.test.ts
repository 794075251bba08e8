/** What the leader lists of locks and elections, and which of them it reports to the doctor. */
import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test, type TestContext } from 'node:test';
import { createClient, openConnection } from '../../../../client/client.js';
import {
  createElection,
  createMutex,
  createRwMutex,
  createSemaphore,
  exclusively,
  op,
  openSession,
} from '../../../../client/index.js';
import { listLocks } from '../../../../client/recipes/locks/list-locks.js';
import { createReader, send } from '../../../../client/operation-call.js';
import { MEMBER } from '../../../../common/api/principal.js';
import { fromText } from '../../../../common/base/bytes.js';
import { diagnose } from '../../../../doctor/rules/diagnose.js';
import { lockTable, queueLines } from '../../../../common/listings/locks.js';
import { startMemoryCluster } from '../../../../test-kit/testing/memory-cluster.js';
import { examined } from '../../../doctor/examined.js';

const ME = `${hostname()} (pid ${process.pid})`;

async function start(t: TestContext) {
  const cluster = await startMemoryCluster({ members: 1, seed: 1 });
  const { link, clock, random } = cluster.connect('app');
  const connection = await openConnection({ clock, random }, () => Promise.resolve(link));
  const client = createClient(connection);
  t.after(() => cluster.close());
  const done = async <T>(work: Promise<T>): Promise<T> => {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    assert.ok(await cluster.until(() => isSettled, 20_000));
    return work;
  };
  const begin = (work: Promise<unknown>) => (work.catch(() => undefined), cluster.advance(50));
  const list = (prefix = '') => done(listLocks(connection, fromText(prefix)));
  const rows = async (prefix = '') =>
    lockTable(await list(prefix)).rows.map((row) => [0, 1, 2, 3, 5].map((n) => row[n]).join('|'));
  /** As etcd's clients queue. */
  const queue = async (name: string, id: bigint, value = '') => {
    await done(client.lease.grant(600_000, { id }));
    await done(client.kv.put(`${name}/${id.toString(16)}`, value, { lease: id }));
  };
  const findings = async () => {
    const read = createReader('maintenance.report', (_, { awaited_locks }) => ({ awaited_locks }));
    const n1 = await done(
      send(connection, { op: 'maintenance.report', body: { try_logins: false } }, { member: 'n1' }, read),
    );
    return diagnose(examined({ reports: { n1 } })).findings.map(({ what }) => what);
  };
  const session = () => done(openSession(client));
  return { cluster, connection, client, done, begin, list, rows, queue, session, findings };
}

test('each kind of lock is listed, and only a wait that is no standby is a finding', async (t) => {
  const { cluster, client, done, begin, rows, queue, session, findings } = await start(t);
  for (const each of [await session(), await session()]) {
    await begin(createMutex(each, 'mutex').lock());
    await begin(createElection(each, 'election').campaign('10.0.0.1'));
    await begin(createRwMutex(each, 'rw').read.lock());
    await begin(exclusively(client, 'standby', () => new Promise(() => undefined), { repeat: true }));
  }
  await begin(createRwMutex(await session(), 'rw').write.lock());
  await queue('registry', 1n, '{"Op":0,"Addr":"10.0.0.2","Metadata":null}');
  await done(client.kv.put('sessions/abc', '', { ttlMs: 600_000 }));
  assert.deepEqual(await findings(), []);
  await cluster.advance(125_000);
  assert.deepEqual(await rows(), [
    'election|election|10.0.0.1|2 min|1',
    `mutex|lock|${ME}|2 min|1 (2 min)`,
    `rw|read|${ME} and 1 other reader|at least 2 min|1 (2 min)`,
    `standby|lock|${ME}|2 min|1`,
  ]);
  assert.equal((await rows('mu')).length, 1);
  assert.deepEqual(
    await findings(),
    ['mutex', 'rw'].map((name) => `A client has waited 2 min for the lock ${name}.`),
  );
});

test('a hold counts from the release before it, and is only a bound after a restart', async (t) => {
  const { cluster, client, done, list, rows, queue } = await start(t);
  for (const id of [9n, 8n, 7n, 6n]) await queue('a', id);
  await cluster.advance(10_000);
  await done(client.lease.revoke(9n));
  await cluster.advance(5_000);
  await done(client.lease.revoke(7n));
  assert.deepEqual(await rows(), ['a|lock|an unnamed client|5 s|1 (15 s)']);
  cluster.member('n1').kill();
  cluster.member('n1').restart();
  await cluster.advance(5_000);
  assert.deepEqual(
    (await list()).locks.map((lock) => [lock.lease, lock.is_lower_bound, lock.waiters]),
    [[8n, true, 1]],
  );
});

test('the waiters are listed in their order, and a name may end with a slash', async (t) => {
  const { cluster, list, queue } = await start(t);
  for (const id of [9n, 7n, 8n, 6n]) await queue('deploy', id);
  for (const id of [1n, 2n]) await queue('deploy/eu', id, `candidate ${id}`);
  await queue('deployment', 3n);
  await cluster.advance(120_000);
  assert.deepEqual((await list('deploy/')).locks.map(queueLines), [
    ['7', '8', '6'].map((key, at) => `Waiter ${at + 1}: an unnamed client, for 2 min, with the key deploy/${key}`),
    ['Waiter 1: candidate 2, for 2 min, with the key deploy/eu/2'],
  ]);
});

test('waiters in the lock service count', async (t) => {
  const { cluster, rows } = await start(t);
  const request = { op: 'lock.lock', body: { name: fromText('a'), lease: 0n, ttl_ms: 0 } } as const;
  const pending = { request, principal: MEMBER, id: null, term: null, timeout_ms: 60_000, answer: () => undefined };
  for (let n = 0; n < 3; n++) cluster.member('n1').node?.request([{ ...pending }]);
  await cluster.advance(20_000);
  assert.deepEqual(await rows(), ['a|lock|an unnamed client|20 s|2 (20 s)']);
});

test('a wait in the lock service behind an ordinary key is blocked, also that of a candidate', async (t) => {
  const { cluster, client, done, rows } = await start(t);
  for (const op of ['lock.lock', 'election.campaign'] as const) {
    await done(client.kv.put(`${op}/config`, 'x'));
    const request = { op, body: { name: fromText(op), value: fromText('me'), lease: 0n, ttl_ms: 0 } };
    const pending = { request, principal: MEMBER, id: null, term: null, timeout_ms: 60_000, answer: () => undefined };
    cluster.member('n1').node?.request([pending]);
  }
  await cluster.advance(20_000);
  await done(client.kv.put('sessions/abc', '', { ttlMs: 10_000 }));
  assert.deepEqual(await rows(), [
    'election.campaign|blocked|the key election.campaign/config|at least 20 s|1 (20 s)',
    'lock.lock|blocked|the key lock.lock/config|at least 20 s|1 (20 s)',
  ]);
});

test('a mutex of the client holds its lock beside older data, which blocks a client of etcd', async (t) => {
  const { client, done, rows, queue, session } = await start(t);
  for (const name of ['etcd', 'ours']) {
    await done(client.kv.put(`${name}/17`, '', { ttlMs: 600_000 }));
    await done(client.kv.put(`${name}/config`, ''));
  }
  await queue('etcd', 1n);
  await done(createMutex(await session(), 'ours').lock());
  assert.deepEqual(
    (await rows()).map((row) => row.split('|').slice(0, 3)),
    [
      ['etcd', 'blocked', 'the key etcd/17'],
      ['ours', 'lock', ME],
    ],
  );
});

test('a key that blocks a lock is found among many bytes, and has its remedy', async (t) => {
  const { client, done, list, queue } = await start(t);
  await done(client.kv.put('a/settings', ''));
  await queue('a', 1n);
  await done(client.kv.put('a/data', 'x'.repeat(300_000)));
  const { rows, notes } = lockTable(await list());
  assert.deepEqual(rows[0]?.slice(1, 3), ['blocked', 'the key a/settings']);
  assert.match(notes.join(), /Move that key/);
});

test('names stay text, and no command frees a lock whose holder is in doubt', async (t) => {
  const { client, done, list, queue } = await start(t);
  await queue("a'; $(b)\n\x1b", -26n, '{"lock_owner":null}');
  await done(client.kv.put('b/README', ''));
  await queue('b', 1n);
  await queue('c', 2n);
  await done(client.kv.put('c/0-large', 'x'.repeat(300_000)));
  assert.deepEqual(
    lockTable(await list()).rows.map((row) => [row[0], row[2], row[6]]),
    [
      ["a'; $(b)\\x0a\\x1b", '{"lock_owner":null}', 'quoratectl lease revoke -- -1a'],
      ['b', 'the key b/README', ''],
      ['c', 'an unnamed client', ''],
    ],
  );
});

test('a long list is cut, and says so', async (t) => {
  const { client, done, list, queue } = await start(t);
  await queue('a', 1n);
  for (let part = 0; part < 10; part++) {
    const puts = Array.from({ length: 100 }, (_, n) => op.put(`many/${part}-${n}/1`, '', { lease: 1n }));
    await done(
      client.kv
        .txn()
        .then(...puts)
        .commit(),
    );
  }
  const [all, many] = [await list(), await list('many/')];
  assert.deepEqual([all.locks.length, all.more, many.locks.length, many.more], [1_000, true, 1_000, false]);
});

test('a semaphore is listed with its holders and waiters, and its queue is no finding', async (t) => {
  const { cluster, done, begin, list, rows, session, findings } = await start(t);
  const pool = createSemaphore(await session(), 'limits/exports', 2);
  const first = await done(pool.acquire());
  assert.deepEqual(await rows('limits/exports'), [`limits/exports|semaphore of 2|${ME}|at least 0 ms|0`]);
  for (let n = 0; n < 4; n++) await begin(pool.acquire());
  await done(first.release());
  await cluster.advance(120_000);
  assert.deepEqual(await rows(), [`limits/exports|semaphore of 2|${ME} and 1 other holder|at least 2 min|2 (2 min)`]);
  assert.equal((await list()).locks[0]?.kind, 'lock', 'the only word that clients know');
  assert.deepEqual(await findings(), []);
});

test('a long wait at a lock whose name is like that of a semaphore is a finding', async (t) => {
  const { cluster, begin, session, findings } = await start(t);
  for (const each of [await session(), await session()]) {
    await begin(createMutex(each, 'city/permits/42').lock());
    await begin(createRwMutex(each, 'town/permits/7').write.lock());
  }
  await cluster.advance(120_000);
  const found = (await findings()).join();
  assert.match(found, /city\/permits\/42/);
  assert.match(found, /town\/permits\/7/);
});
