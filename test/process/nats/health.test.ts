/** A member's etcd API and a replica's NATS clients have connections of their own, which can fail alone. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { after, test } from 'node:test';
import { doctorOf } from '../../cli/doctor/doctor.js';
import { ReplicaProcess } from '../edge/replica-process.js';
import { startNatsServer } from '../support/nats-server.js';
import { freePorts } from '../support/ports.js';
import { shortLivedFlags, withCluster } from '../support/with-cluster.js';
import { until } from '../../support/until.js';

const denying = (subject: string) => ({
  config: `authorization { users: [{ user: u, password: p, permissions: { subscribe: { deny: "${subject}" } } }] }`,
});
const server = await startNatsServer(denying('nothing'));
const [port, replicaPort, relayPort = 0] = await freePorts(3);
const url = `http://127.0.0.1:${port}`;
const servers = [`nats://u:p@127.0.0.1:${server.port}`];
const cluster = await withCluster({ nodes: 1, servers, steadyLeader: true, flags: { 'listen-client-urls': url } });
after(() => server.stop());

/** Resolves with the page once it has this status. */
async function page(path: string, status: number, at = url): Promise<string> {
  const { text } = await until(`${path} has status ${status}`, async () => {
    const response = await fetch(`${at}/${path}`);
    const text = await response.text();
    return response.status === status && { text };
  });
  return text;
}

test("health checks and doctor fail while the etcd API's connection is of no use", { timeout: 120_000 }, async () => {
  const doctor = doctorOf(cluster);
  await server.reload(denying('_quorate.test.door.>'));
  assert.match(await page('readyz', 503), /\[-\]nats_connected failed: no connection to NATS \(etcd API\)/);
  assert.match(await page('health', 503), /NATS NOT CONNECTED/);
  await page('livez', 200);
  await doctor.finds('etcd-api-disconnected', /The etcd API of n1 cannot use NATS.*does not allow this user/);

  await server.reload(denying('nothing'));
  await page('readyz', 200);
  await page('health', 200);
  await doctor.clears('etcd-api-disconnected');
});

test('a replica that follows the cluster is not healthy without the connection for its clients', async (t) => {
  let connections_left = 1;
  const relay = createServer((near) => {
    if (connections_left === 0) return void near.destroy();
    connections_left--;
    const far = connect(server.port, '127.0.0.1');
    near.pipe(far).pipe(near);
    for (const socket of [near, far]) socket.on('error', () => undefined);
  });
  await once(relay.listen(relayPort, '127.0.0.1'), 'listening');
  t.after(() => relay.close());
  const flags = ['--name=edge', '--cluster-name=test', `--servers=nats://u:p@127.0.0.1:${relayPort}`];
  const at = `http://127.0.0.1:${replicaPort}`;
  const replica = new ReplicaProcess(at, cluster.dataDirectory('edge'), flags, shortLivedFlags);
  t.after(() => replica.kill());
  await replica.start();
  await replica.until('it names NATS', async () => (await page('health', 503, at)).includes('NATS NOT CONNECTED'));
  connections_left = Infinity;
  await page('health', 200, at);
});
