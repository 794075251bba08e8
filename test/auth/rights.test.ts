/** The check of rights against a plain model, and the text of tokens. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { signerOf } from '../../server/auth/secrets.js';
import { type Principal, userBy } from '../../common/api/principal.js';
import type { TxnOperation, TxnRequest } from '../../common/api/store-types.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { NATS_ROLE, PERMISSION_TYPES, type Permission } from '../../common/auth/accounts.js';
import * as change from '../../common/auth/changes.js';
import { mayReadAll, mayTransact, mayWriteLeases, single } from '../../common/auth/key-rules.js';
import { deny, mayRoleRead, type Rights } from '../../common/auth/rights.js';
import { isOwnToken, readToken, writeToken } from '../../common/auth/tokens.js';
import { EMPTY, NUL } from '../../common/base/bytes.js';
import { type CommandBody, commandOf } from '../../common/operations/commands.js';
import type { Operation } from '../../common/operations/registry.js';
import type { ClusterId } from '../../common/raft-types.js';
import { denial, takesOverLease } from '../../machines/permission-checks.js';
import { AuthTable } from '../../store/tables/auth-table.js';
import { LeaseTable } from '../../store/tables/lease-table.js';
import { readRequest } from '../../transport/wire/requests.js';
import { put, txn as txnCommand, txnRequest } from '../store/kv-steps.js';
import { makeRandom, oneOf } from '../store/random-operations.js';

function stateWith(roles: readonly (readonly Permission[])[]) {
  const auth = new AuthTable();
  for (const name of ['root', 'u']) change.addUser(auth, { name, hash: '', no_password: false });
  change.grantRole(auth, { name: 'root', role: 'root' });
  for (const [at, permissions] of roles.entries()) {
    change.addRole(auth, { name: `r${at}` });
    change.grantRole(auth, { name: 'u', role: `r${at}` });
    for (const { type, ...range } of permissions)
      change.grantPermission(auth, { role: `r${at}`, access: type, ...range });
  }
  change.enable(auth);
  return { auth, leases: new LeaseTable() };
}

const u = userBy('certificate', 'u');
const allows = (state: ReturnType<typeof stateWith>, rule: (rights: Rights) => boolean, principal: Principal = u) =>
  deny(state, principal, (_, rights) => rule(rights), null) === null;

test('B-82: a range or a lease is allowed exactly if each of its keys is', () => {
  const below = makeRandom(1);
  // Ranges begin and end at one of these, so the keys with a third byte stand for all keys between them.
  const ends = [1, 2, 3, 4].flatMap((byte) => [[byte], [byte, 0]]).map((key) => Buffer.from(key));
  const keys = [...ends, ...[1, 2, 3, 4].map((byte) => Buffer.from([byte, 0, 1])), Buffer.from([255])];
  const anyRange = (): KeyRange => {
    const from = below(ends.length);
    return {
      key: ends[from] as Buffer,
      range_end: [EMPTY, NUL, ...ends.slice(from + 1)][below(ends.length - from + 1)] as Uint8Array,
    };
  };
  const has = ({ key, range_end }: KeyRange, each: Buffer): boolean =>
    range_end.length === 0
      ? each.equals(key)
      : each.compare(key) >= 0 && (range_end === NUL || each.compare(range_end) < 0);
  const seen = new Set<boolean>();
  for (let round = 0; round < 500; round++) {
    const roles = Array.from({ length: below(6) }, () => [
      { ...anyRange(), type: PERMISSION_TYPES[below(3)] ?? 'read' },
    ]);
    const state = stateWith(roles);
    const attached = keys.filter(() => below(5) === 0);
    for (const id of [7n, 8n]) state.leases.set(id, { id, ttl_ms: 1_000, remaining_ms: 0 });
    for (const key of attached) state.leases.move(key.toString('latin1'), 7n);
    for (const access of ['read', 'write'] as const) {
      const granted = roles.flat().filter(({ type }) => type === access || type === 'readwrite');
      const isGranted = (key: Buffer): boolean => granted.some((each) => has(each, key));
      const range = anyRange();
      const expected = keys.filter((key) => has(range, key)).every(isGranted);
      seen.add(expected);
      assert.equal(
        allows(state, (rights) => rights.has(access, range)),
        expected,
        `round ${round}`,
      );
      assert.equal(
        allows(state, (rights) => rights.hasLease(access, 7n)),
        attached.every(isGranted),
        `round ${round}`,
      );
      const hasAllLeases = allows(state, (rights) => rights.hasAllLeases(access));
      assert.equal(hasAllLeases, attached.every(isGranted), `round ${round}`);
    }
  }
  assert.equal(seen.size, 2);
});

test('[safety] rights follow every change of users and roles, whichever of them were checked in between', () => {
  const below = makeRandom(2);
  const state = stateWith([]);
  const { auth } = state;
  const ranges = [1, 3, 5].map((byte) => ({ key: Uint8Array.of(byte), range_end: EMPTY }));
  /** The model: the user's roles, and the type of each role's permission for each range. */
  const held = new Set<string>();
  const roles = new Map<string, Map<KeyRange, string>>();
  const changes: ((role: string, range: KeyRange) => unknown)[] = [
    (role) => change.addRole(auth, { name: role }) ?? roles.set(role, new Map()),
    (role) => below(4) > 0 || (change.deleteRole(auth, { role }) ?? [roles.delete(role), held.delete(role)]),
    (role) => change.grantRole(auth, { name: 'u', role }) ?? held.add(role),
    (role) => below(4) > 0 || (change.revokeRole(auth, { name: 'u', role }) ?? held.delete(role)),
    (role, range) => change.revokePermission(auth, { role, ...range }) ?? roles.get(role)?.delete(range),
    ...PERMISSION_TYPES.map(
      (access) => (role: string, range: KeyRange) =>
        change.grantPermission(auth, { role, access, ...range }) ?? roles.get(role)?.set(range, access),
    ),
  ];
  const grants = (role: string, range: KeyRange, access: string) =>
    [access, 'readwrite'].includes(roles.get(role)?.get(range) ?? '');
  for (let round = 0; round < 1_500; round++) {
    const role = `r${below(3)}`;
    changes[below(changes.length)]?.(role, ranges[below(3)] as KeyRange);
    if (below(3) === 0) continue;
    for (const range of ranges) {
      assert.equal(mayRoleRead(auth.roles.get(role), range), grants(role, range, 'read'), `round ${round}`);
      for (const access of ['read', 'write'] as const) {
        const expected = [...held].some((each) => grants(each, range, access));
        const isAllowed = allows(state, ({ has }) => has(access, range));
        assert.equal(isAllowed, expected, `round ${round}`);
      }
    }
  }
});

