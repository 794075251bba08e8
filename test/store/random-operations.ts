/** Seeded random operations over a few keys, so that they meet each other often. */
import type {
  Compare,
  CompareResult,
  CompareTarget,
  RangeRequest,
  SortOrder,
  SortTarget,
  TxnOperation,
  TxnRequest,
} from '../../common/api/store-types.js';
import { userBy } from '../../common/api/principal.js';
import { PERMISSION_TYPES } from '../../common/auth/accounts.js';
import type { CommandBody } from '../../common/operations/commands.js';
import { ALL, beginTimeline, compact, compare, deleteRequest, put, putRequest, rangeRequest, txn } from './kv-steps.js';

/** mulberry32: small, seeded, good enough for choosing. */
export function makeRandom(seed: number): (below: number) => number {
  let state = seed >>> 0;
  return (below) => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) % below;
  };
}

export type Random = ReturnType<typeof makeRandom>;
export const oneOf = <T>(random: Random, list: readonly T[]): T => list[random(list.length)] as T;
/** Three are not UTF-8, and two of those decode to the same text. */
export const keys = ['a', 'b', 'c', 'c\xfe', 'c\xff', 'd', 'e\0', 'f\xff'].map((key) =>
  Uint8Array.from(Buffer.from(key, 'latin1')),
);
const keyOf = (random: Random): Uint8Array => oneOf(random, keys);
const endOf = (random: Random): Uint8Array => oneOf(random, [new Uint8Array(0), new Uint8Array(0), ALL, keyOf(random)]);
const chance = (random: Random, of: number): boolean => random(of) === 0;

export function randomRange(random: Random, revision: number): RangeRequest {
  const bound = (): number => (chance(random, 4) ? random(revision + 2) : 0);
  return rangeRequest(chance(random, 4) ? ALL : keyOf(random), {
    range_end: endOf(random),
    limit: chance(random, 2) ? random(5) - 1 : 0,
    revision: chance(random, 2) ? 0 : random(revision + 3) - 1,
    sort_order: oneOf<SortOrder>(random, ['none', 'ascend', 'descend']),
    sort_target: oneOf<SortTarget>(random, ['key', 'version', 'create', 'mod', 'value']),
    keys_only: chance(random, 4),
    count_only: chance(random, 6),
    min_mod_revision: bound(),
    max_mod_revision: bound(),
    min_create_revision: bound(),
    max_create_revision: bound(),
  });
}

function randomPut(random: Random, value: number): Extract<TxnOperation, { put: unknown }> {
  const ignore_value = chance(random, 6);
  return {
    put: putRequest(keyOf(random), ignore_value ? '' : `v${value % 7}`, {
      prev_kv: chance(random, 3),
      ignore_value,
      ignore_lease: chance(random, 8),
      lease: 0n,
    }),
  };
}

const randomDelete = (random: Random): Extract<TxnOperation, { delete: unknown }> => ({
  delete: deleteRequest(keyOf(random), { range_end: endOf(random), prev_kv: chance(random, 2) }),
});

export const randomCompare = (random: Random, revision: number): Compare =>
  compare(
    '',
    oneOf<CompareTarget>(random, ['version', 'create', 'mod', 'value', 'lease']),
    oneOf<CompareResult>(random, ['equal', 'greater', 'less', 'not_equal']),
    {
      key: keyOf(random),
      range_end: endOf(random),
      version: random(4),
      create_revision: random(revision + 1),
      mod_revision: random(revision + 1),
      value: `v${random(7)}`,
    },
  );

/** As validation lets them through, no two puts meet in one list; deletes come after puts (see B-12). */
function randomTxn(random: Random, revision: number, depth: number): TxnRequest {
  const branch = (): TxnOperation[] => {
    const operations: TxnOperation[] = [];
    if (chance(random, 2)) operations.push({ range: randomRange(random, revision) });
    if (chance(random, 2)) operations.push(randomPut(random, random(1000)));
    if (depth > 0 && chance(random, 3)) operations.push({ txn: randomTxn(random, revision, depth - 1) });
    if (chance(random, 3)) operations.push(randomDelete(random));
    if (chance(random, 2)) operations.push({ range: randomRange(random, revision) });
    return operations;
  };
  const compares = Array.from({ length: random(3) }, () => randomCompare(random, revision));
  return { compare: compares, success: branch(), failure: branch() };
}

