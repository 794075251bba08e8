/** The cluster's users and roles follow the chart's values. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Accounts, applyAccounts } from '../../../cli/pod/users.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { installed } from './api-server.js';

test('users are made, kept, changed and deleted, and those made by hand stay', async (t) => {
  const { kubernetes } = installed();
  await kubernetes.users.update(() => ({ root: 'r' }));
  const cluster = await testCluster();
  t.after(() => cluster.close());
  const { auth } = await cluster.client({ username: 'root', userPassword: 'r' });
  const apply = (accounts: Accounts) => applyAccounts(auth, accounts, kubernetes);
  const logIn = async (username: string) =>
    (await cluster.client({ username, userPassword: (await kubernetes.users.read())[username] ?? '' })).kv;
  const first: Accounts = {
    roles: { shop: [{ prefix: '', access: 'readwrite' }], old: [] },
    users: { alice: { roles: ['shop', 'root'] }, bob: { roles: ['old'] } },
  };
  await apply(first);
  await (await logIn('alice')).put('anything', '');
  await assert.rejects((await logIn('bob')).put('anything', ''), /permission denied/);

  const { authRevision } = await auth.status();
  await apply(first);
  assert.equal((await auth.status()).authRevision, authRevision);

  await auth.userAdd('carol', 'c');
  await kubernetes.users.update(() => ({ alice: 'new' }));
  await apply({ roles: { shop: [{ prefix: '/shop/', access: 'write' }] }, users: { alice: { roles: ['shop'] } } });
  const alice = await logIn('alice');
  await alice.put('/shop/a', '');
  await assert.rejects(alice.put('anything', ''), /permission denied/);
  assert.deepEqual((await auth.userList()).users, ['alice', 'carol', 'root']);
  assert.deepEqual((await auth.roleList()).roles, ['root', 'shop']);
});
