/** Whole nodes in memory, whose disks are too slow for the writes that they get. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { limits } from '../../../common/limits.js';
import { plainCluster } from '../loops/plain-client.js';

/** More than a leader proposes at once, and than it ever kept unapplied. */
const FLOOD = 2 * limits.writes_in_flight_max;
const PATIENT = { timeoutMs: 60_000 };

async function slowCluster(t: TestContext) {
  const started = await plainCluster(t);
  started.cluster.member('leader').slowDisk(50);
  return started;
}

const range = <Item>(count: number, make: (n: number) => Item): Item[] =>
  Array.from({ length: count }, (_, n) => make(n));

test('a burst of plain writes is served in full and in order, and another client does not wait for it', async (t) => {
  const { send, run, cluster } = await slowCluster(t);
  const burst = range(FLOOD, (n) =>
    send('kv.put', { key: `k${n % 10}`, value: `${n}` }, { 'Quorate-Client': 'burst' }),
  );
  await cluster.advance(10);
  const modest = await run(send('kv.put', { key: 'modest' }, { 'Quorate-Client': 'modest' }));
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

test("an unlock passes none of its own client's writes, and a holder's request passes no unlock", async (t) => {
  const { send, call, run } = await slowCluster(t);
  const holder = { name: 'job', holder: 'me' };
  await call('lock.lock', { ...holder, ttl: 60 });
  const burst = range(FLOOD, () => send('kv.put', { key: 'k' }));
  const left = send('lock.unlock', holder);
  const heldAgain = send('lock.lock', { ...holder, ttl: 60 });
  const last = (await run(Promise.all(burst))).at(-1);
  assert.ok((await run(left)).header.revision > (last?.header.revision ?? Infinity));
  assert.ok((await run(heldAgain)).header.revision >= (last?.header.revision ?? Infinity));
});

test('a write whose timeout passes in the queue is never applied, and may be retried', async (t) => {
  const { send, call, run } = await slowCluster(t);
  const burst = range(FLOOD, () => send('kv.put', { key: 'k' }));
  const late = await run(send('kv.put', { key: 'late' }, { 'Quorate-Timeout-Ms': '100' }));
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