test('[safety] B-21: a request needs every right that any of its parts could use', () => {
  const below = makeRandom(3);
  for (let round = 0; round < 300; round++) {
    /** The model: each part is about a key and a lease of its own, and notes the rights that it needs. */
    const needed: string[] = [];
    let parts = 0;
    const part = (...accesses: string[]): KeyRange => {
      parts++;
      needed.push(...accesses.map((access) => `${access} ${parts}`));
      return single(Uint8Array.of(parts));
    };
    const some = <T>(make: () => T): T[] => Array.from({ length: below(3) }, make);
    const lease = (): bigint => BigInt(part('write lease').key[0] ?? 0);
    const written = (prev_kv: boolean) => ({ ...(prev_kv ? part('write', 'read') : part('write')), prev_kv });
    const txn = (depth: number): object => ({
      compare: some(() => part('read')),
      success: some(() => operation(depth)),
      failure: some(() => operation(depth)),
    });
    const operation = (depth: number): object => {
      const kind = below(depth < 2 ? 4 : 3);
      if (kind === 0) return { range: part('read') };
      if (kind === 1) return { put: { ...written(below(2) === 0), lease: below(2) === 0 ? 0n : lease() } };
      return kind === 2 ? { delete: written(below(2) === 0) } : { txn: txn(depth + 1) };
    };
    const request = { txn: txn(0) as TxnRequest, ranges: some(() => part('read')), ids: some(lease) };
    for (const lacking of ['nothing', ...needed]) {
      const holds = (right: string): boolean => needed.includes(right) && right !== lacking;
      const rights = {
        has: (access, range) => holds(`${access} ${range.key[0]}`),
        hasLease: (access, id) => holds(`${access} lease ${id}`),
      } as Rights;
      const isAllowed =
        mayTransact(request.txn, rights) && mayReadAll(request, rights) && mayWriteLeases(request, rights);
      assert.equal(isAllowed, lacking === 'nothing', `round ${round}, lacking ${lacking}`);
    }
  }
});

