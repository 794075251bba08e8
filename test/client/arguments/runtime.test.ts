/** A runtime that is too old is told so at the start. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';

test('connect and testCluster say which Node.js they need', async (t) => {
  const descriptor = Object.getOwnPropertyDescriptor(Map.prototype, 'getOrInsert') ?? {};
  Reflect.deleteProperty(Map.prototype, 'getOrInsert');
  t.after(() => Object.defineProperty(Map.prototype, 'getOrInsert', descriptor));
  const refusal = { code: 'FailedPrecondition', message: /^Quorate needs Node\.js 26 or newer/ };
  await assert.rejects(connect('nats://127.0.0.1:1'), refusal);
  await assert.rejects(testCluster(), refusal);
});
