/** What a member decides about a caller before the log does: at a new leader, for leases, passwords and logins. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createParts } from '../../actors/requests/parts.js';
import type { Secrets } from '../../actors/shared/ports.js';
import { statusViewOf } from '../../actors/requests/view.js';
import { errors } from '../../common/api/errors.js';
import { ANONYMOUS, MEMBER, type Principal, principalOf, userBy } from '../../common/api/principal.js';
import { NATS_ROLE } from '../../common/auth/accounts.js';
import * as change from '../../common/auth/changes.js';
import { decodeCommand } from '../../common/formats/codec.js';
import type { Command } from '../../common/operations/commands.js';
import type { Operation } from '../../common/operations/registry.js';
import { type Epoch, index, memberId, term } from '../../common/raft-types.js';
import { denial } from '../../machines/permission-checks.js';
import { instantSecrets } from '../../test-kit/testing/simulated/instant-secrets.js';
import type { Answer, PendingRequest } from '../../transport/ports/client-api.js';
import { readRequest } from '../../transport/wire/requests.js';
import { statusReport, testInput, testPorts } from '../actors/test-ports.js';
import { manualClock, turn } from '../client/manual-clock.js';
import { Driver, memberOf, put } from '../store/kv-steps.js';
import { ROOT_USER } from '../store/random-operations.js';
import { enableAuth, OWNER, STRANGER } from './accounts.js';

const [DENIED, INVALID] = [errors.PermissionDenied.message, errors.InvalidAuthToken.message];
const ID = { client: new Uint8Array(16), number: 1, since: 0 };
const LAST_INDEX = 7;
const LARGE = 'v'.repeat(2_000);

/** The leader n1 of two. It has applied two entries, by which lease 1 has the key `a`, and its log is longer. */
async function startLeader({ secrets = {} as Partial<Secrets>, committed = 0, hasAuth = true } = {}) {
  const lines: object[] = [];
  const write = (_: string, fields = {}): void => void lines.push(fields);
  const clock = manualClock();
  const changes = { log: { last: index(LAST_INDEX) }, peers: { epochOf: () => 1 as Epoch } };
  const real = testPorts({ ...changes, clock, logger: { info: write, warn: write } });
  const ports = { ...real, secrets: { ...instantSecrets, ...secrets } };
  await ports.kv.open('store/0');
  await new Driver(ports.kv).apply({ type: 'lease.grant', id: 1n, ttl_ms: 9 }, put('a', '', { lease: 1n }));
  if (hasAuth) enableAuth(ports.kv.auth);

  /** The commands that were proposed, and the messages to the actors that act on a request. */
  const logged: Command[] = [];
  const told: string[] = [];
  const receive = (actor: string, message: { type: string; requests?: PendingRequest[] }): void => {
    if (message.type === 'arrivedUnmetered') parts.admission.admit(message.requests ?? []);
    else if (actor === 'leaseTicker' || actor === 'coordination') told.push(message.type);
  };
  const system = { get: (actor: string) => ({ send: (message: never) => receive(actor, message) }) };
  const parts = createParts({ ...testInput(ports), applied: index(2), committed: index(committed) }, system as never);
  const gather = (_writer: unknown, _term: unknown, data: Uint8Array): null => {
    logged.push(decodeCommand(data));
    return null;
  };
  Object.assign(parts.writes, { gather, gatherOnce: gather });
  const voters = [memberOf(1n, 'n1'), memberOf(2n, 'n2')];
  const report = (...jwts: boolean[]): void =>
    parts.status.membersReported(
      jwts.map((jwt, at) => ({
        member: memberId(BigInt(at + 1)),
        epoch: 1 as Epoch,
        urls: [],
        format: 4,
        ...(jwt && { jwt }),
      })),
    );
  parts.status.update(statusReport({ role: 'leader', leader: memberId(1n), configuration: { voters, learners: [] } }));
  parts.status.startServing(term(1), index(2));
  report(false, false);

  const pendingOf = (principal: Principal, op: Operation, body: object, answer: (given: Answer) => void) => {
    const request = readRequest(op, body as never);
    return { request, principal, id: null, timeout_ms: 1_000, term: null, answer };
  };
  /** Returns a function that gives what has come of the request since its last call. */
  const send = (principal: Principal, op: Operation, body: object, id: typeof ID | null = null) => {
    const answer = (given: Answer): void => void told.push(given.ok ? 'ok' : given.error.message);
    parts.admission.admit([{ ...pendingOf(principal, op, body, answer), id }]);
    return async (): Promise<string[]> => {
      await turn();
      return [...told.splice(0), ...logged.splice(0).map(({ operation, refused }) => `${operation.type} ${refused}`)];
    };
  };
  /** Serves a read without its wait. */
  const read = <Body>(principal: Principal, op: Operation, body: object = {}) =>
    new Promise<Body>((resolve, reject) => {
      const answer = (given: Answer): void =>
        given.ok ? resolve(('result' in given && given.result.body) as Body) : reject(given.error);
      parts.reader.tryToServe(pendingOf(principal, op, body, answer), null);
    });
  const logIn = (name: string, password: string) =>
    read<{ token: string; jwt: string }>(ANONYMOUS, 'auth.authenticate', { name, password });
  const identify = ({ token }: { token: string }) => parts.context.services.tokens.identify(principalOf(token));
  const auth = ports.kv.auth as ReturnType<typeof enableAuth> & { notes: { setDisabled(at: object): void } };
  const addUser = async (name: string, password: string): Promise<void> =>
    void change.addUser(auth, { name, hash: await instantSecrets.hash(password), no_password: false });
  return { parts, kv: ports.kv, auth, clock, lines, logged, send, read, logIn, identify, addUser, report };
}

