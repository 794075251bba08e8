/** What rests on a member's notes: the end of tokens at `auth disable`, and whose lease is whose. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { userBy } from '../../common/api/principal.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { AuthNotesTable } from '../../store/tables/auth-notes.js';
import { testCluster } from '../../test-kit/testing/index.js';
import { Driver, put } from '../store/kv-steps.js';
import { memoryStore } from '../support/memory-store.js';
import { enableAuth, OWNER, STRANGER } from './accounts.js';

test("notes outlast a restart, and a lease's note ends with it", async () => {
  const store = await memoryStore();
  const { revision } = enableAuth(store.auth);
  await new Driver(store).run(
    { operation: { type: 'lease.grant', id: 1n, ttl_ms: 9 }, principal: OWNER },
    { operation: { type: 'lease.grant', id: 2n, ttl_ms: 9 }, principal: OWNER },
    { operation: { type: 'auth.disable' }, principal: userBy('certificate', 'root') },
    { type: 'lease.revoke', id: 2n, expired: true },
    { type: 'auth.disable' },
  );
  await store.close();
  await store.open('store/0');
  const { notes } = store.auth;
  assert.deepEqual(notes.disabled, { index: 3, revision: revision + 1 });
  assert.deepEqual([notes.grantorOf(1n), notes.grantorOf(2n)], ['owner', undefined]);
  await store.close();
});

test('a lease can be handed on, but another team cannot give it its first key', async (t) => {
  const cluster = await testCluster({ seed: 1 });
  t.after(() => cluster.close());
  const logIn = (name: string) => cluster.client({ name, username: name, userPassword: 'p' });
  const root = await logIn('root');
  for (const role of ['a', 'b']) {
    await root.auth.roleAdd(role);
    await root.auth.roleGrantPermission(role, role, 'readwrite', { prefix: true });
  }
  for (const [name, role] of Object.entries({ root: 'root', anna: 'a', arne: 'a', bert: 'b' })) {
    await root.auth.userAdd(name, 'p');
    await root.auth.userGrantRole(name, role);
  }
  await root.auth.enable();
  const [anna, arne, bert] = await Promise.all([logIn('anna'), logIn('arne'), logIn('bert')]);
  const leaseOf = async (user: typeof root) => ({ lease: (await user.lease.grant(600_000)).id });
  const annas = await leaseOf(anna);
  cluster.kill('leader');
  await assert.rejects(bert.kv.put('b', '', annas), /permission denied/);
  await arne.kv.put('a', '', annas);
  await anna.kv.delete('a');
  await assert.rejects(bert.kv.put('b', '', annas), /permission denied/);
  await root.kv.put('b', '', annas);
  await bert.kv.put('b', '', await leaseOf(root));
});

test('[safety] a flush takes the notes of its own entry and the earlier ones, and no later ones', async () => {
  const engine = await new MemoryEngineFactory().open('store/0');
  const table = new AuthNotesTable();
  const viewOf = (notes: AuthNotesTable) => [notes.disabled, notes.grantorOf(1n), notes.grantorOf(-1n), notes.bytes];
  const changes = [
    () => table.setGrantor(1n, 'zoë'),
    () => table.setDisabled({ index: 2, revision: 5 }),
    () => undefined,
    () => table.setGrantor(-1n, 'ann'),
    () => table.setGrantor(1n, undefined),
    () => table.setDisabled({ index: 6, revision: 9 }),
  ];
  const views = changes.map((change, at) => {
    change();
    table.commit(at + 1);
    return viewOf(table);
  });
  for (const index of [1, 2, 3, 5, 6]) {
    await engine.write(table.flush(index).writes, true);
    const loaded = new AuthNotesTable();
    await loaded.load(engine);
    assert.deepEqual(viewOf(loaded), views[index - 1], `index ${index}`);
  }
  assert.deepEqual(table.flush(6).writes, []);
});

test("a lease's note names who made it, by a grant or by a put, whoever changes it later", async () => {
  const store = await memoryStore();
  enableAuth(store.auth);
  await new Driver(store).run(
    { operation: put('a', '', { lease: 1n, ttl_ms: 9 }), principal: OWNER },
    { operation: { type: 'lease.grant', id: 1n, ttl_ms: 9 }, principal: STRANGER },
    { operation: { type: 'lease.checkpoint', leases: [{ id: 1n, remaining_ms: 5 }] }, principal: { type: 'member' } },
    { operation: { type: 'auth.disable' }, principal: OWNER },
  );
  const { notes } = store.auth;
  assert.deepEqual([notes.grantorOf(1n), notes.disabled.index], ['owner', 0]);
  await store.close();
});
