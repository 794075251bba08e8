/** Users at the etcd API of `quorate test-server`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startServer } from '../../test-kit/test-server/running-server.js';
import { below, bytes, Caller, DENIED, enableAuth, NOBODY } from './calls.js';

test('the test server checks calls, watchers and locks that wait', async (t) => {
  const server = await startServer();
  t.after(() => server.child.kill());
  const nobody = new Caller(new URL(server.endpoint).host);
  await enableAuth(nobody, { app: 'app/' });
  const [app, name] = [await nobody.logIn('app'), bytes('app/lock')];
  assert.equal(await nobody.outcome('Put', { key: name }), NOBODY);
  assert.equal(await app.outcome('Put', { key: bytes('other') }), DENIED);
  const held = await app.call('Lock', { name });
  const queue = app.open('Watch', { create_request: below('app/lock/') });
  t.after(() => queue.close());
  await queue.next();
  const waiting = app.call('Lock', { name });
  await queue.next();
  await app.call('Unlock', held);
  await app.call('Unlock', await waiting);
});
