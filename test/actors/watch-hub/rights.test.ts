/** Open watchers across random changes of users and roles, against a naive reading of the accounts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANONYMOUS, type Principal, userBy } from '../../../common/api/principal.js';
import type { KeyRange } from '../../../common/api/watch-types.js';
import type { Accounts } from '../../../common/auth/accounts.js';
import { toText } from '../../../common/base/bytes.js';
import type { CommandBody } from '../../../common/operations/commands.js';
import { isInRange } from '../../model/kv-model.js';
import { bytesOf, put, txn } from '../../store/kv-steps.js';
import { ADD_ROOT, makeRandom, oneOf, type Random, ROOT_USER } from '../../store/random-operations.js';
import { create, openHub } from './hub-fixture.js';

const ROUNDS = 250;
const USERS = ['ann', 'bob'];
const ROLES = ['r0', 'r1'];
/** Each part into which `RANGES` cut the keys has one of these. */
const KEYS = ['a', 'aa', 'b', 'ba'].map(bytesOf);
const span = (key: string, end: string): KeyRange => ({ key: bytesOf(key), range_end: bytesOf(end) });
const [A, ALL_A, ALL_B, BOTH] = [span('a', ''), span('a', 'b'), span('b', 'c'), span('a', 'c')];
const RANGES = [A, ALL_A, ALL_B, BOTH];
const WATCHED = [[A], [ALL_A], [ALL_B], [BOTH], [A, ALL_B]];

interface Watcher {
  readonly id: number;
  readonly principal: Principal;
  readonly ranges: readonly KeyRange[];
  readonly stream: ReturnType<Awaited<ReturnType<typeof openHub>>['open']>;
  readonly expected: string[];
}

const keysOf = ({ ranges }: Watcher) => KEYS.filter((key) => ranges.some((range) => isInRange(key, range)));

function mayWatch({ enabled, users, roles }: Accounts, watcher: Watcher): boolean {
  const { principal } = watcher;
  if (!enabled) return true;
  if (principal.type !== 'user') return false;
  const user = users.get(principal.name);
  if (user === undefined) return false;
  if (principal.proof === 'password' && principal.password_revision !== user.password_revision) return false;
  if (user.roles.includes('root')) return true;
  const readable = user.roles
    .flatMap((role) => roles.get(role)?.permissions ?? [])
    .filter(({ type }) => type !== 'write');
  return keysOf(watcher).every((key) => readable.some((range) => isInRange(key, range)));
}

/** A user that exists, with a role that may read something. */
function grants(random: Random): CommandBody[] {
  const name = oneOf(random, USERS);
  const role = oneOf(random, ROLES);
  return [
    { type: 'auth.useradd', name, hash: 'hash', no_password: false },
    { type: 'auth.roleadd', name: role },
    { type: 'auth.usergrantrole', name, role: random(8) === 0 ? 'root' : role },
    { type: 'auth.rolegrantpermission', role, access: oneOf(random, ['read', 'readwrite']), ...oneOf(random, RANGES) },
  ];
}

/** Each kind of change that can take a right away. */
function withdrawals(random: Random): CommandBody[] {
  const name = oneOf(random, USERS);
  const role = oneOf(random, ROLES);
  const range = oneOf(random, RANGES);
  return [
    { type: 'auth.enable' },
    { type: 'auth.userdelete', name },
    { type: 'auth.userchangepassword', name, hash: 'other' },
    { type: 'auth.userrevokerole', name, role: oneOf(random, [role, role, 'root']) },
    { type: 'auth.roledelete', role },
    { type: 'auth.rolerevokepermission', role, ...range },
    { type: 'auth.rolegrantpermission', role, access: 'write', ...range },
  ];
}

function randomPrincipal(random: Random, { users }: Accounts, index: number): Principal {
  const user = userBy('certificate', oneOf(random, USERS));
  const password_revision = users.get(user.name)?.password_revision ?? 0;
  return oneOf(random, [ANONYMOUS, user, user, { ...user, proof: 'password', password_revision, index }]);
}

