/** Long answers of etcd's services have the same bytes as in one go, for gRPC and as JSON. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyValue, TxnResult } from '../../../common/api/store-types.js';
import { revision } from '../../../common/raft-types.js';
import { realClock } from '../../../server/system/clock.js';
import { textsOf } from '../../../transport/etcd-api/json/gateway.js';
import { toJson } from '../../../transport/etcd-api/json/json-codec.js';
import { isLong, writeLong } from '../../../transport/etcd-api/long-responses.js';
import { Pacer } from '../../../transport/etcd-api/pacer.js';
import { type Message, messageType } from '../../../transport/etcd-api/schema.js';
import { writeDelete, writePut, writeRange, writeTxn } from '../../../transport/etcd-api/services/kv-responses.js';
import { HeldMessages } from '../../../transport/held-messages.js';
import { LongList, writeLater } from '../../../transport/wire/long-lists.js';

const pairs = (count: number, bytes: number): readonly KeyValue[] =>
  Array.from({ length: count }, (_, n) => ({
    key: new TextEncoder().encode(`k${n}`),
    create_revision: 1,
    mod_revision: n + 1,
    version: 1,
    value: new Uint8Array(bytes).fill(n),
    lease: BigInt(n % 2),
  }));

const at = revision(7);
const header = { cluster_id: { low: 1, high: 2, unsigned: false }, member_id: 5, revision: 7, raft_term: 3 };
const long = { revision: at, kvs: pairs(3_000, 10), more: true, count: 4_000 };
const short = { revision: at, kvs: pairs(3, 10), more: false, count: 3 };
const txn: TxnResult = {
  revision: at,
  succeeded: true,
  responses: [
    { range: short },
    { range: long },
    { txn: { revision: at, succeeded: false, responses: [{ range: long }] } },
  ],
};

/** The message with every list in it as it would be where it is short. */
function inOneGo(value: unknown): unknown {
  if (value instanceof LongList) return Array.from({ length: value.length }, (_, n) => inOneGo(value.at(n)));
  if (Array.isArray(value)) return value.map(inOneGo);
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, inOneGo(each)]));
}

const large = pairs(1, 100_001)[0] as KeyValue;
const put = { revision: at, prev_kv: large, lease: 0n };
const medium = { range: { ...short, kvs: pairs(2, 50_000) } };

const messages: readonly (readonly [name: string, message: Message])[] = [
  ['RangeResponse', writeRange(header, long)],
  ['RangeResponse', writeRange(header, { ...long, kvs: pairs(3, 1_000_000) })],
  ['DeleteRangeResponse', writeDelete(header, { revision: at, deleted: 2_000, prev_kvs: pairs(2_000, 0) })],
  ['TxnResponse', writeTxn(header, txn)],
  ['RangeResponse', writeRange(header, { ...short, kvs: [...short.kvs, large, ...short.kvs] })],
  ['TxnResponse', writeTxn(header, { ...txn, responses: [{ put }, { put }] })],
  ['TxnResponse', writeTxn(header, { ...txn, responses: [medium, medium, medium] })],
  ['TxnResponse', writeTxn(header, { ...txn, responses: Array(1_001).fill({ txn: { ...txn, responses: [] } }) })],
  ['LeaseTimeToLiveResponse', { header, keys: writeLater(long.kvs, ({ key }) => key) }],
];

test('a long answer has the bytes that it would have in one go', async () => {
  for (const [name, message] of messages) {
    assert.ok(isLong(message), name);
    const type = messageType(`etcdserverpb.${name}`);
    const whole = inOneGo(message) as Message;
    let turns = 0;
    const written = await writeLong(type, message, async () => void turns++);
    assert.ok(Buffer.from(type.encode(whole).finish()).equals(Buffer.concat(written)), name);
    assert.ok(turns > 2, `${name} in ${turns} turns`);
    const text = [...textsOf(toJson(type.fullName.slice(1), message))].join('');
    assert.equal(text, JSON.stringify(toJson(type.fullName.slice(1), whole)), name);
  }
});

test('a short answer is no long one', () => {
  assert.ok(!isLong(writeRange(header, short)));
  assert.ok(!isLong(writeTxn(header, { ...txn, responses: [{ range: short }] })));
});

test('a large value is sent without a copy', async () => {
  const range = { ...short, kvs: [large] };
  for (const [name, message] of Object.entries({
    Range: writeRange(header, range),
    Put: writePut(header, put),
    DeleteRange: writeDelete(header, { revision: at, deleted: 1, prev_kvs: [large] }),
    Txn: writeTxn(header, { ...txn, responses: [{ txn: { ...txn, responses: [{ put }] } }] }),
  })) {
    assert.ok(isLong(message), name);
    const parts = await writeLong(messageType(`etcdserverpb.${name}Response`), message, () => Promise.resolve());
    assert.ok(parts.includes(large.value), name);
  }
});

test('long responses wait for their readers as far as the heap allows; a write is not called refused', async () => {
  const pacer = new Pacer(realClock, new HeldMessages(4_000_000));
  const sent = (): Promise<void> => Promise.resolve();
  await pacer.holding(writeRange(header, long), async () => {
    await assert.rejects(pacer.holding(writeRange(header, long), sent), /too many requests/);
    for (const succeeded of [true, false]) {
      const applied = new RegExp(`was applied at or before revision 7.* ${succeeded ? 'held' : 'failed'}$`);
      await assert.rejects(pacer.holding(writeTxn(header, { ...txn, succeeded }), sent), applied);
    }
    const deleted = writeDelete(header, { revision: at, deleted: 3_000, prev_kvs: long.kvs });
    await assert.rejects(pacer.holding(deleted, sent), /deleted keys: 3000$/);
    await pacer.holding(writeRange(header, { ...short, kvs: [large] }), sent);
  });
  await assert.rejects(
    pacer.holding(writeTxn(header, txn), () => Promise.reject(new Error('gone'))),
    /gone/,
  );
  await pacer.holding(writeRange(header, long), sent);
});

test('only while memory is scarce does a member hold one huge response at a time, and small ones beside it', () => {
  let isScarce = true;
  const held = new HeldMessages(192 * 2 ** 20, () => isScarce);
  const huge = { pairs: 200, bytes: 200 * 2 ** 20 };
  assert.ok(held.fits(huge));
  held.hold(huge);
  assert.ok(!held.fits(huge));
  assert.ok(held.fits({ pairs: 200, bytes: 2 ** 20 }));
  isScarce = false;
  assert.ok(held.fits(huge));
});
