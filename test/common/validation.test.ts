/** Stateless checks: each error, and which comes first. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TxnOperation, TxnRequest } from '../../common/api/store-types.js';
import { type ErrorName, errors } from '../../common/api/errors.js';
import { isSerializable, isReadOnly, isWide } from '../../common/api/transactions.js';
import { validate } from '../../common/operations/registry.js';
import { decodeRequest } from '../../transport/wire/codec.js';
import { ALL, compare, deleteRequest, putRequest, rangeRequest, txnRequest } from '../store/kv-steps.js';
import { makeRandom } from '../store/random-operations.js';

const put = (key: string): TxnOperation => ({ put: putRequest(key, 'v') });
const remove = (key: string, range_end: string | Uint8Array = ''): TxnOperation => ({
  delete: deleteRequest(key, { range_end }),
});
const nested = (success: TxnOperation[], failure: TxnOperation[] = []): TxnOperation => ({
  txn: txnRequest([], success, failure),
});

function expectTxn(txn: TxnRequest, error: ErrorName | null, txn_ops_max = 128): void {
  const got = validate({ op: 'kv.txn', body: txn }, { txn_ops_max });
  assert.equal(got?.message ?? null, error === null ? null : errors[error].message);
}
const expectList = (list: TxnOperation[], error: ErrorName | null): void => {
  expectTxn(txnRequest([], list), error);
  expectTxn(txnRequest([], [], list), error);
};

test('single requests: empty keys, and values and leases that ignore_… forbids', () => {
  const settings = { txn_ops_max: 128 };
  const textOf = (request: Parameters<typeof validate>[0]): string | undefined => validate(request, settings)?.message;
  assert.equal(textOf({ op: 'kv.range', body: rangeRequest('') }), errors.EmptyKey.message);
  assert.equal(textOf({ op: 'kv.delete', body: deleteRequest('') }), errors.EmptyKey.message);
  assert.equal(textOf({ op: 'kv.put', body: putRequest('', 'v', { ignore_value: true }) }), errors.EmptyKey.message);
  const both = putRequest('k', 'v', { ignore_value: true, ignore_lease: true, lease: 1n });
  assert.equal(textOf({ op: 'kv.put', body: both }), errors.ValueProvided.message);
  assert.equal(
    textOf({ op: 'kv.put', body: putRequest('k', '', { ignore_lease: true, lease: 1n }) }),
    errors.LeaseProvided.message,
  );
  assert.equal(textOf({ op: 'kv.put', body: putRequest('k', '') }), undefined);
  assert.equal(textOf({ op: 'kv.compact', body: { revision: -5, physical: false } }), undefined);
});

test('TooManyOps counts the longest list, comes before EmptyKey, and nested lists get what is left', () => {
  const puts = (count: number): TxnOperation[] => Array.from({ length: count }, (_, i) => put(`k${i}`));
  const empty = compare('', 'version', 'equal');
  expectTxn(txnRequest([], puts(2), puts(2)), null, 2);
  expectTxn(txnRequest([empty], puts(3)), 'TooManyOps', 2);
  expectTxn(txnRequest([empty], puts(2)), 'EmptyKey', 2);
  expectTxn(txnRequest([empty, empty, empty], []), 'TooManyOps', 2);
  expectTxn(txnRequest([], [nested(puts(2)), nested([put('x'), put('y')])]), null, 4);
  expectTxn(txnRequest([], [nested(puts(3)), nested([])]), 'TooManyOps', 4);
});

test('the first bad operation in list order names the error, success before failure, before duplicates', () => {
  expectTxn(txnRequest([], [put('a'), put('a'), put('')]), 'EmptyKey');
  expectTxn(txnRequest([], [{ put: putRequest('k', 'v', { ignore_value: true }) }], [put('')]), 'ValueProvided');
  expectTxn(txnRequest([], [], [nested([{ range: rangeRequest('') }])]), 'EmptyKey');
});

test('B-12: a key put twice, or put and deleted, in one list', () => {
  expectList([put('a'), put('a')], 'DuplicateKey');
  expectList([put('b'), remove('a', 'c')], 'DuplicateKey');
  expectList([remove('b'), put('b')], 'DuplicateKey');
  expectList([put('c'), remove('a', 'c')], null);
  expectList([remove('a', 'c'), remove('b')], null);
  expectList([{ range: rangeRequest('a', { range_end: ALL }) }, put('a')], null);
  expectTxn(txnRequest([], [put('a')], [put('a')]), null);
});

test('B-12: nested lists are flattened upward; the branches of one nested transaction may share a key', () => {
  expectList([put('a'), nested([put('a')])], 'DuplicateKey');
  expectList([nested([put('a')]), nested([], [put('a')])], 'DuplicateKey');
  expectList([nested([put('a')], [put('a')])], null);
  expectList([nested([put('a')], [put('a')]), put('a')], 'DuplicateKey');
  expectList([put('b'), nested([remove('a', 'c')])], 'DuplicateKey');
  expectList([remove('a', 'c'), nested([], [put('b')])], 'DuplicateKey');
  expectList([remove('a', 'c'), nested([put('b')], [put('b')])], 'DuplicateKey');
  expectList([nested([nested([put('a')])]), nested([put('a')])], 'DuplicateKey');
});

test('B-12: the gaps in etcd’s check stay', () => {
  expectList([nested([put('a')]), nested([remove('a')])], null);
  expectList([nested([remove('a')]), nested([put('a')])], 'DuplicateKey');
  expectList([put('b'), remove('a', ALL)], null);
});

test('B-17: read-only transactions, and which of them may be local', () => {
  const local: TxnOperation = { range: rangeRequest('a', { serializable: true }) };
  const remote: TxnOperation = { range: rangeRequest('a') };
  assert.equal(isReadOnly(txnRequest([], [local], [remote])), true);
  assert.equal(isReadOnly(txnRequest([], [local], [put('a')])), false);
  assert.equal(isReadOnly(txnRequest([], [nested([])])), false);
  assert.equal(isReadOnly(txnRequest([], [remove('a')])), false);
  assert.equal(isSerializable(txnRequest([], [local], [local])), true);
  assert.equal(isSerializable(txnRequest([], [local], [remote])), false);
  assert.equal(isSerializable(txnRequest([compare('a', 'version', 'equal')], [])), false);
});

test('only an empty transaction as the last operation marks a transaction as wide', () => {
  const comparing = { txn: txnRequest([compare('a', 'version', 'equal')], []) };
  const lasts = [nested([]), put('b'), nested([put('b')]), nested([], [put('b')]), comparing];
  assert.deepEqual(
    lasts.map((last) => isWide(nested([put('a'), last]))),
    [true, false, false, false, false],
  );
  assert.deepEqual([nested([nested([]), put('a')]), nested([]), put('a')].filter(isWide), []);
});

test("[safety] a put's TTL of 0 or less is refused, unless it only fills the field beside a lease", () => {
  const ttlOf = (fields: object): unknown => {
    const { request } = decodeRequest('kv.put', Buffer.from(JSON.stringify({ key: 'k', ...fields })));
    return request.op === 'kv.put' && request.body.ttl_ms;
  };
  for (const fields of [{ ttl: 0 }, { ttl_ms: 0 }, { ttl: -1 }, { ttl_ms: -1 }, { ttl: 0, lease: '0' }])
    assert.throws(() => ttlOf(fields), /it must be above 0/);
  const accepted = [{}, { ttl: null }, { ttl: 0, lease: '7' }, { ttl_ms: 0, ignore_lease: true }, { ttl_ms: 1 }];
  assert.deepEqual(accepted.map(ttlOf), [0, 0, 0, 0, 1]);
});

/** B-12 as etcd words it, in quadratic time: the keys that a list writes, or null for a duplicate. */
function writesOf(operations: readonly TxnOperation[]): { puts: string[]; deletes: string[][] } | null {
  const text = (bytes: Uint8Array): string => String.fromCharCode(...bytes);
  const puts: string[] = [];
  const deletes = operations.flatMap((op) => ('delete' in op ? [[op.delete.key, op.delete.range_end].map(text)] : []));
  const add = (key: string): boolean =>
    !puts.includes(key) &&
    !deletes.some(([from = '', to]) => (to ? key >= from && key < to : key === from)) &&
    puts.push(key) > 0;
  for (const operation of operations) {
    if (!('txn' in operation)) continue;
    const [success, failure] = [writesOf(operation.txn.success), writesOf(operation.txn.failure)];
    if (success === null || failure === null || ![...new Set([...success.puts, ...failure.puts])].every(add))
      return null;
    deletes.push(...success.deletes, ...failure.deletes);
  }
  return operations.every((op) => !('put' in op) || add(text(op.put.key))) ? { puts, deletes } : null;
}

