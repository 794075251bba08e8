/** What the client does in the background after a failure. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, createServiceRegistry, openView } from '../../../client/index.js';
import type { Clock } from '../../../common/base/clock.js';
import { start } from '../../actors/requests/limits/limited-cluster.js';

test('a refused update is not what a registration puts later', async (t) => {
  const { cluster, client, run } = await start(t, {});
  const registry = createServiceRegistry(client, 'api');
  const registration = await run(registry.register({ id: 'a', address: 'first' }));
  await run(registration.update({ address: 'second' }));
  await assert.rejects(run(registration.update({ address: 'x'.repeat(2_000_000) })), /too large/);
  await run(client.kv.delete('api/a'));
  await cluster.advance(2_000);
  assert.deepEqual(await run(registry.list()), [{ id: 'a', address: 'second' }]);
});

test('a view that waits for its next try leaves no timer when its client closes', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  const { cluster, client: writer, run } = await start(t, {});
  const { link, clock, random } = cluster.connect('viewer');
  const timers = new Set<unknown>();
  const counting: Clock = {
    ...clock,
    setTimeout: (call, delay_ms) => {
      const timer: unknown = clock.setTimeout(() => {
        timers.delete(timer);
        call();
      }, delay_ms);
      timers.add(timer);
      return timer;
    },
    clearTimeout: (timer) => {
      timers.delete(timer);
      clock.clearTimeout(timer);
    },
  };
  const client = await run(connect({ link, clock: counting, random }));
  await run(openView(client, '', { maxBytes: 1 }));
  for (let second = 0; second < 20; second++) {
    await run(writer.kv.put('key', ''));
    await cluster.advance(1_000);
  }
  await run(client.close());
  await cluster.advance(1);
  assert.equal(timers.size, 0);
});
