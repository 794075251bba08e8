/** etcd's messages as JSON, and JSON values that follow each other, without a server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { QuorateError } from '../../../common/api/errors.js';
import { fromJson, toJson } from '../../../transport/etcd-api/json/json-codec.js';
import { createJsonCutter, parse } from '../../../transport/etcd-api/json/json-stream.js';
import { fromId, toCount, toId, toNumber } from '../../../transport/etcd-api/int64.js';
import { messageType } from '../../../transport/etcd-api/schema.js';

const refused = (work: () => unknown, text: RegExp): void => {
  assert.throws(work, (error: unknown) => error instanceof QuorateError && text.test(error.message));
};

test('64-bit numbers keep every bit on both ways', () => {
  for (const id of [0n, 1n, -1n, 2n ** 63n - 1n, -(2n ** 63n), 0x1234_5678_9abc_def0n]) {
    assert.equal(toId(fromId(id)), id);
    const type = messageType('etcdserverpb.LeaseRevokeRequest');
    assert.equal(toId((type.decode(type.encode({ ID: fromId(id) }).finish()) as never)['ID']), id);
  }
  const member = messageType('etcdserverpb.Member');
  const id = 2n ** 64n - 1n;
  assert.equal(toId((member.decode(member.encode({ ID: fromId(id) }).finish()) as never)['ID']), id);
  assert.equal(toNumber('watch_id', fromId(-5n)), -5);
  assert.equal(toNumber('watch_id', fromId(2n ** 53n - 1n)), 2 ** 53 - 1);
  refused(() => toNumber('watch_id', fromId(2n ** 53n)), /^quorate: watch_id is 9007199254740992; it must be/);
  const bounds = [2n ** 63n - 1n, -(2n ** 63n), 7n, -7n].map((value) => toCount(fromId(value)));
  assert.deepEqual(bounds, [Number.MAX_SAFE_INTEGER, -Number.MAX_SAFE_INTEGER, 7, -7]);
});

test('requests are read with both kinds of names, and what is not known is passed over', () => {
  const json = { key: 'Zm9v', rangeEnd: 'Zm8=', limit: '7', sort_order: 'DESCEND', keysOnly: true, nothing: 1 };
  const message = fromJson('etcdserverpb.RangeRequest', json);
  assert.deepEqual(Buffer.from(message['key'] as Uint8Array).toString(), 'foo');
  assert.deepEqual(Buffer.from(message['range_end'] as Uint8Array).toString(), 'fo');
  assert.equal(toNumber('limit', message['limit'] as never), 7);
  assert.deepEqual([message['sort_order'], message['keys_only'], message['count_only']], [2, true, false]);
});

test('what a field cannot be is refused with its name, its value and what it takes', () => {
  const range = (json: unknown) => () => fromJson('etcdserverpb.RangeRequest', json);
  refused(range({ key: '#' }), /key is "#"; it must be bytes in base64/);
  refused(range({ key: 5 }), /key is 5; it must be bytes in base64/);
  refused(range({ limit: 'many' }), /limit is "many"; it must be a whole number/);
  refused(range({ limit: 1.5 }), /limit is 1.5; it must be a whole number/);
  refused(range({ limit: '9223372036854775808' }), /it must be a signed 64-bit integer/);
  refused(range({ sort_order: 'UP' }), /sort_order is "UP"; it must be one of NONE, ASCEND, DESCEND/);
  refused(range({ serializable: 'yes' }), /serializable is "yes"; it must be true or false/);
  refused(range([]), /\[\] given; it must be an object/);
  const txn = { success: [{ request_put: { key: 'a', value: '*' } }] };
  refused(() => fromJson('etcdserverpb.TxnRequest', txn), /success\[0\]\.request_put\.key is "a"/);
  refused(() => fromJson('etcdserverpb.MoveLeaderRequest', { targetID: '-1' }), /an unsigned 64-bit/);
});

test('numbers are taken as numbers and as text, as long as they are whole, and keep every digit', () => {
  const limitOf = (text: string) =>
    toId(fromJson('etcdserverpb.RangeRequest', parse(`{"limit":${text}}`))['limit'] as never);
  const same = ['500', '500.0', '5e2', '5E+2', '5000e-1', '"500"', '"500.0"', '"5e2"', '"0500"'];
  for (const text of same) assert.equal(limitOf(text), 500n, text);
  for (const text of ['1e18', '"1e18"', '1000000000000000000.0']) assert.equal(limitOf(text), 10n ** 18n, text);
  assert.equal(limitOf('12345678901234567.0'), 12_345_678_901_234_567n);
  assert.equal(limitOf('1.2345678901234567e16'), 12_345_678_901_234_567n);
  for (const text of ['0', '-0', '0.0', '"-0"', '"0e9"']) assert.equal(limitOf(text), 0n, text);
  for (const text of ['5.5', '"5.5"', '1e-1', '""', '" 5"', '"+5"', '"0x5"', '"1e9999"', '1e19', 'true', '[5]']) {
    refused(() => limitOf(text), /^quorate: limit is .*; it must be a /);
  }
  refused(() => fromJson('etcdserverpb.RangeRequest', parse('{"key":1234567890123456789}')), /bytes in base64/);
  refused(() => fromJson('etcdserverpb.RangeRequest', parse('{"key":{"a":1234567890123456789}}')), /bytes in base64/);
});

test('bytes are taken in both alphabets, padded or not, with line breaks', () => {
  const keyOf = (key: string) => {
    const message = fromJson('etcdserverpb.RangeRequest', { key });
    return Buffer.from(message['key'] as Uint8Array).toString('latin1');
  };
  for (const key of ['/+8=', '/+8', '_-8=', '_-8', '/+8=\n', '/+8\r\n', '/+\n8='])
    assert.equal(keyOf(key), '\xff\xef', key);
  for (const key of ['/+8 ', 'A', '/+8=\t', '*']) refused(() => keyOf(key), /it must be bytes in base64/);
});

test('a field of an enumeration takes its names and their numbers, and nothing else that an object has', () => {
  const orderOf = (sort_order: unknown) => fromJson('etcdserverpb.RangeRequest', { sort_order })['sort_order'];
  assert.deepEqual(['DESCEND', 2, 99].map(orderOf), [2, 2, 99]);
  for (const word of ['2', 'descend', 'constructor', 'toString', '__proto__', '', 2.5, 2 ** 31, true]) {
    refused(() => orderOf(word), /it must be one of NONE, ASCEND, DESCEND, or its number/);
  }
});

test('what is given twice, or is two operations in one, is refused', () => {
  refused(
    () => fromJson('etcdserverpb.RangeRequest', { range_end: 'YQ==', rangeEnd: 'Yg==' }),
    /range_end is given twice, the second time as rangeEnd; give one of them/,
  );
  refused(
    () => fromJson('etcdserverpb.TxnRequest', { success: [{ request_put: {}, requestRange: {} }] }),
    /success\[0\]\.request_range and success\[0\]\.request_put cannot be used together/,
  );
  // `target` says which one counts.
  const compare = [{ target: 'VALUE', value: 'YQ==', version: '0' }];
  assert.equal((fromJson('etcdserverpb.TxnRequest', { compare })['compare'] as unknown[]).length, 1);
});

test('answers leave out what is zero, and have 64-bit numbers as text', () => {
  const message = {
    header: { cluster_id: fromId(2n ** 64n - 1n), revision: 5, raft_term: 0 },
    kvs: [{ key: Buffer.from('k'), value: Buffer.alloc(0), version: 1, lease: fromId(-2n) }],
    count: 0,
    more: false,
  };
  assert.deepEqual(toJson('etcdserverpb.RangeResponse', message), {
    header: { cluster_id: '18446744073709551615', revision: '5' },
    kvs: [{ key: 'aw==', version: '1', lease: '-2' }],
  });
});

test('values in a stream are cut where they end, wherever the text is cut', () => {
  const text = ' {"a":"}{\\"\\\\"} {"b":[{},{"c":"]"}]}\n{"d":{}}';
  const expected = [{ a: '}{"\\' }, { b: [{}, { c: ']' }] }, { d: {} }];
  for (let size = 1; size <= text.length; size++) {
    const cutter = createJsonCutter(1_000);
    const found: unknown[] = [];
    for (let at = 0; at < text.length; at += size) found.push(...cutter.add(text.slice(at, at + size)));
    cutter.end();
    assert.deepEqual(found, expected, `in pieces of ${size}`);
  }
});

test('64-bit numbers that are written as numbers keep every digit, and texts with digits stay as they are', () => {
  const id = 7_587_892_147_640_123_456n;
  const text = `{"lease":${id},"name":"a\\",1234567890123456789","limit": -${id}, "few":[12,1.5e3,${id}]}`;
  const expected = { lease: id, name: 'a",1234567890123456789', limit: -id, few: [12, 1500, id] };
  assert.deepEqual(parse(text), expected);
  assert.deepEqual(createJsonCutter(1_000).add(text), [expected]);
  const { ID } = fromJson('etcdserverpb.LeaseRevokeRequest', parse(`{"ID":${id}}`));
  assert.equal(toId(ID as never), id);
});

test('text that is no object, ends early or is too long is refused', () => {
  refused(() => createJsonCutter(100).add('nothing'), /"nothing" is not a JSON object/);
  refused(() => createJsonCutter(100).add('{bad}'), /invalid JSON/);
  refused(() => createJsonCutter(100).add(`{"a":"${'x'.repeat(100)}`), /limit 100 characters/);
  assert.equal(createJsonCutter(7).add('{"a":1} '.repeat(3)).length, 3, 'the limit is for each object');
  refused(() => ['{"a":"xx', 'xxxxxxxx'].forEach(createJsonCutter(10).add), /limit 10 characters/);
  const cutter = createJsonCutter(100);
  cutter.add('{"a":');
  refused(() => cutter.end(), /unexpected end of JSON/);
});

test('JSON that is endlessly nested, padded or quoted is refused as bad input, in linear time', () => {
  const read = (text: string) => () => fromJson('etcdserverpb.TxnRequest', parse(text));
  const nested = `${'{"success":[{"request_txn":'.repeat(20_000)}{}${'}]}'.repeat(20_000)}`;
  assert.throws(read(nested), /too many operations in txn request/);
  assert.throws(
    read(`{"compare":[{"key":${'['.repeat(50_000)}${']'.repeat(50_000)}}]}`),
    /key is \[{64}; it must be bytes/,
  );
  // In quadratic time, each of these would take an hour.
  assert.throws(read(`{"compare":[{"key":"${'='.repeat(3_000_000)}A"}]}`), /it must be bytes in base64/);
  assert.throws(read(`{"a":[1e1,"${'\\"'.repeat(1_000_000)}`), /invalid JSON/);
});
