/** An unlock, a resignation and a proclamation change the key of a contender, and never data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plainCluster } from './plain-client.js';

test("unlocking by a lock's name deletes no data, and does not claim success", async (t) => {
  const { call, attempt } = await plainCluster(t);
  for (const [name, data] of [
    ['report', {}],
    ['reports/2024', { ttl: 60 }],
    ['orders/100000000042', { ttl: 60 }],
    ['no-data', null],
  ] as const) {
    if (data !== null) await call('kv.put', { key: name, ...data });
    const { key } = await call('lock.lock', { name });
    assert.match((await attempt('lock.unlock', { key: name })).error?.message ?? '', /nothing was deleted/);
    await call('lock.unlock', { key });
    await call('lock.unlock', { key });
    const left = await call('kv.range', { key: name, range_end: `${name}0` });
    assert.deepEqual(
      left.kvs.map((kv) => kv.key),
      data === null ? [] : [name],
    );
  }
});

test('[safety] no unlock, resignation or proclamation changes data whose name looks like a lease', async (t) => {
  const { call, attempt } = await plainCluster(t);
  const keys = ['orders/42', 'users/7abc000000000001', 'logs/read/1800000000000000000', 'plain'];
  for (const key of [...keys, ...keys]) await call('kv.put', { key, value: 'data' });
  await call('kv.put', { key: 'codes/4711', value: 'data', ttl: 60 });
  const stored = async () => (await call('kv.range', { key: '', prefix: true })).kvs;
  const before = await stored();
  for (const { key, create_revision: rev } of before) {
    assert.match((await attempt('lock.unlock', { key })).error?.message ?? '', /nothing was deleted/);
    await call('election.resign', { leader: { key, rev } });
    const { error } = await attempt('election.proclaim', { leader: { key, rev }, value: 'lost' });
    assert.match(error?.message ?? '', /not leader/);
  }
  assert.deepEqual(await stored(), before);
});

test("a holder's key is unlocked also after it has lost or changed its lease", async (t) => {
  const { call } = await plainCluster(t);
  for (const id of ['7', '9']) await call('lease.grant', { id, ttl: 60 });
  for (const lease of ['0', '9']) {
    const { key } = await call('lock.lock', { name: 'report', lease: '7' });
    await call('kv.put', { key, lease });
    await call('lock.unlock', { key });
    assert.deepEqual((await call('kv.range', { key })).kvs, []);
  }
});

test('[safety] data that names a lease is no lock, and a proof of an earlier leadership changes nothing', async (t) => {
  const { call, attempt } = await plainCluster(t);
  await call('lease.grant', { id: '7', ttl: 60 });
  await call('kv.put', { key: 'orders/7', value: 'data' });
  assert.match((await attempt('lock.unlock', { key: 'orders/7' })).error?.message ?? '', /nothing was deleted/);
  const { key, rev } = await call('lock.lock', { name: 'job', lease: '7' });
  for (let repeat = 0; repeat < 2; repeat++) await call('lock.unlock', { key });
  await call('lock.lock', { name: 'job', lease: '7' });
  const leader = { key, rev, lease: '7' };
  await call('election.resign', { leader });
  assert.match((await attempt('election.proclaim', { leader, value: 'v' })).error?.message ?? '', /not leader/);
  assert.equal((await call('kv.range', { key })).kvs.length, 1);
});