function received({ id, stream }: Watcher): string[] {
  const responses = stream.said.flatMap((message) => message.responses);
  return responses
    .filter(({ watch_ids, asked_id }) => watch_ids.includes(id) || asked_id === id)
    .flatMap(({ canceled, events }) =>
      canceled ? ['canceled'] : events.map(({ event: { kv } }) => `${toText(kv.key)} ${kv.mod_revision}`),
    );
}

test('[safety] a watcher gets each event while it may read all of its keys, and none after that', async () => {
  const random = makeRandom(1);
  const hub = await openHub();
  const { kv } = hub;
  const run = (...operations: CommandBody[]) =>
    hub.run(...operations.map((operation) => ({ operation, principal: ROOT_USER })));
  await run(...ADD_ROOT);
  // Watchers of different users share a stream, and so its bundles.
  const streams = [0, 1].map(() => hub.open(create({ ranges: [span('other', '')] })));
  const all: Watcher[] = [];
  const open = new Set<Watcher>();
  const endedBy = new Set<string>();
  const endDenied = (cause: string): void => {
    for (const watcher of open) {
      if (mayWatch(kv.auth, watcher)) continue;
      watcher.expected.push('canceled');
      open.delete(watcher);
      endedBy.add(cause);
    }
  };

  for (let round = 0; round < ROUNDS; round++) {
    if (random(2) === 0) await run(...grants(random));
    if (random(15) === 0) await run({ type: 'auth.disable' });
    for (let count = 0; count < 2; count++) {
      const principal = randomPrincipal(random, kv.auth, kv.applied.index);
      const ranges = oneOf(random, WATCHED);
      const watcher = { id: all.length + 1, principal, ranges, stream: oneOf(random, streams), expected: [] };
      watcher.stream.pending({ type: 'create', create: create({ ranges, watch_id: watcher.id }) }, principal);
      all.push(watcher);
      open.add(watcher);
    }
    endDenied('a refusal');

    // The hub hears of the change and of the next write at once.
    const change = oneOf(random, withdrawals(random));
    await run(
      change,
      txn(
        [],
        KEYS.map((key) => put(key)),
      ),
    );
    endDenied(change.type);
    for (const watcher of open) {
      watcher.expected.push(...keysOf(watcher).map((key) => `${toText(key)} ${kv.applied.revision}`));
    }
    hub.tick(100);
    await hub.settle(5);
  }

  await hub.settle();
  for (const watcher of all) assert.deepEqual(received(watcher), watcher.expected, `watcher ${watcher.id}`);
  assert.deepEqual(endedBy, new Set(['a refusal', ...withdrawals(random).map(({ type }) => type)]));
});

test('[safety] a watcher waits for its login, and outlives the `auth disable` that ends its token', async () => {
  const hub = await openHub();
  const run = (...operations: CommandBody[]) =>
    hub.run(...operations.map((operation) => ({ operation, principal: ROOT_USER })));
  const stream = hub.open(create({ ranges: [span('other', '')] }));
  const principal = { ...ROOT_USER, proof: 'password', password_revision: 2, index: 4 } as const;
  const watch = (id: number): Watcher => {
    stream.pending({ type: 'create', create: create({ ranges: [A], watch_id: id }) }, principal);
    return { id, principal, ranges: [A], stream, expected: [] };
  };
  await run({ type: 'auth.useradd', name: 'root', hash: 'hash', no_password: false });
  const early = watch(1);
  await run(put('a'));
  await run({ type: 'auth.usergrantrole', name: 'root', role: 'root' }, { type: 'auth.enable' });
  await run({ type: 'auth.disable' }, { type: 'auth.enable' }, put('a'));
  const late = watch(2);
  await hub.settle();
  assert.deepEqual([early, late].map(received), [['a 3'], ['canceled']]);
});