export function randomOperation(random: Random, revision: number): CommandBody {
  const kind = random(20);
  if (kind < 9) return { type: 'put', ...randomPut(random, random(1000)) };
  if (kind < 12) return { type: 'delete', ...randomDelete(random) };
  if (kind < 19) return { type: 'txn', txn: randomTxn(random, revision, 2) };
  return { type: 'compact', revision: random(revision + 2) };
}

export const LEASES = [1n, 2n, 2n ** 60n, -3n];

/** Also changes the store's other tables: leases, timelines and roles. */
function randomCommand(random: Random, revision: number): CommandBody {
  const id = oneOf(random, LEASES);
  const kind = random(40);
  if (kind < 3) return { type: 'lease.grant', id, ttl_ms: 1_000 * (1 + random(60)) };
  if (kind < 4) return { type: 'lease.revoke', id, expired: chance(random, 2) };
  if (kind < 5) return { type: 'lease.checkpoint', leases: [{ id, remaining_ms: random(1_000) }] };
  if (kind < 6) return put(keyOf(random), 'own', { lease: id, ttl_ms: 5_000 });
  if (kind < 10) return put(keyOf(random), 'leased', { lease: id });
  if (kind < 11) return txn([{ ...randomCompare(random, revision), target: 'lease', lease: id }], [put('d')]);
  if (kind < 13) return beginTimeline(1 + random(2 ** 30));
  if (kind < 14) return { type: 'auth.roleadd', name: `r${random(2)}` };
  if (kind < 15) return { type: 'auth.roledelete', role: `r${random(2)}` };
  if (kind < 17)
    return txn(
      [],
      keys.filter(() => chance(random, 2)).map((key) => put(key, 'v'.repeat(random(40)))),
    );
  if (kind < 18) return compact(revision - random(3));
  return randomOperation(random, revision);
}

/** It often moves several keys to a lease, so that few stores are empty and few leases idle. */
function randomLeaseCommand(random: Random): CommandBody {
  const id = oneOf(random, [1n, -3n]);
  const kind = random(10);
  if (kind < 3) return { type: 'lease.grant', id, ttl_ms: 1_000 * (1 + random(60)) };
  if (kind < 4) return { type: 'lease.revoke', id, expired: chance(random, 2) };
  if (kind < 5) return { type: 'lease.checkpoint', leases: [{ id, remaining_ms: random(1_000) }] };
  const lease = kind < 9 ? id : 0n;
  const puts = keys.filter(() => chance(random, 2)).map((key) => put(key, `v${random(7)}`, { lease }));
  return txn([], puts);
}

/** It may do everything whenever auth is enabled. */
export const ROOT_USER = userBy('certificate', 'root');

/** After these, auth can be enabled. */
export const ADD_ROOT: readonly CommandBody[] = [
  { type: 'auth.useradd', name: 'root', hash: 'hash', no_password: false },
  { type: 'auth.usergrantrole', name: 'root', role: 'root' },
];

/** Any change of users and roles. */
export function randomAuthCommand(random: Random): CommandBody {
  const name = oneOf(random, ['ann', 'bob', 'zoë']);
  const role = oneOf(random, ['r0', 'r1']);
  const range = { key: oneOf(random, keys.slice(-2)), range_end: oneOf(random, [new Uint8Array(0), ALL]) };
  const hash = `hash ${random(1_000)}`;
  const no_password = chance(random, 4);
  const additions: CommandBody[] = [
    { type: 'auth.useradd', name, hash: no_password ? '' : hash, no_password },
    { type: 'auth.usergrantrole', name, role },
    { type: 'auth.roleadd', name: role },
    { type: 'auth.rolegrantpermission', role, access: oneOf(random, PERMISSION_TYPES), ...range },
  ];
  return oneOf<CommandBody>(random, [
    ...additions,
    ...additions,
    { type: 'auth.userdelete', name },
    { type: 'auth.userchangepassword', name, hash },
    { type: 'auth.userrevokerole', name, role },
    { type: 'auth.roledelete', role },
    { type: 'auth.rolerevokepermission', role, ...range },
    { type: 'auth.enable' },
    { type: 'auth.disable' },
  ]);
}

/** A command of any type. Only `ROOT_USER` can make them all, because they may enable auth. */
export function anyCommand(random: Random, revision: number): CommandBody {
  const kind = random(10);
  if (kind < 3) return randomAuthCommand(random);
  return kind < 5 ? randomLeaseCommand(random) : randomCommand(random, revision);
}
