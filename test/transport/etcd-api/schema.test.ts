/** All protobuf messages are encoded by one writer, which must keep nothing of an earlier message. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMessage, messageType } from '../../../transport/etcd-api/schema.js';

const range = messageType('etcdserverpb.RangeResponse');

test('a message is not affected by later ones, nor by an earlier one that failed', () => {
  const unreadable = {
    get version(): never {
      throw new RangeError('within a nested message');
    },
  };
  assert.throws(() => encodeMessage(range, { kvs: [{ version: 1 }, unreadable] }), RangeError);
  const first = encodeMessage(range, { count: 1 });
  const second = encodeMessage(range, { count: 2 });
  assert.deepEqual([first.toHex(), second.toHex()], ['2001', '2002']);
});
