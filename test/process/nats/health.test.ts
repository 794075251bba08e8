/** A member's etcd API has a NATS connection of its own, which can fail while the others work. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { pause } from '../../../server/process/clock.js';
import { doctorOf } from '../../cli/doctor/doctor.js';
import { startNatsServer } from '../support/nats-server.js';
import { freePorts } from '../support/ports.js';
import { withCluster } from '../support/with-cluster.js';

const denying = (subject: string) => ({
  config: `authorization { users: [{ user: u, password: p, permissions: { subscribe: { deny: "${subject}" } } }] }`,
});
const server = await startNatsServer(denying('nothing'));
const [port] = await freePorts(1);
const url = `http://127.0.0.1:${port}`;
const servers = [`nats://u:p@127.0.0.1:${server.port}`];
const cluster = await withCluster({ nodes: 1, servers, steadyLeader: true, flags: { 'listen-client-urls': url } });
after(() => server.stop());

/** Resolves with the page once it has this status. */
async function page(path: string, status: number): Promise<string> {
  for (;;) {
    const response = await fetch(`${url}/${path}`);
    const text = await response.text();
    if (response.status === status) return text;
    await pause(50);
  }
}

test('the health checks and doctor fail while it is of no use, and recover', { timeout: 120_000 }, async () => {
  const doctor = doctorOf(cluster);
  await server.reload(denying('_quorate.test.door.>'));
  assert.match(await page('readyz', 503), /\[-\]nats_connected failed: no connection to NATS \(etcd API\)/);
  assert.match(await page('health', 503), /NATS NOT CONNECTED/);
  await page('livez', 200);
  await doctor.finds('etcd-api-disconnected', /the etcd API of n1 cannot use NATS.*does not allow this user/);

  await server.reload(denying('nothing'));
  await page('readyz', 200);
  await page('health', 200);
  await doctor.clears('etcd-api-disconnected');
});
