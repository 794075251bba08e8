/** Whole nodes in memory, whose disks are too slow for the writes that they get. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { plainCluster } from '../../coordination/plain-client.js';

/** More than a leader with such a disk proposes at once. */
const FLOOD = 8_192;
const PATIENT = { timeoutMs: 60_000 };

async function slowCluster(t: TestContext) {
  const started = await plainCluster(t);
  started.cluster.member('leader').slowDisk(20);
  return started;
}

const range = <Item>(count: number, make: (n: number) => Item): Item[] =>
  Array.from({ length: count }, (_, n) => make(n));

test('a burst of plain writes is served in full and in order, and another client does not wait for it', async (t) => {
  const { send, run, cluster } = await slowCluster(t);
  const burst = range(FLOOD, (n) =>
    send('kv.put', { key: `k${n % 10}`, value: `${n}` }, { 'Quorate-Client': 'burst|10.0.0.1' }),
  );
  await cluster.advance(10);
  const modest = await run(send('kv.put', { key: 'modest' }, { 'Quorate-Client': 'modest|10.0.0.2' }));
  const responses = await run(Promise.all(burst));
  assert.deepEqual(
    responses.flatMap(({ error }) => error ?? []),
    [],
  );
  const revisions = responses.map(({ header }) => header.revision);
  assert.deepEqual(
    revisions,
    revisions.toSorted((a, b) => a - b),
  );
  assert.ok(modest.header.revision < FLOOD / 2, `the modest put has revision ${modest.header.revision}`);
});

test("a renewal and a holder's request pass their own client's writes", async (t) => {
  const { send, call, run, cluster } = await slowCluster(t);
  const urgent = [
    ['kv.put', { key: 'service', value: 'up', ttl: 60, renew: true }],
    ['lock.lock', { name: 'job', holder: 'me', ttl: 60 }],
  ] as const;
  for (const [endpoint, body] of urgent) await call(endpoint, body);
  const burst = range(FLOOD, () => send('kv.put', { key: 'k' }));
  await cluster.advance(10);
  for (const [endpoint, body] of urgent) assert.ok((await call(endpoint, body)).header.revision < FLOOD / 2);
  await run(Promise.all(burst));
});

test('if the disk becomes slow, a burst is logged while the first sync is still under way', async (t) => {
  const { send, call, run, cluster } = await plainCluster(t);
  const before = await call('kv.put', { key: 'quick' });
  cluster.member('leader').slowDisk(1_500);
  await run(Promise.all(range(FLOOD, () => send('kv.put', { key: 'k' }, { 'Quorate-Timeout-Ms': '1000' }))));
  cluster.member('leader').slowDisk(0);
  assert.equal((await call('kv.put', { key: 'last' })).header.revision, before.header.revision + FLOOD + 1);
});

test('a write whose timeout passes in the queue is never applied, and may be retried', async (t) => {
  const { send, call, run } = await slowCluster(t);
  const burst = range(FLOOD, () => send('kv.put', { key: 'k' }));
  const late = await run(send('kv.put', { key: 'late' }, { 'Quorate-Timeout-Ms': '30' }));
  assert.deepEqual([late.error?.message, late.error?.retry], ['etcdserver: request timed out', true]);
  await run(Promise.all(burst));
  assert.deepEqual((await call('kv.range', { key: 'late' })).kvs, []);
});

test("the client's calls keep their order in the queue, and only its renewals pass them", async (t) => {
  const { client, run } = await slowCluster(t);
  const [kept, revoked] = await run(Promise.all([client.lease.grant(60_000), client.lease.grant(60_000)]));
  const puts = range(FLOOD + 5, (n) => client.kv.put('k', `${n}`, PATIENT));
  const read = client.text.get('k', PATIENT);
  const revocation = client.lease.revoke(revoked.id, PATIENT);
  const renewal = await run(client.lease.keepAliveOnce(kept.id, PATIENT));
  assert.ok(renewal.header.revision < FLOOD / 2, `the renewal was served at revision ${renewal.header.revision}`);
  const revisions = (await run(Promise.all(puts))).map(({ header }) => header.revision);
  assert.deepEqual(
    revisions,
    revisions.toSorted((a, b) => a - b),
  );
  assert.equal(await run(read), `${puts.length - 1}`);
  await run(revocation);
});