test("[safety] a new leader judges by its predecessor's last changes of permissions, once it has them", async () => {
  const cases: [Operation, object, allowed: string[], denied: string[]][] = [
    ['election.leader', { name: 'a' }, ['coordinate'], [DENIED]],
    ['kv.register', { key: 'a', ttl: 5, renew: true }, ['coordinate'], [DENIED]],
    ['kv.put', { key: 'a', value: LARGE }, ['put null'], ['txn PermissionDenied']],
  ];
  for (const [op, body, allowed, denied] of cases) {
    for (const principal of [OWNER, STRANGER]) {
      const { parts, auth, send } = await startLeader();
      parts.status.startServing(term(2), index(5));
      const outcome = send(principal, op, body);
      parts.reads.advanceTo(index(4));
      assert.deepEqual(await outcome(), [], op);
      change.revokeRole(auth, { name: 'owner', role: 'a' });
      change.grantRole(auth, { name: 'stranger', role: 'a' });
      parts.reads.advanceTo(index(5));
      assert.deepEqual(await outcome(), principal === OWNER ? denied : allowed, op);
    }
  }
});

test("[safety] before it serves, a leader waits for its whole log, and for a token's index beyond that", async () => {
  for (const [since, needed] of [
    [0, LAST_INDEX],
    [9, 9],
  ] as const) {
    const { parts, send } = await startLeader();
    parts.status.stopServing();
    const outcome = send({ ...STRANGER, index: since }, 'maintenance.moveleader', { target: 2 });
    parts.reads.advanceTo(index(needed - 1));
    assert.deepEqual(await outcome(), []);
    parts.reads.advanceTo(index(needed));
    assert.deepEqual(await outcome(), [DENIED]);
  }
});

test('an anonymous write does not wait at a new leader, and is not judged by its old state', async () => {
  const { parts, send } = await startLeader();
  const outcome = () => send(ANONYMOUS, 'kv.put', { key: 'a', value: LARGE })();
  assert.deepEqual(await outcome(), ['txn UserEmpty']);
  parts.status.startServing(term(2), index(5));
  assert.deepEqual(await outcome(), ['put null']);
});

test('[safety] a restarted member knows the permissions once it has applied what it knew to be committed', async () => {
  const { parts } = await startLeader({ committed: 4 });
  const known = [3, 4].map((applied) => {
    parts.reads.advanceTo(index(applied));
    return statusViewOf(parts).knowsPermissions();
  });
  assert.deepEqual(known, [false, true]);
});

test('[safety] `auth disable` ends the tokens of earlier logins on every route, and no certificate', async () => {
  const { auth, send, read, logIn, identify, addUser } = await startLeader();
  await addUser('ann', 'secret');
  change.grantRole(auth, { name: 'ann', role: 'a' });
  const ann = identify(await logIn('ann', 'secret'));
  const renewed = identify(await read(ann, 'auth.renew'));
  auth.notes.setDisabled({ index: 2, revision: auth.revision });
  assert.deepEqual(await send(ann, 'kv.put', { key: 'a' })(), ['put null']);
  auth.notes.setDisabled({ index: 3, revision: auth.revision });
  for (const ended of [ann, renewed]) {
    assert.deepEqual(await send(ended, 'kv.put', { key: 'a' }, ID)(), [INVALID]);
    assert.deepEqual(await send(ended, 'election.leader', { name: 'a' })(), [INVALID]);
    assert.deepEqual(await send(ended, 'lease.revoke', { id: 1 })(), ['denied', INVALID]);
    await assert.rejects(read(ended, 'auth.renew'), { message: INVALID });
    await read(ended, 'auth.status');
  }
  assert.deepEqual(await send(OWNER, 'kv.put', { key: 'a' })(), ['put null']);
  change.disable(auth);
  assert.deepEqual(await send(ann, 'lease.revoke', { id: 1 })(), ['awaited', 'lease.revoke null']);
  assert.deepEqual(await send(principalOf('expired'), 'kv.put', { key: 'a' })(), ['put null']);
});

