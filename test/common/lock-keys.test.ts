/** Which keys count as contenders of a lock or an election, and which of them the lock service may change. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as keys from '../../common/api/lock-keys.js';
import type { TxnRequest } from '../../common/api/store-types.js';
import { fromText } from '../../common/base/bytes.js';
import { proclaim, release, resign } from '../../common/operations/lock-transactions.js';

const ID = 0x694d77aa9e38260fn;
const HEX = ID.toString(16);
const TIME = '1800000000000000000';

test('a lease is named in hex, signed or not, or in decimal', () => {
  for (const [name, lease] of [
    ['7', 7n],
    ['17', 0x17n],
    ['-ab', -0xabn],
    ['ffffffffffffffff', -1n],
    ['1'.repeat(16), 0x1111111111111111n],
    ['1'.repeat(17), 11111111111111111n],
    [String(ID), ID],
    [String(2n ** 63n), -(2n ** 63n)],
    ...['', '0', '07', 'AB', 'x7', '7x', `${HEX}a`, '1'.repeat(20)].map((name) => [name, undefined] as const),
  ] as const) {
    assert.deepEqual([keys.leaseNamedBy(name), keys.leaseOfKey(`a/1/${name}`)], [lease, lease], name);
  }
});

type Row = readonly [path: string, lease: bigint, version: number, membership: keys.Membership];

function judge(rule: keys.MemberRule, rows: readonly Row[]): void {
  for (const [path, lease, version, membership] of rows)
    assert.equal(rule(path, { lease, version }), membership, `${path} on lease ${lease}, version ${version}`);
}

test("[safety] a lock's queue has every key that may be a contender's, and no plain data", () => {
  const named: readonly Row[] = [
    ['README', 7n, 2, false],
    [`inner/${HEX}`, ID, 1, false],
    ['ab', 0xabn, 1, true],
    ['17', 17n, 1, true],
    [String(ID), ID, 1, true],
    // On another lease.
    ['ab', 7n, 1, 0xabn],
    ['ffffffff', 7n, 1, 0xffffffffn],
    ['100000000', 7n, 1, true],
    [HEX, 7n, 1, true],
    [TIME, 7n, 1, BigInt(TIME)],
    // Without a lease.
    [HEX, 0n, 1, false],
    [HEX, 0n, 2, true],
    ['fffffffffffff', 0n, 2, 0xfffffffffffffn],
    ['1000000000000a', 0n, 2, true],
    ['20270109210000', 0n, 2, 0x20270109210000n],
  ];
  judge(keys.leaseKeyRule, named);
  judge(keys.lockKeyRule, named);
  for (const mode of ['read', 'write']) {
    judge(keys.lockKeyRule, [
      [`${mode}/${TIME}`, 7n, 1, true],
      [`${mode}/${TIME}`, 0n, 2, true],
      [`${mode}/${TIME}`, 0n, 1, false],
      [`${mode}/1000000000`, 7n, 1, true],
      [`${mode}/999999999`, 7n, 1, false],
      [`${mode}/${TIME}0`, 7n, 1, false],
      [`${mode}/${TIME}/x`, 7n, 1, false],
      [`inner/${mode}/${TIME}`, 7n, 1, false],
    ]);
  }
});

test('[safety] a permit is named after its lease, unless it was edited', () =>
  judge(keys.isPermit, [
    [`3/${TIME}-ab`, 0xabn, 1, true],
    [`12/5--ab`, -0xabn, 1, true],
    [`3/${TIME}-ab`, 7n, 1, false],
    [`3/${TIME}-ab`, 7n, 2, true],
    [`3/${TIME}-ab`, 0n, 2, true],
    [`3/${TIME}-0`, 0n, 1, false],
    ['3/2027-01', 0n, 2, false],
    [`0/${TIME}-ab`, 0xabn, 1, false],
    [`inner/3/${TIME}-ab`, 0xabn, 1, false],
  ]));

test('[safety] an undo knows the keys of locks for sure, and those of waiters and claims by their looks', () => {
  for (const [key, lease, expected] of [
    ['l/ab', 0xabn, 'sure'],
    ['l/ffffffffffffffff', -1n, 'sure'],
    [`l/${2n ** 32n}`, 2n ** 32n, 'sure'],
    [`l/read/${TIME}`, 7n, 'sure'],
    [`l/write/${TIME}`, 7n, 'sure'],
    [`l/permits/3/${TIME}-ab`, 0xabn, 'sure'],
    [`l/${HEX}`, 7n, 'likely'],
    ['jobs/claim/a', 7n, 'likely'],
    [`b/waiters/${TIME}`, 7n, 'likely'],
    ['order/17', 17n, 'data'],
    ['order/fffffffffffff', 7n, 'data'],
    [`log/${TIME}`, 7n, 'data'],
    ['b/waiters/17', 7n, 'data'],
    ['jobs/claims/a', 7n, 'data'],
    ['jobs/claim/a', 0n, 'data'],
    [`l/${HEX}`, 0n, 'data'],
  ] as const) {
    const found = [keys.isSurelyContenderKey(key, lease), keys.isContenderKey(key, lease)];
    assert.deepEqual(found, [expected === 'sure', expected !== 'data'], key);
  }
});

/** Whether the transaction's comparisons hold for a key in this state. */
const holds = ({ compare }: TxnRequest, created: number, lease: bigint): boolean =>
  compare.every((each) => (each.target === 'lease' ? each.lease === lease : each.create_revision === created));

test('[safety] an unlock deletes only a key that is on the lease of its name', () => {
  for (const [key, lease, isDeleted] of [
    ['l/ab', 0xabn, true],
    ['l/ab', 7n, false],
    ['l/ab', 0n, false],
    ['config', 0n, false],
  ] as const) {
    assert.equal(holds(release(fromText(key)), 5, lease), isDeleted, `${key} on ${lease}`);
  }
});

test('[safety] only the leader of that revision may resign or proclaim, and never over data', () => {
  for (const [key, rev, shown, created, lease, isLeader] of [
    ['e/ab', 5, 0xabn, 5, 0xabn, true],
    ['e/ab', 5, 0xabn, 5, 0n, true],
    ['e/ab', 5, 0n, 5, 0xabn, true],
    ['e/ab', 5, 0n, 5, 0n, false],
    ['e/ab', 5, 7n, 5, 7n, false],
    ['e/ab', 5, 0xabn, 6, 0xabn, false],
    ['e/ab', 5, 0n, 6, 0xabn, false],
    ['e/ab', 0, 0xabn, 0, 0n, false],
    ['e/notes', 5, 0n, 5, 0n, false],
  ] as const) {
    const leader = { key: fromText(key), rev, lease: shown };
    for (const txn of [resign(leader), proclaim(leader, fromText('v'))])
      assert.equal(holds(txn, created, lease), isLeader, [key, rev, shown, created, lease].join());
  }
});
