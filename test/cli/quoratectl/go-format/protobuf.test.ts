/** `-w protobuf`: the encoded bytes, read back without the schema. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMessage } from '../../../../cli/quoratectl/output/protobuf.js';
import { decodeFields } from '../decode-protobuf.js';

test('numbers of every size come back, a negative one as its two’s complement', () => {
  for (const ID of [1n, 127n, 128n, 300n, 2n ** 53n + 1n, 2n ** 64n - 1n]) {
    assert.deepEqual(decodeFields(encodeMessage('Member', { ID })).get(1), [ID]);
  }
  const fields = decodeFields(encodeMessage('LeaseGrantResponse', { ID: -2n, TTL: -1 }));
  assert.deepEqual([fields.get(2), fields.get(3)], [[2n ** 64n - 2n], [2n ** 64n - 1n]]);
});

test('zero and empty fields are left out, but a message that is set is not', () => {
  assert.equal(encodeMessage('Member', { ID: 0n, name: '', peerURLs: [], isLearner: false }).length, 0);
  const prev_kv = { key: new Uint8Array(0), version: 0 };
  assert.deepEqual([...encodeMessage('PutResponse', { header: undefined, prev_kv })], [0x12, 0]);
});

test('each item of a list is a field of its own, an empty one too', () => {
  assert.deepEqual([...encodeMessage('Member', { peerURLs: ['a', ''] })], [0x1a, 1, 0x61, 0x1a, 0]);
  assert.deepEqual([...encodeMessage('LeaseLeasesResponse', { leases: [{ ID: 5n }, {}] })], [0x12, 2, 8, 5, 0x12, 0]);
});
