/** An address that a client knows leads to another NATS system, with a cluster of the same name. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { connect } from 'nats';
import { relay } from '../../transport/nats/connection/support.js';
import { startNatsCluster, startNatsServer } from '../support/nats-server.js';
import { freePorts } from '../support/ports.js';
import { withCluster } from '../support/with-cluster.js';
import { outputOf, quorate } from '../../support/programs.js';
import { until } from '../../support/until.js';

const [own, other] = await Promise.all([startNatsServer(), startNatsServer()]);
const ours = await withCluster({ nodes: 1, servers: [own.url] });
await other.stop();
const client = await ours.connect({ servers: [own.url, other.url], timeoutMs: 60_000 });
await other.restart();
await withCluster({ nodes: 1, servers: [other.url] });
after(() => Promise.all([own.stop(), other.stop()]));

/** The code depends on whether the client has noticed the other cluster yet. */
const notSent = { code: /^(DeadlineExceeded|Unavailable|FailedPrecondition)$/ };

test('a client does not move there while its own cluster is down', async () => {
  await client.kv.put('key', 'ours');
  await ours.kill('n1');
  await assert.rejects(client.kv.get('key', { timeoutMs: 4_000 }), { code: 'Unavailable' });
  await ours.start('n1');
  assert.equal(await client.text.get('key'), 'ours');
});

test('a cluster at an announced address is not taken for a restored one, and gets no write', async (t) => {
  const routes = await freePorts(3);
  const inCluster = (index: number, more = '') =>
    `cluster { name: nats, listen: "127.0.0.1:${routes[index]}" ${more} }`;
  const stranger = await startNatsServer();
  const detour = await relay(t, stranger.url);
  const announced = `client_advertise: "${detour.address}"\n`;
  // Its greeting does not give it away.
  await stranger.restart({ config: announced + inCluster(0) });
  const given = await startNatsServer({ config: announced + inCluster(1) });
  // Only a server with a route announces addresses.
  const route = `, routes: ["nats://127.0.0.1:${routes[1]}"]`;
  const second = await startNatsServer({ config: announced + inCluster(2, route) });
  const plain = await connect({ servers: given.url, reconnect: false });
  await until('other servers are announced', () => plain.info?.connect_urls !== undefined);
  await plain.close();
  const real = await withCluster(
    { nodes: 1, servers: [given.url], flags: () => ({ 'ignore-announced-servers': 'true' }) },
    t,
  );
  const theirs = await withCluster(
    { nodes: 1, servers: [stranger.url], flags: { 'ignore-announced-servers': 'true' } },
    t,
  );
  t.after(() => Promise.all([stranger, given, second].map((server) => server.stop())));
  const tunnel = await relay(t, given.url);
  const user = await real.connect({ servers: tunnel.url, timeoutMs: 60_000 });
  await user.kv.put('key', 'ours');
  tunnel.isOpen = false;
  tunnel.drop();
  await until('a login takes the detour', () => detour.logins > 0);
  // A cluster at a given address would be followed after three seconds.
  await assert.rejects(user.kv.put('lost', '', { timeoutMs: 4_000 }), notSent);
  await assert.rejects(user.kv.put('lost', '', { timeoutMs: 500 }), notSent);
  tunnel.isOpen = true;
  assert.equal(await user.text.get('key'), 'ours');
  assert.equal((await (await theirs.connect()).kv.get('', { prefix: true })).count, 0);
});

test('a client that has moved to a nearer, announced server follows a restore there', async (t) => {
  const servers = await startNatsCluster(2);
  const [first = '', second = ''] = servers.urls;
  const old = await withCluster({ nodes: 1, servers: [second] }, t);
  const far = await relay(t, first, 75);
  const user = await old.connect({ servers: far.url, name: 'moving', timeoutMs: 60_000 });
  await until('the client has moved', async () => {
    await user.kv.put('key', 'old');
    return String(await servers.placesOf('moving')) === '1';
  });
  far.isOpen = false;
  const backup = join(old.directory, 'backup.db');
  await writeFile(backup, await (await old.connect()).maintenance.snapshot());
  await old.kill('n1');
  rmSync(old.dataDirectory('n1'), { recursive: true });
  const node = ['--name=n1', `--cluster-name=${old.clusterName}`, `--data-dir=${old.dataDirectory('n1')}`];
  await outputOf(quorate(['restore', backup, ...node]));
  await old.start('n1');
  t.after(() => servers.stop());
  await assert.rejects(user.kv.get('key'), /cluster ID mismatch/);
  assert.equal((await user.kv.get('key', { timeoutMs: 10_000 })).count, 1);
});
