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

test('an operation that is committed again reads its buffer again', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const bytes = Buffer.from('first');
  const put = quorate.op.put('key', bytes);
  await cluster.until(client.kv.txn().then(put).commit());
  bytes.write('later');
  await cluster.until(client.kv.txn().then(put).commit());
  assert.equal(await client.text.get('key'), 'later');
});

test('a transaction reads back the kind of buffer that it has put, in memory of its own', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const { result } = await quorate.transact(await cluster.client(), (tx) => {
    const bytes = Buffer.from('given');
    tx.put('key', bytes);
    bytes.write('later');
    return tx.get('key');
  });
  assert.deepEqual(result, Buffer.from('given'));
  assert.equal(result?.buffer.byteLength, 'given'.length);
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
  const options = new AbortController();
  options.abort();
  await assert.rejects(quorate.createQueue(client, 'queue').enqueue('item', options), { code: 'Canceled' });
  await assert.rejects(config.save(1, options), { code: 'Canceled' });
  await assert.rejects(election.proclaim('second', options), { code: 'Canceled' });
});

test('each place that stores JSON warns of what it loses, and stores the rest', async (t) => {
  const warn = t.mock.method(process, 'emitWarning', () => undefined);
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const lossy = { ids: new Set([1]) };
  await client.json().put('json', new (class Hidden {})());
  await (await quorate.openConfig<unknown>(client, 'config', (value) => value, { initial: 0 })).save(lossy);
  await quorate.createServiceRegistry(client, 'service').register({ id: 'a', address: 'a:1', metadata: lossy });
  await (await quorate.startWork(client, 'work')).report(1, 7 as never);
  assert.deepEqual(
    warn.mock.calls.map((call) => /^quorate: (.*?) (is not stored|skips)/.exec(String(call.arguments[0]))?.[1]),
    ['a value of json() or openConfig', 'a configuration', 'the metadata of an endpoint', 'followWork'],
  );
  assert.equal((await client.text.list('')).count, 4);
});