test("[safety] a command takes over another user's lease if any of its puts does, wherever that stands", () => {
  const below = makeRandom(4);
  const writes = (key: string): Permission => ({ ...single(Buffer.from(key)), type: 'write' });
  const state = stateWith([[writes('own')], [writes('shared')]]);
  change.addUser(state.auth, { name: 'other', hash: '', no_password: true });
  change.grantRole(state.auth, { name: 'other', role: 'r1' });
  const LEASES = { none: 0n, own: 1n, empty: 2n, used: 3n, orphaned: 4n, roots: 5n };
  for (const [at, grantor] of ['u', 'other', 'other', 'deleted', 'root'].entries()) {
    const id = BigInt(at + 1);
    state.leases.set(id, { id, ttl_ms: 1_000, remaining_ms: 0 });
    state.auth.notes.setGrantor(id, grantor);
  }
  state.leases.move('shared', LEASES.used);
  // The lease's only key forbids the put, but may be gone when the put is applied.
  state.auth.notes.setGrantor(9n, 'other');
  state.leases.set(9n, { id: 9n, ttl_ms: 1_000, remaining_ms: 0 });
  state.leases.move('foreign', 9n);
  assert.ok(takesOverLease(state, u, put('own', '', { lease: 9n })));
  for (let round = 0; round < 500; round++) {
    let expected = false;
    const anyPut = () => {
      const key = oneOf(below, ['own', 'shared']);
      const lease = oneOf(below, Object.values(LEASES));
      expected ||= key === 'own' && lease === LEASES.empty;
      return put(key, '', { lease });
    };
    const branch = (depth: number): TxnOperation[] => Array.from({ length: below(4) }, () => operation(depth));
    const operation = (depth: number): TxnOperation =>
      depth < 2 && below(4) === 0 ? { txn: txnRequest([], branch(depth + 1), branch(depth + 1)) } : anyPut();
    const command = below(4) === 0 ? anyPut() : txnCommand([], branch(0), branch(0));
    assert.equal(takesOverLease(state, u, command), expected, `round ${round}`);
    assert.equal(takesOverLease(state, userBy('certificate', 'root'), command), false, `round ${round}`);
  }
});

test('[safety] each kind of principal meets the rules up to its own, and all of them while auth is disabled', () => {
  const state = stateWith([]);
  const rules = ['nothing', 'user', () => true, () => false, 'root'] as const;
  const kinds: [Principal, rulesMet: number, error?: string][] = [
    [{ type: 'anonymous' }, 1, 'UserEmpty'],
    [{ type: 'token', token: 'not verified' }, 1, 'InvalidAuthToken'],
    [userBy('certificate', 'unknown'), 1, 'PermissionDenied'],
    [u, 3, 'PermissionDenied'],
    [userBy('certificate', 'root'), 5],
    [{ type: 'member' }, 5],
  ];
  const errorsOf = (principal: Principal) => rules.map((rule) => deny(state, principal, rule, null));
  for (const [principal, rulesMet, error] of kinds) {
    const expected = rules.map((_, at) => (at < rulesMet ? null : error));
    assert.deepEqual(errorsOf(principal), expected);
  }
  change.disable(state.auth);
  for (const [principal] of kinds) assert.deepEqual(new Set(errorsOf(principal)), new Set([null]));
});

test('[safety] a new password, or a new user of the same name, ends a login; other changes do not', () => {
  const state = stateWith([]);
  const login = (): Principal => ({
    ...u,
    proof: 'password',
    password_revision: state.auth.users.get('u')?.password_revision ?? 0,
  });
  const first = login();
  change.addUser(state.auth, { name: 'other', hash: '', no_password: true });
  assert.equal(deny(state, first, 'user', null), null);
  change.changePassword(state.auth, { name: 'u', hash: '' });
  assert.equal(deny(state, first, 'user', null), 'InvalidAuthToken');
  const second = login();
  change.deleteUser(state.auth, { name: 'u' });
  change.addUser(state.auth, { name: 'u', hash: '', no_password: false });
  assert.equal(deny(state, second, 'user', null), 'InvalidAuthToken');
});

