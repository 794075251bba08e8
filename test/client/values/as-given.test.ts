/** A value is stored as it was at the call, whatever the caller does with it afterwards. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as quorate from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';

const slowSchema: quorate.Schema = { '~standard': { validate: (value) => Promise.resolve({ value }) } };

class Settings {
  state = 'given';
}

type Write = (bytes: Buffer, object: Settings) => Promise<unknown>;

/** Each prepares a write, which stores `bytes` or `object` without a wait of its own. */
const WRITES: Readonly<Record<string, (client: quorate.Client) => Write | Promise<Write>>> = {
  'kv.put': (client) => (bytes) => client.kv.put(bytes, bytes),
  'op.put': (client) => async (bytes) => {
    const put = quorate.op.put(bytes, bytes);
    await Promise.resolve();
    return client.kv.txn().then(put).commit();
  },
  'json().put': (client) => (bytes, object) => client.json(slowSchema).put(bytes, object),
  compareAndSet: (client) => (bytes, object) => client.json(slowSchema).compareAndSet(bytes, 0, object),
  enqueue: (client) => (bytes) => quorate.createQueue(client, 'queue').enqueue(bytes),
  'enqueue with a priority': (client) => (bytes) => quorate.createPriorityQueue(client, 'queue').enqueue(bytes, 1),
  register: (client) => (_, metadata) =>
    quorate.createServiceRegistry(client, 'service').register({ id: 'a', address: 'a:1', metadata }),
  schedule: (client) => (_, object) => quorate.createTaskScheduler(client, 'jobs').schedule('a', object),
  campaign: async (client) => {
    const election = quorate.createElection(await quorate.openSession(client), 'election');
    return (bytes) => election.campaign(bytes);
  },
  save: async (client) => {
    const config = await quorate.openConfig<unknown>(client, 'config', (value) => value, { initial: 0 });
    return (_, object) => config.save(object);
  },
};

for (const [name, prepare] of Object.entries(WRITES)) {
  test(name, async () => {
    await using cluster = await testCluster({ members: 1, seed: 1 });
    const client = await cluster.client();
    const write = await prepare(client);
    const bytes = Buffer.from('given');
    const object = new Settings();
    const writing = write(bytes, object);
    bytes.write('later');
    object.state = 'later';
    await cluster.until(writing);
    const stored = JSON.stringify((await client.text.list('')).entries);
    assert.match(stored, /given/);
    assert.doesNotMatch(stored, /later/);
  });
}

/** Each is given `bytes`, which name the key `given`. It is true if the call has still meant that key. */
const USES: Readonly<Record<string, (client: quorate.Client, bytes: Buffer) => Promise<unknown>>> = {
  'kv.get': async ({ kv }, bytes) => (await kv.get(bytes)).count,
  'a range end': async ({ kv }, bytes) => (await kv.get('a', { rangeEnd: bytes })).count === 0,
  'kv.delete': async ({ kv }, bytes) => (await kv.delete(bytes)).deleted,
  'kv.history': async ({ kv }, bytes) => (await kv.history(bytes)).events.length,
  'kv.diff': async ({ kv }, bytes) => (await kv.diff(bytes, { from: 1 })).after,
  'kv.undo': async ({ kv }, bytes) => (await kv.undo(bytes, { to: 1 })).action === 'delete',
  list: async ({ text }, bytes) => (await text.list(bytes)).count,
  watch: async (client, bytes) =>
    (await client.watch(bytes, { initialState: true })[Symbol.asyncIterator]().next()).value?.events.length,
  openView: async (client, bytes) => (await quorate.openView(client, bytes)).size,
  namespace: async (client, bytes) => {
    const inner = client.namespace(bytes.subarray(0, 2));
    return (await Promise.resolve(inner)).text.get('ven');
  },
  'op.delete and the comparisons': async ({ kv }, bytes) => {
    const isGiven = quorate.compare.value(bytes).equals(bytes);
    const isAloneBefore = quorate.keyMissing('a').withRange(bytes);
    const txn = kv.txn().if(isGiven, isAloneBefore).then(quorate.op.delete(bytes));
    await Promise.resolve();
    return (await txn.commit()).succeeded && (await kv.get('given')).count === 0;
  },
  prefetch: async (client, bytes) =>
    (await quorate.transact(client, (stm) => stm.revision('given'), { prefetch: [bytes] })).result,
};

for (const [name, use] of Object.entries(USES)) {
  test(name, async () => {
    await using cluster = await testCluster({ members: 1, seed: 1 });
    const client = await cluster.client();
    await client.kv.put('given', 'given');
    const bytes = Buffer.from('given');
    const using = use(client, bytes);
    bytes.write('later');
    assert.ok(await cluster.until(using));
  });
}

test('a transaction reads back what it has put, in memory of its own', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const { result } = await quorate.transact(await cluster.client(), async (tx) => {
    const bytes = Buffer.from('given');
    tx.put('key', bytes);
    bytes.write('later');
    (await tx.get('key'))?.fill(0);
    return tx.get('key');
  });
  assert.deepEqual(result, new TextEncoder().encode('given'));
});

test('a subclass of Uint8Array is stored as it is', async () => {
  class Bytes extends Uint8Array {
    constructor(...bytes: number[]) {
      super(bytes);
    }
  }
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  await client.kv.put('key', new Bytes(111, 107));
  assert.equal(await client.text.get('key'), 'ok');
});

test('a recipe obeys a signal that its options inherit', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const config = await quorate.openConfig<unknown>(client, 'config', (value) => value, { initial: 0 });
  const election = quorate.createElection(await quorate.openSession(client), 'election');
  await election.campaign('first');
  const options = Object.create({ signal: AbortSignal.abort() }) as quorate.CallOptions;
  await assert.rejects(quorate.createQueue(client, 'queue').enqueue('item', options), { code: 'Canceled' });
  await assert.rejects(config.save(1, options), { code: 'Canceled' });
  await assert.rejects(election.proclaim('second', options), { code: 'Canceled' });
  await assert.rejects(client.text.put('k', 'v', options), { code: 'Canceled' });
});

test('no two watchers share bytes', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const seen: string[] = [];
  const spoil = ({ kv }: quorate.WatchEvent): void => {
    seen.push(Buffer.concat([kv.key, kv.value]).toString());
    kv.key.fill(0);
    kv.value.fill(0);
  };
  await Promise.all(Array.from({ length: 100 }, () => client.watch('k').on('put', spoil).created));
  await client.kv.put('k', 'v');
  await cluster.until(() => seen.length === 100);
  assert.deepEqual(new Set(seen), new Set(['kv']));
});

test('options count as they were at the call', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const [options, filters] = [{ lease: (await client.lease.grant(60_000)).id }, ['nodelete' as const]];
  const { lease } = options;
  const seen: string[] = [];
  const watcher = client.watch('k', { filters, startRevision: 1 }).on('delete', ({ type }) => seen.push(type));
  const writing = client.json(slowSchema).put('k', 1, options);
  options.lease = 0n;
  filters.length = 0;
  await Promise.all([writing, watcher.created]);
  const { prevKvs } = await client.kv.delete('k', { prevKv: true });
  await cluster.settle();
  assert.deepEqual([prevKvs[0]?.lease, seen], [lease, []]);
});
