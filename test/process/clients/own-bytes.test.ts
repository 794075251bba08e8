/** The bytes that a call returns are the caller's own. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withCluster } from '../support/with-cluster.js';

test('transferring the bytes of one result to a worker leaves all other results whole', async (t) => {
  const client = await (await withCluster({ nodes: 1, steadyLeader: true }, t)).connect({ timeoutMs: 60_000 });
  const watchers = [client.watch('key'), client.watch('key')];
  await Promise.all(watchers.map(({ created }) => created));
  const { id } = await client.lease.grant(60_000);
  await client.kv.put('key', 'value', { lease: id });
  const [one, other, history, lease] = await Promise.all([
    client.kv.get('key'),
    client.kv.get('key'),
    client.kv.history('key'),
    client.lease.timeToLive(id, { keys: true }),
  ]);
  const pairs = [...one.kvs, ...other.kvs, ...history.events.map(({ kv }) => kv)];
  for (const watcher of watchers) {
    for await (const { events } of watcher) {
      pairs.push(...events.map(({ kv }) => kv));
      break;
    }
  }
  const all = [...pairs.flatMap(({ key, value }) => [key, value]), ...lease.keys];
  const transferred = all.map((bytes) => structuredClone(bytes.buffer, { transfer: [bytes.buffer as ArrayBuffer] }));
  assert.equal(transferred.map((buffer) => Buffer.from(buffer).toString()).join(' '), `${'key value '.repeat(5)}key`);
});
