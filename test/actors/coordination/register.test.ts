/** Staying registered with one repeated request. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plainCluster } from './plain-client.js';

const ENTRY = { key: 'services/a', value: '10.0.0.1', ttl: 6, renew: true };

test('repeated requests keep the key beyond its TTL and log nothing', async (t) => {
  const { call, cluster } = await plainCluster(t);
  const first = await call('kv.put', ENTRY);
  for (let round = 0; round < 10; round++) {
    await cluster.advance(2_000);
    const { header, lease } = await call('kv.put', ENTRY);
    assert.deepEqual([header, lease], [first.header, first.lease]);
  }
});

test('a new leader renews the same key without a revision', async (t) => {
  const { call, repeat, cluster } = await plainCluster(t, 3);
  const first = await call('kv.put', ENTRY);
  cluster.member('leader').kill();
  const { header, lease } = await repeat('kv.put', ENTRY);
  assert.deepEqual([header.revision, lease], [first.header.revision, first.lease]);
});

test('a key that has expired, was deleted or was changed comes back', async (t) => {
  const { call, cluster } = await plainCluster(t);
  const { key } = ENTRY;
  const faults = [() => cluster.advance(8_000), () => call('kv.delete', { key }), () => call('kv.put', { key })];
  for (const fault of faults) {
    await call('kv.put', ENTRY);
    await fault();
    assert.notEqual((await call('kv.range', { key })).kvs[0]?.value, ENTRY.value);
    const { lease } = await call('kv.put', ENTRY);
    const [kv] = (await call('kv.range', { key })).kvs;
    assert.deepEqual([kv?.value, kv?.lease], [ENTRY.value, lease]);
  }
});

test('a new value keeps the lease, and a new TTL replaces it', async (t) => {
  const { call } = await plainCluster(t);
  const { lease } = await call('kv.put', ENTRY);
  assert.equal((await call('kv.put', { ...ENTRY, value: 'moved' })).lease, lease);
  assert.equal((await call('kv.range', { key: ENTRY.key })).kvs[0]?.value, 'moved');
  assert.notEqual((await call('kv.put', { ...ENTRY, value: 'moved', ttl: 60 })).lease, lease);
});

test('a TTL below the smallest one still makes no new revisions', async (t) => {
  const { call } = await plainCluster(t);
  const { header } = await call('kv.put', { ...ENTRY, ttl: 1 });
  assert.deepEqual((await call('kv.put', { ...ENTRY, ttl: 1 })).header, header);
});

for (const key of ['other', 'services/', 'services/a\0', 'services/a/b', 'services/b']) {
  test(`a lease that also has the key ${JSON.stringify(key)} is not renewed`, async (t) => {
    const { call } = await plainCluster(t);
    const { lease } = await call('kv.put', ENTRY);
    await call('kv.put', { key, lease });
    assert.notEqual((await call('kv.put', ENTRY)).lease, lease);
  });
}

test('a rate limit refuses a new value, but never a renewal', async (t) => {
  const { call, attempt, setRules } = await plainCluster(t);
  await call('kv.put', ENTRY);
  setRules({ 'services/': { 'writes-per-second': 0, 'reads-per-second': 0 } });
  await call('kv.put', ENTRY);
  assert.equal((await attempt('kv.put', { ...ENTRY, value: 'moved' })).error?.code, 'ResourceExhausted');
});
