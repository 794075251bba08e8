/** A rolling upgrade of members that all have `--auth-token jwt`, which the released version ignores. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../process/support/ports.js';
import { isJwt } from '../../../common/auth/tokens.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { buildReleased, releasedIsMissing as skip } from '../../process/faults/released-build.js';
import { bytes, Caller, DENIED, enableAuth, INVALID } from './calls.js';

test('tokens hold at every member of either version, and end with auth disable', { skip }, async (t) => {
  const released = await buildReleased('9a41aaf1');
  const endpoints = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const flags = (name: string) => ({
    'listen-client-urls': `http://${endpoints[Number(name.slice(1)) - 1]}`,
    // Any file can be the secret.
    'auth-token': `jwt,sign-method=HS256,priv-key=${fileURLToPath(import.meta.url)},ttl=1h`,
    'bcrypt-cost': '4',
    'election-timeout': '3s',
  });
  const older = new Set(['n3']);
  const cluster = await withCluster({ flags, program: (name) => (older.has(name) ? released.program : undefined) }, t);
  const nobody = new Caller(endpoints[0] ?? '');
  const key = bytes('b/k');
  const everywhere = async (user: Caller, expected: string, method: string, body: object = { key }) => {
    for (const at of endpoints) assert.equal(await user.at(at).outcome(method, body), expected, `${method} at ${at}`);
  };
  const { servers, clusterName } = cluster;
  const root = await released.connect({ servers, clusterName, username: 'root', userPassword: 'root-secret' });
  cluster.beforeStop(() => root.close());
  await root.maintenance.moveLeader('n1');
  await enableAuth(nobody, { a: 'a/', b: 'b/' });
  const logins = [await nobody.logIn('b'), await nobody.at(endpoints[2] ?? '').logIn('b')];
  const { ID: lease } = await (await nobody.logIn('a')).call('LeaseGrant', { TTL: 600 });
  for (const user of logins) {
    await everywhere(user, DENIED, 'Put', { key, lease });
    await everywhere(user, '2 UNKNOWN: etcdserver: permission denied', 'Lock', { name: key, lease });
    for (const at of endpoints) assert.equal((await user.at(at).call('Range', { key })).count, '0');
  }

  // The released member takes in a state with notes.
  await cluster.kill('n3');
  rmSync(join(cluster.dataDirectory('n3'), 'store'), { recursive: true });
  await cluster.start('n3');
  await cluster.kill('n3');
  older.clear();
  await cluster.start('n3');
  let withJwt = nobody;
  while (!isJwt(withJwt.metadata['token'] ?? '')) withJwt = await nobody.logIn('b');
  for (const user of [...logins, withJwt]) await everywhere(user, 'ok', 'Put');

  await root.auth.disable();
  await everywhere(withJwt, 'ok', 'Put');
  await root.auth.enable();
  for (const user of [...logins, withJwt])
    for (const method of ['Put', 'Range']) await everywhere(user, INVALID, method);
  await everywhere(await nobody.logIn('b'), 'ok', 'Put');
  await root.kv.put('k', 'the released client has logged in again');
});
