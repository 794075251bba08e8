/** Requests whose few bytes would become too many objects are refused before they are decoded, in every encoding. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encode } from '@msgpack/msgpack';
import protobuf from 'protobufjs';
import { limits } from '../../../common/limits.js';
import { decodeMessage } from '../../../transport/etcd-api/grpc-methods.js';
import { parse as parseJson } from '../../../transport/etcd-api/json/json-stream.js';
import { messageType } from '../../../transport/etcd-api/schema.js';
import { parse } from '../../../transport/wire/values.js';

const type = messageType('etcdserverpb.TxnRequest');
const readers: readonly ((txn: object) => unknown)[] = [
  (txn) => decodeMessage(type, Buffer.from(type.encode(txn).finish())),
  (txn) => parseJson(JSON.stringify(txn)),
  (txn) => parse('txn', Buffer.from(JSON.stringify(txn))),
  (txn) => parse('txn', encode(txn)),
];

test('too many nested values are refused, and as many brackets in a text are not', () => {
  const compare = Array<object>(1_000).fill({});
  const many = { success: Array<object>(limits.request_values_max / 2_000).fill({ request_txn: { compare } }) };
  const text = { success: [{ request_put: { value: '[{,"\\A'.repeat(limits.request_values_max) } }] };
  for (const read of readers) assert.throws(() => read(many), /etcdserver: request is too large/);
  for (const read of readers.slice(1)) read(text);
  assert.throws(() => readers[1]?.({ endsInBackslash: '\\', ...many }), /request is too large/);
  readers[0]?.({
    success: [{ request_put: { value: Buffer.alloc(1_000_000, 0x0a00) } }, ...many.success.slice(0, 10)],
  });
});

test('a transaction that is nested too deeply gets the error of every other interface', () => {
  const within = (tag: number, inner: Uint8Array) =>
    protobuf.Writer.create()
      .uint32((tag << 3) | 2)
      .bytes(inner)
      .finish();
  let bytes: Uint8Array = new Uint8Array();
  for (let depth = 0; depth < 200; depth++) bytes = within(2, within(4, bytes));
  assert.throws(() => decodeMessage(type, Buffer.from(bytes)), /too many operations in txn request/);
});

test('a field of the wrong wire type hides no values from the count', () => {
  const compare = Array<object>(limits.request_values_max).fill({});
  const many = type.encode({ compare }).finish();
  // The key of a comparison comes as a number. Taken for a length, it would cover all that follows.
  const key = protobuf.Writer.create()
    .uint32(3 << 3)
    .uint32(many.length)
    .finish();
  const request = Buffer.concat([Buffer.from([(1 << 3) | 2, key.length]), key, many]);
  assert.throws(() => decodeMessage(type, request), /etcdserver: request is too large/);
});