test('[safety] a NATS user needs its role, which never goes with root', () => {
  const state = stateWith([]);
  assert.equal(deny(state, userBy('nats', 'u'), 'user', null), 'PermissionDenied');
  assert.equal(deny(state, userBy('nats', 'root'), 'user', null), 'PermissionDenied');
  change.addRole(state.auth, { name: NATS_ROLE });
  assert.equal(change.grantRole(state.auth, { name: 'u', role: NATS_ROLE }), null);
  assert.equal(deny(state, userBy('nats', 'u'), 'user', null), null);
  assert.equal(change.grantRole(state.auth, { name: 'u', role: 'root' }), 'InvalidAuthMgmt');
  assert.equal(change.grantRole(state.auth, { name: 'root', role: NATS_ROLE }), 'InvalidAuthMgmt');
});

test('[safety] a token holds only unchanged, with its key, and in its cluster', () => {
  const signer = (key: number, cluster: bigint) =>
    signerOf(new Uint8Array(32).fill(key))(cluster as ClusterId) ?? assert.fail();
  const claims = {
    user: { ...u, name: "é.a b/'%\u{1f600}", proof: 'password', password_revision: 4, index: 9 },
    expires_ms: 5,
  } as const;
  const token = writeToken(claims, signer(1, 1n));
  assert.ok(isOwnToken(token) && !isOwnToken('sMhNgvQCRZvvBJvB.12'));
  assert.deepEqual(readToken(token, signer(1, 1n)), claims);
  assert.equal(readToken(token, signer(2, 1n)), null);
  assert.equal(readToken(token, signer(1, 2n)), null);
  for (let at = 0; at < token.length; at++) {
    const changed = token.slice(0, at) + (token[at] === '1' ? '2' : '1') + token.slice(at + 1);
    assert.equal(readToken(changed, signer(1, 1n)), null);
    assert.equal(readToken(token.slice(0, at), signer(1, 1n)), null);
  }
});

test('[safety] each request outside the log needs exactly its own rights', () => {
  const queue = { key: Buffer.from('q/'), range_end: Buffer.from('q0') };
  const [key, leased] = [single(Buffer.from('k')), single(Buffer.from('leased'))];
  const rights = {
    readKey: { type: 'read', ...key },
    writeKey: { type: 'write', ...key },
    readQueue: { type: 'read', ...queue },
    writeQueue: { type: 'write', ...queue },
    readLease: { type: 'read', ...leased },
    writeLease: { type: 'write', ...leased },
  } as const;
  const [contender, holder] = [
    { name: 'q', lease: 7 },
    { name: 'q', holder: 'h' },
  ];
  const cases: [Operation, object, (keyof typeof rights)[]][] = [
    ['kv.range', { key: 'k' }, ['readKey']],
    ['kv.history', { key: 'k' }, ['readKey']],
    ['kv.register', { key: 'k', ttl: 5, renew: true }, ['readKey', 'writeKey']],
    ['watch.history', { key: 'k' }, ['readKey']],
    ['watch.follow', { key: 'k', cursor: '' }, ['readKey']],
    ['lease.keepalive', { id: 7 }, ['writeLease']],
    ['lease.timetolive', { id: 7 }, []],
    ['lease.timetolive', { id: 7, keys: true }, ['readLease']],
    ['lease.list', {}, ['readLease']],
    ['lock.lock', contender, ['readQueue', 'writeLease']],
    ['lock.hold', { ...holder, ttl: 5 }, ['readQueue', 'writeQueue']],
    ['lock.leave', holder, ['writeQueue']],
    ['election.campaign', contender, ['readQueue', 'writeLease']],
    ['election.hold', { ...holder, ttl: 5 }, ['readQueue', 'writeQueue']],
    ['election.leave', holder, ['writeQueue']],
    ['election.leader', { name: 'q' }, ['readQueue']],
    ['election.observe', { name: 'q' }, ['readQueue']],
  ];
  for (const lacking of Object.keys(rights)) {
    const state = stateWith(Object.entries(rights).map(([name, right]) => (name === lacking ? [] : [right])));
    state.leases.set(7n, { id: 7n, ttl_ms: 1_000, remaining_ms: 0 });
    state.leases.move('leased', 7n);
    const revoke: CommandBody = { type: 'lease.revoke', id: 7n, expired: false };
    assert.equal(deny(state, u, commandOf(revoke.type).needs, revoke) !== null, lacking === 'writeLease');
    for (const [op, body, needed] of cases) {
      const request = readRequest(op, body as never);
      const isDenied = denial(state, u, request) !== null;
      assert.equal(isDenied, (needed as string[]).includes(lacking), `${op} without ${lacking}`);
    }
  }
});
