/** The buffer writer gives the bytes of protobufjs's own writer, for every message of the schema. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import protobuf from 'protobufjs';
import { fromId } from '../../../transport/etcd-api/int64.js';
import { encodeMessage } from '../../../transport/etcd-api/protobuf-writer.js';
import { type Message, messageType } from '../../../transport/etcd-api/schema.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';

const chance = createChance(1);
const edges = [0, 7, 14, 28, 31, 32, 35, 52].flatMap((bits) => [2 ** bits - 1, 2 ** bits, -(2 ** bits)]);
const longs = [...edges, ...[2n ** 63n - 1n, 2n ** 63n, 2n ** 64n - 1n, 2n ** 31n].map(fromId)];
const samples: Readonly<Record<string, readonly unknown[]>> = {
  bool: [true, false],
  string: ['', 'text', 'größe 🙂'],
  bytes: [0, 1, 125, 126, 127, 128, 16_380, 16_384].map((size) => Buffer.alloc(size, 'abc')),
  uint32: [0, 128, 2 ** 31, 2 ** 32 - 1],
  int64: longs,
  uint64: longs,
};

function sampleOf(type: protobuf.Type, depth: number): Message {
  const valueOf = ({ resolvedType, type: name }: protobuf.Field): unknown => {
    if (resolvedType instanceof protobuf.Type) return depth > 4 ? {} : sampleOf(resolvedType, depth + 1);
    return chance.pick(resolvedType === null ? (samples[name] ?? assert.fail(`no sample of ${name}`)) : [0, 1, -1]);
  };
  const listOf = (field: protobuf.Field) => Array.from({ length: chance.pick([0, 1, 3]) }, () => valueOf(field));
  const fields = type.fieldsArray.filter(() => chance.pick([true, true, false]));
  return Object.fromEntries(fields.map((field) => [field.name, field.repeated ? listOf(field) : valueOf(field)]));
}

const typesIn = ({ nestedArray }: protobuf.NamespaceBase): readonly protobuf.Type[] =>
  nestedArray.flatMap((each) => {
    if (each instanceof protobuf.Type) return [each];
    return each instanceof protobuf.Namespace ? typesIn(each) : [];
  });

const range = messageType('etcdserverpb.RangeResponse');
const assertSame = (type: protobuf.Type, message: Message): void =>
  assert.ok(encodeMessage(type, message).equals(type.encode(message).finish()), type.fullName);

test('random messages of every type', () => {
  const types = typesIn(range.root);
  assert.ok(types.length > 90);
  for (const type of types) for (let round = 0; round < 30; round++) assertSame(type, sampleOf(type, 0));
});

test('messages that outgrow the buffer at any byte', () => {
  const large = Buffer.alloc(3 * 1024 * 1024, 'abc');
  for (let size = 512 * 1024 - 40; size <= 512 * 1024; size++) {
    assertSame(range, { kvs: [{ value: large.subarray(0, size) }, {}, { lease: -1 }], count: 3 });
  }
  assertSame(range, { kvs: [{ version: 1 }, { value: large }, { version: 1 }] });
});

test('a message is not affected by later ones, nor by an earlier one that failed', () => {
  assert.throws(() => encodeMessage(range, { kvs: [{ version: 1 }, null] }));
  const first = encodeMessage(range, { count: 1 });
  encodeMessage(range, { count: 2 });
  assert.equal(first.toString('hex'), '2001');
});