test('[safety] only a caller who may write its keys keeps a lease from expiring', async () => {
  const { send } = await startLeader();
  assert.deepEqual(await send(OWNER, 'lease.keepalive', { id: 1 })(), ['awaited']);
  assert.deepEqual(await send(STRANGER, 'lease.keepalive', { id: 1 })(), ['denied']);
  assert.deepEqual(await send(STRANGER, 'lease.revoke', { id: 1 })(), ['denied', DENIED]);
  assert.deepEqual(await send(STRANGER, 'lease.revoke', { id: 1 }, ID)(), ['denied', 'lease.revoke PermissionDenied']);
  assert.deepEqual(await send(STRANGER, 'lease.grant', { id: 1, ttl: 5 })(), ['lease.grant null']);
});

test('[safety] a write names its user from the first auth command on, before that is applied', async () => {
  const { send, logged } = await startLeader({ hasAuth: false });
  send(OWNER, 'kv.put', { key: 'a' });
  send(ANONYMOUS, 'auth.enable', {});
  for (const principal of [OWNER, MEMBER, principalOf('expired')]) send(principal, 'kv.put', { key: 'a' });
  assert.deepEqual(
    logged.map(({ principal }) => principal?.type),
    [undefined, undefined, 'user', 'member', undefined],
  );
});

test('auth cannot be enabled at a member without a peer key', async () => {
  const { send } = await startLeader({ hasAuth: false, secrets: { signerFor: () => null } });
  assert.match((await send(ANONYMOUS, 'auth.enable', {})()).join(), /--peer-key-file$/);
});

test("[safety] only root's new passwords are hashed, and the log gets a usable hash or none", async () => {
  const hashOf = (letter: string, cost = '04'): string => `$2b$${cost}$${letter.repeat(53)}`;
  const hashed: string[] = [];
  const hash = (password: string): Promise<string> => {
    hashed.push(password);
    return Promise.resolve(hashOf(password.charAt(0)));
  };
  const { send, logged } = await startLeader({ secrets: { hash } });
  const given = (cost: string) => ({ hashed_password: btoa(hashOf('g', cost)) });
  const cases: [Operation, object, string | RegExp][] = [
    ['auth.useradd', { password: 'p'.repeat(72) }, hashOf('p')],
    ['auth.useradd', { password: 'é'.repeat(37) }, /too long/],
    ['auth.useradd', {}, ''],
    ['auth.useradd', { password: 'p', ...given('04'), options: { no_password: true } }, ''],
    ['auth.useradd', given('14'), hashOf('g', '14')],
    ['auth.useradd', given('15'), /hashed_password is invalid/],
    ['auth.useradd', given('03'), /hashed_password is invalid/],
    ['auth.userchangepassword', { password: 'q', ...given('04') }, hashOf('q')],
    ['auth.userchangepassword', given('04'), hashOf('g')],
    ['auth.userchangepassword', {}, /password is empty/],
  ];
  for (const [op, body, expected] of cases) {
    const outcome = send(ROOT_USER, op, { name: 'ann', ...body });
    await turn();
    if (expected instanceof RegExp) assert.match((await outcome()).join(), expected);
    else assert.partialDeepStrictEqual(logged.splice(0), [{ operation: { hash: expected } }]);
  }
  const own = { name: 'owner', password: 'o' };
  assert.deepEqual(await send(OWNER, 'auth.userchangepassword', own)(), [DENIED]);
  assert.deepEqual(await send(OWNER, 'auth.useradd', own, ID)(), ['auth.useradd PermissionDenied']);
  assert.equal(hashed.length, 2);
});

test('the name of a new user or role has a bounded length, and no control character', () => {
  for (const op of ['auth.useradd', 'auth.roleadd'] as const) {
    readRequest(op, { name: 'é'.repeat(512) });
    for (const name of ['é'.repeat(513), 'a\nb']) assert.throws(() => readRequest(op, { name }), /name is not valid/);
  }
});

