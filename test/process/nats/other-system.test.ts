/** An address that a client knows leads to another NATS system, with a cluster of the same name. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { startNatsServer } from '../support/nats-server.js';
import { withCluster } from '../support/with-cluster.js';

const [own, other] = await Promise.all([startNatsServer(), startNatsServer()]);
const ours = await withCluster({ nodes: 1, servers: [own.url] });
await other.stop();
const client = await ours.connect({ servers: [own.url, other.url], timeoutMs: 60_000 });
await other.restart();
await withCluster({ nodes: 1, servers: [other.url] });
after(() => Promise.all([own.stop(), other.stop()]));

test('a client does not move there while its own cluster is down', async () => {
  await client.kv.put('key', 'ours');
  await ours.kill('n1');
  await assert.rejects(client.kv.get('key', { timeoutMs: 4_000 }), { code: 'Unavailable' });
  await ours.start('n1');
  assert.equal(await client.text.get('key'), 'ours');
});
