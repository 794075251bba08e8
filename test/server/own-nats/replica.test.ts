/** A node's own NATS server has a user for replicas, and passes no request to them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect as connectNats } from 'nats';
import { connect } from '../../../client/index.js';
import { Program, quoratePath } from '../../support/programs.js';
import { OwnNodes, startAll } from './nodes.js';

test('a replica is listed, but no NATS user can read from it, and `app` cannot impersonate it', async (t) => {
  const nodes = new OwnNodes(t);
  const n1 = await nodes.add('n1');
  await startAll(n1);
  const { url, cluster_name, user, password, replica_password, inbox_prefix } = n1.access();
  const flags = [
    ...['--name', 'shop', '--data-dir', `${nodes.directory}/shop`, '--servers', url, '--cluster-name', cluster_name],
    ...['--nats-user', 'replica', '--inbox-prefix', inbox_prefix],
  ];
  const env = { QUORATE_NATS_PASSWORD: replica_password };
  const replica = new Program(quoratePath, ['replica', ...flags], { env });
  try {
    await replica.printed(/^ready: /, 'stdout');
    for (const login of [
      { user, password },
      { user: 'replica', password: replica_password },
    ]) {
      const access = { servers: url, clusterName: cluster_name, ...login, inboxPrefix: inbox_prefix };
      await using client = await connect({ ...access, replica: 'shop', timeoutMs: 60_000 });
      await assert.rejects(client.kv.get('a', { serializable: true }), { code: 'PermissionDenied' });
      await assert.rejects(client.kv.get('a'), { code: 'PermissionDenied' });
      await assert.rejects(client.watch('a').created, { code: 'PermissionDenied' });
    }
    const lister = await connectNats({ servers: url, user, pass: password, inboxPrefix: inbox_prefix });
    t.after(() => lister.close());
    const listed = await lister.request(`${cluster_name}.replicas`, '', { timeout: 60_000 });
    assert.equal(listed.json<{ name: string }>().name, 'shop');
  } finally {
    await replica.stop();
  }

  await assert.rejects(connectNats({ servers: url, user: 'replica', pass: password }), /Authorization/);
  const app = await connectNats({ servers: url, user, pass: password });
  t.after(() => app.close());
  const refusal = await new Promise((callback) => app.subscribe(`${cluster_name}.replica.>`, { callback }));
  assert.match(String(refusal), /Permissions Violation/);
});