test('[safety] a login needs the password, which is never empty, and its token names that state', async () => {
  const { auth, logIn, identify, addUser } = await startLeader();
  await addUser('ann', 'secret');
  const password_revision = auth.revision;
  await addUser('imported', '');
  change.addUser(auth, { name: 'hashless', hash: 'x'.repeat(60), no_password: false });
  const expected = { type: 'user', name: 'ann', proof: 'password', password_revision, index: 2 };
  assert.deepEqual(identify(await logIn('ann', 'secret')), expected);
  for (const [name, password] of Object.entries({ ann: 'wrong', imported: '', hashless: 'x', unknown: 'secret' }))
    await assert.rejects(logIn(name, password), { message: errors.AuthFailed.message });
  await assert.rejects(logIn('owner', 'secret'), /no password user/);
  change.disable(auth);
  await assert.rejects(logIn('ann', 'secret'), { message: errors.AuthNotEnabled.message });
});

test('[safety] a password that changes during its comparison gives a token that is invalid', async () => {
  const { kv, auth, logIn, identify, addUser } = await startLeader();
  await addUser('ann', 'secret');
  const login = logIn('ann', 'secret');
  change.changePassword(auth, { name: 'ann', hash: '' });
  assert.equal(denial(kv, identify(await login), readRequest('auth.renew', {}))?.message, INVALID);
});

test('[safety] a renewal gives no token to a NATS user, with JWTs, or while auth is disabled', async () => {
  const { auth, read, identify } = await startLeader();
  const renew = (principal: Principal) => read<{ token: string }>(principal, 'auth.renew');
  change.addRole(auth, { name: NATS_ROLE });
  change.grantRole(auth, { name: 'owner', role: NATS_ROLE });
  assert.deepEqual(identify(await renew(OWNER)), OWNER);
  assert.equal((await renew(userBy('nats', 'owner'))).token, '');
  change.disable(auth);
  assert.equal((await renew(OWNER)).token, '');
  const withJwts = await startLeader({ secrets: { jwt: { ttl_ms: 1_000, sign: null, verify: () => null } } });
  assert.equal((await withJwts.read<{ token: string }>(OWNER, 'auth.renew')).token, '');
});

test('a login gives a JWT only once every member verifies them', async () => {
  const jwt = { ttl_ms: 1_000, sign: () => 'signed', verify: () => null };
  const { logIn, addUser, report } = await startLeader({ secrets: { jwt } });
  await addUser('ann', 'secret');
  for (const reports of [[true], [true, false], [true, true]]) {
    report(...reports);
    assert.equal((await logIn('ann', 'secret')).jwt, reports[1] ? 'signed' : '');
  }
});

test("users and roles are listed by name, and root's role shows all keys", async () => {
  const { auth, read } = await startLeader();
  for (const name of ['root', 'b']) change.addRole(auth, { name });
  assert.deepEqual(await read(ROOT_USER, 'auth.userlist'), { users: ['owner', 'root', 'stranger'] });
  assert.deepEqual(await read(ROOT_USER, 'auth.rolelist'), { roles: ['a', 'b', 'root'] });
  assert.deepEqual(await read(ANONYMOUS, 'auth.status'), { enabled: true, auth_revision: auth.revision });
  const perm = [{ type: 'readwrite', key: Uint8Array.of(), range_end: Uint8Array.of(0) }];
  assert.deepEqual(await read(ROOT_USER, 'auth.roleget', { role: 'root' }), { perm });
  await assert.rejects(read(ROOT_USER, 'auth.roleget', { role: 'c' }), { message: errors.RoleNotFound.message });
  await assert.rejects(read(ROOT_USER, 'auth.userget', { name: 'c' }), { message: errors.UserNotFound.message });
});

test('[safety] the log counts denials by user, names only users that exist, and shows no hash', async () => {
  const { parts, clock, lines, read, logIn } = await startLeader();
  const denied = () => read(STRANGER, 'auth.userlist');
  await Promise.allSettled([denied(), denied(), denied(), read(OWNER, 'auth.userlist'), logIn('a password', '')]);
  await assert.rejects(read(ROOT_USER, 'auth.userget', { name: 'unknown' }));
  clock.stall(10_000);
  parts.authLog.tick();
  parts.authLog.changed(ROOT_USER, { type: 'auth.userchangepassword', name: 'ann', hash: 'secret' });
  const line = { op: 'auth.userlist', user: 'stranger', reason: DENIED, times: 1 };
  assert.deepEqual(lines, [
    line,
    { ...line, user: 'owner' },
    { op: 'auth.authenticate', user: undefined, reason: errors.AuthFailed.message, times: 1 },
    { ...line, times: 2 },
    { change: 'auth.userchangepassword', by: 'root', target: 'ann' },
  ]);
});
