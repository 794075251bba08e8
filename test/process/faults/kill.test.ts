/** Nothing acknowledged is lost, whichever process is killed and whenever. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertKept, assertSameState, startLoad } from '../support/load.js';
import { withCluster } from '../support/with-cluster.js';
import { leaderOf } from '../support/cluster.js';

const cluster = await withCluster();
const client = await cluster.connect({ timeoutMs: 20_000 });

test('kill -9 of one node after the other under load: the rest goes on, and nothing acknowledged is lost', async () => {
  const load = startLoad(client);
  for (const name of cluster.names) {
    await load.more(80);
    await cluster.kill(name);
    await load.more(80);
    await cluster.start(name);
  }
  await load.more(80);
  await load.stop();
  await assertKept(client, load);
  await assertSameState(client, cluster.names);
});

test('kill -9 of all nodes at once under load, twice: nothing acknowledged is lost', async () => {
  for (let round = 1; round <= 2; round++) {
    const load = startLoad(client, 8, `all-${round}`);
    await load.more(80);
    await Promise.all(cluster.names.map((name) => cluster.kill(name)));
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
    await load.more(80);
    await load.stop();
    await assertKept(client, load, `all-${round}`);
  }
  await assertSameState(client, cluster.names);
});

test('kill -9 of the NATS server under load: the cluster comes back, and nothing acknowledged is lost', async () => {
  const load = startLoad(client, 8, 'nats');
  await load.more(80);
  await cluster.stopNats();
  await cluster.startNats();
  await load.more(80);
  await load.stop();
  await assertKept(client, load, 'nats');
  await assertSameState(client, cluster.names);
});

test('a paused leader is replaced, and does not answer with an old state when it goes on', async () => {
  const { header } = await client.kv.put('paused', 'before');
  const leader = await leaderOf(client, cluster.names);
  await cluster.kill(leader, 'SIGSTOP');
  await client.kv.put('paused', 'after');
  await cluster.kill(leader, 'SIGCONT');
  const { kvs } = await client.kv.get('paused', { member: leader });
  assert.equal(new TextDecoder().decode(kvs[0]?.value), 'after');
  assert.ok((kvs[0]?.modRevision ?? 0) > header.revision);
});
