/** Holding a lock or leading an election with one repeated request. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMutex, openSession } from '../../../client/index.js';
import { fromText, toText } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import { placeOf } from '../../../common/operations/lock-transactions.js';
import { plainCluster } from './plain-client.js';

const as = (holder: string, more: object = {}) => ({ name: 'job', holder, ttl: 30, ...more });

test('contenders hold in their order of arrival, with rising tokens', async (t) => {
  const { call } = await plainCluster(t);
  const first = await call('lock.lock', as('a'));
  assert.deepEqual([first.held, first.valid_ms], [true, 30_000]);
  for (const holder of ['b', 'c']) {
    const { held, rev, valid_ms } = await call('lock.lock', as(holder, { wait_ms: 500 }));
    assert.deepEqual([held, rev, valid_ms], [false, 0, 0]);
  }
  await call('lock.unlock', { name: 'job', holder: 'a' });
  assert.equal((await call('lock.lock', as('c'))).held, false);
  const second = await call('lock.lock', as('b'));
  assert.ok(second.held && second.rev > first.rev);
});

test('repeated requests keep the lock and the place beyond the TTL, and log nothing', async (t) => {
  const { call } = await plainCluster(t);
  const { rev } = await call('lock.lock', as('a', { ttl: 6 }));
  const { header } = await call('lock.lock', as('b', { ttl: 6 }));
  for (let round = 0; round < 10; round++) {
    // This wait is cut to a third of the TTL.
    assert.equal((await call('lock.lock', as('b', { ttl: 6, wait_ms: 60_000 }))).held, false);
    const renewed = await call('lock.lock', as('a', { ttl: 6 }));
    assert.deepEqual([renewed.rev, renewed.header], [rev, header]);
  }
});

test('a waiting request wins as soon as the holder leaves', async (t) => {
  const { call, send, run, cluster } = await plainCluster(t);
  await call('election.campaign', as('a'));
  const waiting = send('election.campaign', as('b', { wait_ms: 10_000, value: 'host-b' }));
  await cluster.advance(100);
  assert.equal((await call('election.leader', { name: 'job' })).kv.value, 'a');
  await call('election.resign', { name: 'job', holder: 'a' });
  assert.equal((await run(waiting)).held, true);
  assert.ok(cluster.now_ms < 2_000);
  assert.equal((await call('election.leader', { name: 'job' })).kv.value, 'host-b');
});

test('a new value keeps the token', async (t) => {
  const { call } = await plainCluster(t);
  const { rev } = await call('election.campaign', as('a', { value: 'old' }));
  assert.equal((await call('election.campaign', as('a', { value: 'new' }))).rev, rev);
  assert.equal((await call('election.leader', { name: 'job' })).kv.value, 'new');
});

test('the holder and the order of the queue survive the death of the leader', async (t) => {
  const { call, repeat, cluster } = await plainCluster(t, 3);
  const { rev } = await call('lock.lock', as('a'));
  for (const holder of ['b', 'c']) await call('lock.lock', as(holder));
  cluster.member('leader').kill();
  assert.equal((await repeat('lock.lock', as('c'))).held, false);
  assert.equal((await repeat('lock.lock', as('a'))).rev, rev);
  await repeat('lock.unlock', { name: 'job', holder: 'a' });
  assert.equal((await repeat('lock.lock', as('c'))).held, false);
  assert.equal((await repeat('lock.lock', as('b'))).held, true);
});

test('a silent holder is succeeded only after its time to act, and then queues at the end', async (t) => {
  const { call, cluster } = await plainCluster(t);
  const sent_ms = cluster.now_ms;
  const { valid_ms } = await call('lock.lock', as('a', { ttl: 5 }));
  while (!(await call('lock.lock', as('b', { wait_ms: 1_000 }))).held);
  assert.ok(cluster.now_ms >= sent_ms + valid_ms);
  assert.equal((await call('lock.lock', as('a', { ttl: 5 }))).held, false);
});

test('the time to act is never longer than the lease, whichever TTL a later request names', async (t) => {
  const { call } = await plainCluster(t);
  await call('lock.lock', as('a', { ttl: 10 }));
  assert.equal((await call('lock.lock', as('a', { ttl: 600 }))).valid_ms, 10_000);
});

test('a contender that leaves while its request is under way is not put back', async (t) => {
  const { call, send, run } = await plainCluster(t);
  await call('lock.lock', as('a'));
  for (const isQueued of [false, true]) {
    if (isQueued) await call('lock.lock', as('b'));
    const waiting = send('lock.lock', as('b', { wait_ms: 5_000 }));
    await call('lock.unlock', { name: 'job', holder: 'b' });
    assert.equal((await run(waiting)).held, false);
    assert.equal((await call('kv.range', { key: 'job/', prefix: true })).kvs.length, 1);
  }
  await call('lock.unlock', { name: 'job', holder: 'b' });
});

test("named contenders share one queue with the client's mutex", async (t) => {
  const { call, run, client } = await plainCluster(t);
  const session = await run(openSession(client));
  const mutex = createMutex(session, 'job');
  const first = await run(mutex.acquire());
  assert.equal((await call('lock.lock', as('a'))).held, false);
  await run(first.release());
  const { held, rev } = await call('lock.lock', as('a'));
  let hasAcquired = false;
  const again = mutex.acquire().finally(() => (hasAcquired = true));
  await call('lock.lock', as('b', { wait_ms: 2_000 }));
  assert.deepEqual([held, hasAcquired], [true, false]);
  assert.match(JSON.stringify(await call('lock.list', {})), /"host":"a"/);
  await call('lock.unlock', { name: 'job', holder: 'a' });
  assert.ok((await run(again)).fencingToken > rev);
  await run(session.close());
});

test('a key that a restore has moved to another lease stays until it expires, and loses its token', async (t) => {
  const { call, attempt, repeat } = await plainCluster(t);
  const key = toText(placeOf({ name: fromText('job'), holder: fromText('a') }).key);
  const { header } = await call('kv.put', { key, ttl: 5 });
  assert.equal((await attempt('lock.lock', as('a'))).error?.retry, true);
  assert.equal((await call('lock.lock', as('b', { ttl: 2 }))).held, false);
  assert.ok((await repeat('lock.lock', as('a'))).rev > header.revision);
});

test('leaving removes a key that a restore has moved to another lease', async (t) => {
  const { call } = await plainCluster(t);
  await call('kv.put', { key: toText(placeOf({ name: fromText('job'), holder: fromText('a') }).key), ttl: 600 });
  await call('lock.unlock', { name: 'job', holder: 'a' });
  assert.equal((await call('lock.lock', as('b'))).held, true);
});

test('at the limit of waiting requests, a holder still renews and a waiter keeps its place', async (t) => {
  const { call, attempt, send, cluster } = await plainCluster(t);
  for (const holder of ['a', 'b']) await call('lock.lock', as(holder));
  const wait = () => send('lock.lock', as('b', { wait_ms: 9_000 })).catch(() => undefined);
  for (let n = 0; n < limits.contenders_max; n++) void wait();
  await cluster.advance(500);
  assert.equal((await call('lock.lock', as('a', { wait_ms: 1_000 }))).held, true);
  const { error } = await attempt('lock.lock', as('c', { wait_ms: 1_000 }));
  assert.deepEqual([error?.code, error?.retry], ['ResourceExhausted', true]);
  assert.equal((await call('kv.range', { key: 'job/', prefix: true })).kvs.length, 3);
});

test('a rate limit refuses to queue a contender, but never a renewal', async (t) => {
  const { call, attempt, setRules } = await plainCluster(t);
  await call('lock.lock', as('a'));
  setRules({ 'job/': { 'writes-per-second': 0, 'reads-per-second': 0 } });
  assert.equal((await call('lock.lock', as('a'))).held, true);
  const { error } = await attempt('lock.lock', as('b'));
  assert.deepEqual([error?.code, error?.retry], ['ResourceExhausted', false]);
});

test('members of all versions derive the same place from a name', () => {
  assert.equal(toText(placeOf({ name: fromText('job'), holder: fromText('a') }).key), 'job/7af7e2f846d2104b');
});

test('a request without a TTL or with an empty name is refused, and changes nothing', async (t) => {
  const { call, attempt } = await plainCluster(t);
  for (const body of [as('a', { ttl: 0 }), as(''), as('a', { lease: '7' }), as('a', { wait_ms: -1 })]) {
    const { error } = await attempt('lock.lock', body);
    assert.deepEqual([error?.code, error?.retry], ['InvalidArgument', false]);
  }
  assert.equal((await call('kv.range', { key: 'job/', prefix: true })).header.revision, 1);
});

test('[safety] a put whose TTL is 0 or less stores no key that never expires', async (t) => {
  const { call, attempt } = await plainCluster(t);
  for (const ttl of [{ ttl: 0 }, { ttl_ms: 0 }, { ttl: -5 }]) {
    const put = { key: 'code', ...ttl };
    assert.match((await attempt('kv.put', put)).error?.message ?? '', /it must be above 0/);
    assert.match((await attempt('kv.txn', { success: [{ put }] })).error?.message ?? '', /it must be above 0/);
  }
  assert.deepEqual((await call('kv.range', { key: 'code' })).kvs, []);
});
