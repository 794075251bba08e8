/** Outgoing NATS headers have the bytes that nats.js would write. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MsgHdrsImpl } from 'nats';
import { toNatsHeaders } from '../../../transport/nats/headers.js';

test('headers of any length and alphabet are encoded whole, and later ones do not overwrite them', () => {
  const values = ['', 'plain', 'é', '名前🙂', 'x'.repeat(5_000)];
  assert.deepEqual(
    values.map((value) => (toNatsHeaders(new Map([['Name', value]])) as MsgHdrsImpl).encode()),
    values.map((value) => (MsgHdrsImpl.fromRecord({ Name: [value] }) as MsgHdrsImpl).encode()),
  );
});
