/** `connect` with each kind of argument, its errors, and a cluster name that is wrong. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createConnection } from 'node:net';
import { pipeline } from 'node:stream';
import { test } from 'node:test';
import { connect as connectNats } from 'nats';
import { type Client, connect, ConnectError } from '../../../client/index.js';
import { blockThread } from '../../../server/system/clock.js';
import { withListener } from '../../support/listener.js';
import { leaderOf } from '../support/cluster.js';
import { withNatsServer } from '../support/nats-server.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ nodes: 2, clusterName: 'quorate' });
const [url = ''] = cluster.servers;

async function use(connecting: Promise<Client>): Promise<void> {
  const client = await connecting;
  await client.kv.put('k', 'v').finally(() => client.close());
}

test('an address, a URL, a list of them and a NATS connection all lead to the cluster', async (t) => {
  const nats = await connectNats({ servers: url });
  t.after(() => nats.close());
  for (const target of [url, new URL(url), [new URL(url), url], nats]) await use(connect(target));
  await use(connect({ servers: new URL(url) as never }));
});

test('errors of connect have a class and a code, and keep their name and reason', async (t) => {
  const server = await withNatsServer(t, { config: 'authorization { token: right }' });
  const refused = { constructor: ConnectError, name: 'LinkError', code: 'Unauthenticated', reason: 'refused' };
  await assert.rejects(connect(server.url, { token: 'wrong' }), refused);
  await server.stop();
  await assert.rejects(connect(server.url), { ...refused, code: 'Unavailable', reason: 'disconnected' });
});

test('with waitForNatsMs, connect waits for a NATS server that starts later', async (t) => {
  const { server, address } = await withListener(t);
  const { hostname, port } = new URL(url);
  let dials = 0;
  server.on('connection', (socket) => {
    dials += 1;
    if (dials < 3) socket.destroy();
    else pipeline(socket, createConnection(Number(port), hostname), socket, () => undefined);
  });
  await use(connect(address, { waitForNatsMs: Infinity, ignoreAnnouncedServers: true }));
});

test('a dial that times out while the program blocks its event loop says so', async (t) => {
  const { server, address } = await withListener(t);
  server.once('connection', () => blockThread(6_000));
  await assert.rejects(connect(address), { code: 'Unavailable', message: /no answer in time; .*loop was blocked/ });
});

test('a wrong cluster name is named, with the clusters that are there', async () => {
  const client = await connect(url, { clusterName: 'qourate', timeoutMs: 1_500 });
  cluster.beforeStop(() => client.close());
  // A watcher waits for ever, so it gets a warning.
  const warning = once(process, 'warning');
  client.watch('k');
  const detail = 'no member of a cluster named "qourate" has answered, but NATS has "quorate"';
  assert.match(String(await warning), new RegExp(detail));
  const expected = { code: 'Unavailable', message: new RegExp(`^etcdserver: no leader; ${detail}`) };
  for (const call of [client.kv.get('k'), client.kv.put('k', 'v')].map((each) => assert.rejects(each, expected)))
    await call;
});

test('a cluster without a leader keeps the plain text; one that is down, its start', async () => {
  const known = await cluster.connect();
  await known.kv.get('k');
  const plain = { code: 'Unavailable', message: 'etcdserver: no leader' };
  const leader = await leaderOf(known, cluster.names);
  const [last = ''] = cluster.names.filter((name) => name !== leader);
  await cluster.kill(leader);
  await assert.rejects((await cluster.connect()).kv.get('k', { timeoutMs: 1_000 }), plain);
  await cluster.kill(last);
  await assert.rejects((await cluster.connect()).kv.get('k', { timeoutMs: 1_000 }), {
    ...plain,
    message: /^etcdserver: no leader; no member of a cluster named "quorate" has answered: start its nodes/,
  });
  await assert.rejects(known.kv.get('k', { timeoutMs: 1_000 }), plain);
});
