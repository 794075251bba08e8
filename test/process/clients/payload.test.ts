/** Requests up to --max-request-bytes work whatever the NATS server's max_payload, and no message is above 1 MiB. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, test } from 'node:test';
import { connect as connectNats, headers as newHeaders } from 'nats';
import { op } from '../../../client/index.js';
import { assertKept, assertSameState, startLoad } from '../support/load.js';
import { startNatsServer } from '../support/nats-server.js';
import { withCluster } from '../support/with-cluster.js';

const MiB = 1024 * 1024;
const big = randomBytes(2.5 * MiB);
const nats = await startNatsServer({ max_payload: 8 * MiB });
const flags = { 'max-request-bytes': String(3 * MiB), 'event-feed': 'true' };
const cluster = await withCluster({ steadyLeader: true, servers: [nats.url], flags });
const client = await cluster.connect({ timeoutMs: 30_000 });
after(() => nats.stop());

const isBig = (value: Uint8Array | undefined): boolean => value !== undefined && big.equals(value);

// A leaf node with the default max_payload would close its link at a larger one.
test('where the server allows more, no message with its headers is above 1 MiB', async (t) => {
  const tap = await connectNats({ servers: nats.url });
  t.after(() => tap.close());
  let largest = 0;
  tap.subscribe('>', {
    callback: (_, { data, headers }) => {
      const lines = [...(headers ?? [])].map(([name, values]) => `${name}: ${values.join()}\r\n`);
      largest = Math.max(largest, data.length + (lines.length && `NATS/1.0\r\n${lines.join('')}\r\n`.length));
    },
  });
  await tap.flush();
  const watcher = client.watch('tapped');
  await watcher.created;
  await client.kv.put('tapped', big);
  for await (const { events } of watcher) {
    assert.ok(isBig(events[0]?.kv.value));
    break;
  }
  for (const member of cluster.names) assert.ok(isBig((await client.kv.get('tapped', { member })).kvs[0]?.value));
  // Without acknowledgements, pieces are as large as they may be.
  const headers = newHeaders();
  headers.set('Quorate-Pieces', 'yes');
  await tap.request(`${cluster.clusterName}.kv.range`, '{"key":"tapped"}', { headers, timeout: 30_000 });
  await tap.flush();
  assert.ok(largest > MiB / 2 && largest <= MiB, `${largest} bytes`);
});

test('a plain client sends and gets whole what the server allows; beyond, it is told why', async (t) => {
  const plain = await connectNats({ servers: nats.url });
  t.after(() => plain.close());
  const request = async (operation: string, body: object) =>
    (await plain.request(`${cluster.clusterName}.kv.${operation}`, JSON.stringify(body), { timeout: 30_000 })).string();
  const value = 'x'.repeat(2.9 * MiB);
  for (const key of ['plain/1', 'plain/2', 'plain/3']) assert.match(await request('put', { key, value }), /revision/);
  assert.ok((await request('range', { key: 'plain/1' })).includes(value));
  assert.match(await request('range', { key: 'plain/', range_end: 'plain0' }), /use limit".*max_payload is 8388608/);
  await client.kv.delete('plain/', { prefix: true });
});

test('with a max_payload of 64 KiB large requests are taken, and replicated to a member that was down', async () => {
  await cluster.kill('n3');
  const load = startLoad(client, 4);
  await nats.restart({ max_payload: 64 * 1024 });
  await client.kv.put('big/1', big);
  await client.kv.txn().then(op.put('big/2', big)).commit();
  await cluster.start('n3');
  await load.more(20);
  await load.stop();
  await assertKept(client, load);
  await assertSameState(client, cluster.names);
  const { kvs } = await client.kv.get('big/', { prefix: true, member: 'n3' });
  assert.deepEqual(
    kvs.map(({ value }) => isBig(value)),
    [true, true],
  );
});

test('a write does not overtake a request in pieces that was issued before it', async () => {
  await client.kv.put('ordered', 'primed');
  const [first, second] = await Promise.all([
    client.kv.put('ordered', big.subarray(0, 100_000)),
    client.kv.put('ordered', 'last'),
  ]);
  assert.ok(first.header.revision < second.header.revision);
});

test('keys above max_payload are read and watched, also beside other watchers', async () => {
  const key = big.subarray(0, 100_000);
  const watchers = [client.watch('other'), client.watch(key)];
  for (const watcher of watchers) await watcher.created;
  await client.kv.put(key, 'found');
  assert.equal((await client.kv.get(key, { serializable: false })).count, 1);
  for await (const { events } of watchers[1] ?? []) {
    assert.equal(events[0]?.kv.key.length, key.length);
    break;
  }
  await watchers[0]?.cancel();
});

test('requests in pieces are each applied once when the leader is killed', async () => {
  const { leader } = await client.maintenance.status('n1');
  const { members } = await client.cluster.memberList();
  const puts = Array.from({ length: 8 }, () => client.kv.put('once', big.subarray(0, 500_000)));
  await puts[0];
  await cluster.kill(members.find(({ id }) => id === leader)?.name ?? '');
  await Promise.all(puts);
  assert.equal((await client.kv.get('once', { keysOnly: true })).kvs[0]?.version, puts.length);
});

test('a request above --max-request-bytes is refused, and is not applied', async () => {
  for (const bytes of [3 * MiB + 1, 50 * MiB]) {
    await assert.rejects(client.kv.put('refused', new Uint8Array(bytes)), {
      message: 'etcdserver: request is too large',
      maybe_applied: false,
    });
  }
  assert.equal((await client.kv.get('refused')).count, 0);
});