test('B-12: random nested transactions are judged as the plain rule judges them', () => {
  const random = makeRandom(12);
  const key = (): string => String.fromCharCode(97 + random(20));
  const list = (depth: number): TxnOperation[] =>
    Array.from({ length: random(4) }, () => {
      if (depth > 0 && random(2) === 0) return nested(list(depth - 1), list(depth - 1));
      return random(4) > 0 ? put(key()) : remove(key(), [key(), '', ALL][random(3)]);
    });
  let duplicates = 0;
  for (let round = 0; round < 5_000; round++) {
    const operations = list(3);
    const isDuplicate = writesOf(operations) === null;
    expectList(operations, isDuplicate ? 'DuplicateKey' : null);
    duplicates += Number(isDuplicate);
  }
  assert.ok(duplicates > 500 && duplicates < 4_500, `${duplicates} had duplicates`);
});

test('B-12: 130,000 nested deletes and as many puts are checked, and the one duplicate among them is found', () => {
  let keys = 0;
  const tree = (depth: number, leaf: () => TxnOperation): TxnOperation =>
    depth === 0 ? leaf() : nested(Array.from({ length: 19 }, () => tree(depth - 1, leaf)));
  const wide = [tree(4, () => remove(`d${keys}`, `d${keys++}z`)), tree(4, () => put(`p${keys++}`))];
  expectList(wide, null);
  expectList([...wide, put('d77777')], 'DuplicateKey');
});
