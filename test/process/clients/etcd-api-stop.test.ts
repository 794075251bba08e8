/** A node that is told to stop answers the open calls of its etcd API first, even if it is the only node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { status } from '@grpc/grpc-js';
import { freePorts } from '../support/ports.js';
import { messageType } from '../../../transport/etcd-api/schema.js';
import { answerOf, framed, openSession } from '../../transport/etcd-api/raw-client.js';
import { withCluster } from '../support/with-cluster.js';
import { until } from '../../support/until.js';

const message = (type: string, fields: object): Buffer => framed(messageType(type).encode(fields).finish());

test('after SIGTERM an open put succeeds, and waiters leave their queue with an error', async (t) => {
  const [port = 0] = await freePorts(1);
  const cluster = await withCluster({ nodes: 1, flags: { 'listen-client-urls': `http://127.0.0.1:${port}` } }, t);
  const client = await cluster.connect({ timeoutMs: 30_000 });
  const queued = async (): Promise<number> => (await client.kv.get('held/', { prefix: true })).count;
  const session = await openSession(port);
  t.after(() => session.close());
  await client.kv.put('held/first', '');
  const put = session.open('/etcdserverpb.KV/Put');
  const answer = answerOf(put);
  const name = message('v3lockpb.LockRequest', { name: Buffer.from('held') });
  const waiters = ['/v3lockpb.Lock/Lock', '/v3electionpb.Election/Campaign'].map((path) => session.say(path, name));
  await until('three are queued', async () => (await queued()) >= 3);

  const killed = cluster.kill('n1', 'SIGTERM');
  await cluster.logged('n1', /stopping/);
  put.end(message('etcdserverpb.PutRequest', { key: Buffer.from('k') }));
  assert.equal((await answer).status, status.OK);
  for (const waiter of await Promise.all(waiters)) {
    assert.deepEqual([waiter.status, waiter.message], [status.UNAVAILABLE, 'etcdserver: server stopped']);
  }
  await killed;
  assert.equal((await cluster.ended('n1')).code, 0);
  await cluster.start('n1');
  assert.equal(await queued(), 1);
});
