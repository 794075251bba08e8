/** Users, roles and passwords move from the etcd release on PATH to Quorate, and back. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { call } from './json-api.js';
import { newPath, saveWithEtcdctl, withEtcd, withRestoredQuorate } from './servers.js';
import { etcdctl, etcdMinor, missingTools } from './tools.js';

const ROOT = '--user=root:top secret';
const ROLE_COMMANDS = ['', ' read shared', ' write a c', ' readwrite app/ --prefix', ' read z --from-key'];

async function describeUsers(url: string): Promise<string[]> {
  const commands = ['user list', 'role list', 'user get app', 'user get tls', 'role get app', 'role get empty'];
  const outputs = [];
  for (const command of commands) outputs.push(await etcdctl(url, ROOT, ...command.split(' ')));
  return outputs;
}

async function assertGuarded(url: string, app: string): Promise<void> {
  await etcdctl(url, app, 'put', 'app/key', 'value');
  await etcdctl(url, app, 'get', 'shared');
  await assert.rejects(etcdctl(url, app, 'put', 'shared', 'value'), { stderr: /permission denied/ });
  await assert.rejects(etcdctl(url, '--user=app:wrong', 'get', 'shared'), { stderr: /authentication failed/ });
  await assert.rejects(etcdctl(url, 'get', 'shared'), { stderr: /user name is empty/ });
}

test(`logins move from etcd 3.${etcdMinor} and back`, { skip: missingTools(), timeout: 300_000 }, async (t) => {
  const etcd = await withEtcd(t);
  await etcd.stop();
  await etcd.start('--bcrypt-cost=4');
  const first = etcd.url;
  await etcdctl(first, 'user', 'add', 'root:top secret');
  const roles = ROLE_COMMANDS.map((rest) => (rest === '' ? 'role add app' : `role grant-permission app${rest}`));
  const users = ['user add app:first', 'user add tls --no-password', 'user grant-role app app'];
  for (const command of [...roles, 'role add empty', ...users, 'user grant-role app empty', 'auth enable']) {
    await etcdctl(first, ...command.split(' '));
  }
  const key = newPath('peer.key');
  writeFileSync(key, 'a key that only this test cluster has');
  const restore = [await saveWithEtcdctl(first, ROOT), `--peer-key-file=${key}`];
  const { url } = await withRestoredQuorate(t, restore);
  assert.deepEqual(await describeUsers(url), await describeUsers(first));
  await assertGuarded(url, '--user=app:first');

  await etcdctl(url, ROOT, 'user', 'add', 'new:made here');
  await etcdctl(url, ROOT, 'user', 'grant-role', 'new', 'app');
  const saved = await saveWithEtcdctl(url, ROOT);
  const back = await withEtcd(t, { restore: [saved] });
  assert.deepEqual(await describeUsers(back.url), await describeUsers(url));
  for (const user of ['--user=app:first', '--user=new:made here']) await assertGuarded(back.url, user);
  await etcdctl(back.url, ROOT, 'user', 'revoke-role', 'app', 'empty');

  // The same peer key, user and password: only the cluster is another.
  const { token } = await call<{ token: string }>(url, 'auth/authenticate', { name: 'app', password: 'first' });
  const again = await withRestoredQuorate(t, restore);
  const read = { method: 'POST', headers: { authorization: token }, body: JSON.stringify({ key: btoa('shared') }) };
  assert.equal((await fetch(`${url}/v3/kv/range`, read)).status, 200);
  assert.match(await (await fetch(`${again.url}/v3/kv/range`, read)).text(), /invalid auth token/);
});
