/** In a running node, a failure names its actor, whether that is a class or a plain chart. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { originOfFailure } from '../../../actors/shared/errors.js';
import { DamagedStateError } from '../../../store/errors.js';
import { MvccStore } from '../../../store/mvcc.js';
import { start } from '../requests/limits/limited-cluster.js';

for (const [method, origin] of [
  ['apply', { actor: 'apply', message_type: 'apply' }],
  ['flush', { actor: 'state', message_type: 'writeFailed' }],
] as const) {
  test(`an error in the store's ${method} names the ${origin.actor} actor, and still leads to a repair`, async (t) => {
    const { mock } = t.mock.method(MvccStore.prototype, method);
    const { cluster, client, run } = await start(t, {});
    const error = new DamagedStateError('a row is damaged');
    mock.mockImplementationOnce(() => Promise.reject(error));
    await run(client.kv.put('a', '1'));
    await cluster.until(() => originOfFailure(error) !== undefined, 5_000);
    assert.deepEqual(originOfFailure(error), origin);
    await run(client.kv.put('a', '2'));
  });
}
