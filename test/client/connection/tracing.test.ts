/** The `onCall` hook: where it runs, what it is told, and that it cannot harm a call. */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { test } from 'node:test';
import { type CallHook, type CallInfo, connect } from '../../../client/index.js';
import { follow } from '../client-of.js';
import { manualClock, turn } from '../manual-clock.js';
import { scriptedLink } from '../scripted-link.js';

async function hooked(onCall: CallHook) {
  const link = scriptedLink();
  const clock = manualClock();
  return { link, clock, client: await connect({ link, clock, onCall }) };
}

test('calls that share a batch begin and end in the contexts of their own callers', async () => {
  const caller = new AsyncLocalStorage<string>();
  const seen: string[] = [];
  const { client, link } = await hooked(({ key }) => {
    seen.push(`${caller.getStore()} begins ${key}`);
    return (error) => seen.push(`${caller.getStore()} ends with ${error}`);
  });
  const calls = ['a', 'b'].map((name) => caller.run(name, () => client.namespace('app/').kv.get(name)));
  await turn();
  assert.equal(link.sent.length, 1);
  link.sent[0]?.answerAll();
  await Promise.all(calls);
  assert.deepEqual(seen, ['a begins app/a', 'b begins app/b', 'a ends with undefined', 'b ends with undefined']);
});

test('the hook gets each call once with its error, and no value, password or automatic renewal', async () => {
  const ended: [CallInfo, string | undefined][] = [];
  const { client, clock } = await hooked((call) => (error) => ended.push([call, error?.code]));
  follow(client.kv.put('line\nbreak', 'secret'));
  follow(client.auth.userAdd('ann', 'secret'));
  client.lease.keepAlive(1n);
  await clock.pass(1_500);
  await client.close();
  await turn();
  assert.deepEqual(ended, [
    [{ operation: 'kv.put', key: 'line\\x0abreak' }, 'Canceled'],
    [{ operation: 'auth.useradd' }, 'Canceled'],
  ]);
});

test('a hook that fails harms no call, and causes one warning', async (t) => {
  const warn = t.mock.method(process, 'emitWarning', () => undefined);
  const throwing = () => assert.fail('broken');
  const rejecting = () => Promise.reject(new Error('broken'));
  const hooks: unknown[] = [throwing, rejecting, () => throwing, () => rejecting, () => 7];
  for (const hook of hooks) {
    const { client, link } = await hooked(hook as CallHook);
    const call = client.kv.get('k');
    await turn();
    link.sent[0]?.answerAll();
    assert.deepEqual((await call).kvs, []);
  }
  assert.equal(warn.mock.callCount(), 1);
});
