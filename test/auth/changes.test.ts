/** Changes of users and roles in the store, against the simulations' model, and what the archive keeps of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AuthBacklog } from '../../actors/backup-schedule/archive/auth-backlog.js';
import { FIRST_STEP, PERMISSION_TYPES, stepOf } from '../../common/auth/accounts.js';
import * as change from '../../common/auth/changes.js';
import type { CommandBody } from '../../common/operations/commands.js';
import { digestOf } from '../../store/apply/request-digest.js';
import type { KvStore } from '../../store/ports.js';
import { AuthTable } from '../../store/tables/auth-table.js';
import { manualClock } from '../client/manual-clock.js';
import { AuthModel } from '../simulation/checks/auth-model.js';
import { bytesOf, Driver, plain, put } from '../store/kv-steps.js';
import { makeRandom, oneOf, type Random } from '../store/random-operations.js';
import { memoryStore } from '../support/memory-store.js';
import { enableAuth, OWNER, STRANGER } from './accounts.js';

const span = (key: string, end: string) => ({ key: bytesOf(key), range_end: bytesOf(end) });

function anyChange(random: Random): CommandBody {
  const [name, role] = [oneOf(random, ['root', 'ann']), oneOf(random, ['root', 'a', 'z'])];
  const range = oneOf(random, [span('a', ''), span('a', 'c'), span('b', 'c'), span('c', '\0')]);
  const hash = `hash ${random(1_000)}`;
  const additions: CommandBody[] = [
    { type: 'auth.enable' },
    { type: 'auth.useradd', name, hash, no_password: false },
    { type: 'auth.usergrantrole', name, role },
    { type: 'auth.roleadd', name: role },
    { type: 'auth.rolegrantpermission', role, access: oneOf(random, PERMISSION_TYPES), ...range },
  ];
  return oneOf<CommandBody>(random, [
    ...additions,
    ...additions,
    { type: 'auth.disable' },
    { type: 'auth.userdelete', name },
    { type: 'auth.userchangepassword', name, hash },
    { type: 'auth.userrevokerole', name, role },
    { type: 'auth.roledelete', role },
    { type: 'auth.rolerevokepermission', role, ...range },
  ]);
}

const mapValues = <From, To>(map: ReadonlyMap<string, From>, convert: (value: From) => To) =>
  Object.fromEntries(Array.from(map, ([name, value]) => [name, convert(value)]));
const textsOf = (list: readonly unknown[][]): string[] => list.map((each) => JSON.stringify(plain(each))).sort();

test('[safety] each change has the outcome and the effect that the model says, also for root', async () => {
  const random = makeRandom(1);
  const store = await memoryStore();
  const driver = new Driver(store);
  const model = new AuthModel();
  const outcomes = new Set<string | null>();
  for (let round = 0; round < 800; round++) {
    const operation = anyChange(random);
    const [result] = await driver.apply({ operation, principal: { type: 'member' } });
    const expected = model.apply(operation, driver.index, 0);
    outcomes.add(expected);
    assert.equal(result?.type === 'error' ? result.error : null, expected, `round ${round}`);
    const [real, { enabled, revision, users, roles }] = [store.auth, model.now];
    assert.deepEqual([real.enabled, real.revision], [enabled, revision], `round ${round}`);
    assert.deepEqual(
      mapValues(real.users, (user) => [user.hash, user.password_revision, user.roles]),
      mapValues(users, (user) => [user.hash, user.password_revision, [...user.roles].sort()]),
    );
    assert.deepEqual(
      mapValues(real.roles, ({ permissions }) => textsOf(permissions.map((p) => [p.key, p.range_end, p.type]))),
      mapValues(roles, (grants) => textsOf(grants.map((p) => [p.key, p.range_end, p.access]))),
    );
    for (const { permissions } of real.roles.values()) {
      const keys = permissions.map(({ key }) => plain(key));
      assert.deepEqual(keys, keys.toSorted());
    }
  }
  assert.equal(outcomes.size, 10);
  await store.close();
});

test('a permission needs a range with keys, and a user without a password gets none', () => {
  const auth = enableAuth(new AuthTable());
  for (const range of [span('', 'b'), span('b', 'b'), span('b', 'a')])
    assert.equal(change.grantPermission(auth, { role: 'a', access: 'read', ...range }), 'InvalidAuthMgmt');
  change.changePassword(auth, { name: 'owner', hash: 'hash' });
  assert.equal(auth.users.get('owner')?.hash, '');
});

test('a retry with another salt is the same request, and a change of any other field or of the user is not', () => {
  const random = makeRandom(2);
  const byDigest = new Map<number, string>();
  for (let round = 0; round < 1_000; round++) {
    const [operation, user] = [anyChange(random), oneOf(random, [OWNER, STRANGER])];
    const text = JSON.stringify(plain([{ ...operation, hash: '' }, user]));
    assert.equal(byDigest.getOrInsert(digestOf(operation, user), text), text);
  }
  assert.equal(new Set(byDigest.values()).size, byDigest.size);
});

test('a write that lacked a valid login is tried again under its id, and one that was denied is not', async () => {
  const store = await memoryStore();
  enableAuth(store.auth);
  const write = (key: string, number: number) => ({
    operation: put(key),
    request: { client: new Uint8Array(16), number, since: 0 },
  });
  const outdated = { ...OWNER, proof: 'password' } as const;
  const driver = new Driver(store);
  const results = await driver.apply(
    write('a', 1),
    { ...write('a', 1), principal: outdated },
    { ...write('a', 1), principal: OWNER },
    { ...write('a', 2), principal: STRANGER, refused: 'NoSpace' },
  );
  change.grantRole(store.auth as AuthTable, { name: 'stranger', role: 'a' });
  results.push(...(await driver.apply({ ...write('a', 2), principal: STRANGER })));
  assert.deepEqual(
    results.map((result) => (result.type === 'error' ? result.error : result.type)),
    ['UserEmpty', 'InvalidAuthToken', 'put', 'PermissionDenied', 'PermissionDenied'],
  );
  await store.close();
});

test('the archive gets each change as its rows, and a copy of all rows after changes that were missed', () => {
  const kv = { auth: new AuthTable() };
  const backlog = new AuthBacklog({ kv: kv as Partial<KvStore> as KvStore, clock: manualClock() });
  const addRole = (name: string, revision: number): void => {
    change.addRole(kv.auth, { name });
    backlog.add({ revision, time_ms: 0, late: false }, 9, { type: 'auth.roleadd', name });
  };
  const waiting = (upTo: number) =>
    backlog.upTo(upTo).map(({ accounts }) => {
      const rows = accounts?.rows.map(([name]) => name).join(' ');
      return [accounts?.from, accounts?.to, accounts?.since, rows];
    });
  backlog.observe(1);
  addRole('a', 2);
  addRole('b', 3);
  backlog.observe(4);
  const [first, second] = [FIRST_STEP + 2, FIRST_STEP + 4];
  assert.deepEqual(waiting(2), [[FIRST_STEP, first, undefined, 'm ra']]);
  backlog.release(1);
  assert.deepEqual(waiting(9), [[first, second, undefined, 'm rb']]);
  backlog.release(1);

  // A snapshot replaces the table.
  kv.auth = new AuthTable();
  const step = stepOf(enableAuth(kv.auth));
  backlog.observe(7);
  addRole('c', 8);
  const copy = (since: number) => [0, step, since, 'm uroot uowner ustranger ra'];
  assert.deepEqual(waiting(9), [copy(4), [step, step + 2, undefined, 'm rc']]);
  for (const revision of [5, 3]) backlog.beginAfter(revision);
  assert.deepEqual([waiting(6), waiting(7)], [[], [copy(3)]]);
});
