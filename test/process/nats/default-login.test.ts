/** A node without credentials, to which NATS's `no_auth_user` gives only the permissions that a node needs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from 'nats';
import { startNatsServer } from '../support/nats-server.js';
import { withCluster } from '../support/with-cluster.js';

const CONFIG = `
  no_auth_user: node
  authorization {
    users: [
      { user: node, password: p, permissions: { publish: ["_quorate.test.>", "$SRV.INFO.quorate", "_INBOX.>"] } }
      { user: tap, password: p }
    ]
  }`;

test('its search for foreign subscribers needs no further permission', async (t) => {
  const server = await startNatsServer({ config: CONFIG });
  const tap = await connect({ servers: server.url, user: 'tap', pass: 'p' });
  tap.subscribe('>', { callback: () => undefined });
  await tap.flush();
  const cluster = await withCluster({ nodes: 1, servers: [server.url] }, t);
  cluster.beforeStop(() => tap.close());
  t.after(() => server.stop());
  await cluster.untilOutput(() => cluster.output('n1').includes('nats-foreign-subscriber'));
  assert.doesNotMatch(cluster.output('n1'), /nats-refused/);
});
