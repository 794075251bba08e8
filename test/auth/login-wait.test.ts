/** How long a login at the etcd API waits, and with which error it ends. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ErrorName, errorOf, errors } from '../../common/api/errors.js';
import { waitingLogin } from '../../transport/etcd-api/auth/login-wait.js';
import type { Caller } from '../../transport/etcd-api/service-types.js';
import { follow } from '../client/client-of.js';
import { manualClock } from '../client/manual-clock.js';

/** The outcome of a login whose attempts fail for half a minute. */
async function outcome(failure: ErrorName, hasLeader: boolean, given: Partial<Caller> = {}): Promise<string> {
  const clock = manualClock();
  const until_ms = clock.now_ms() + 30_000;
  const attempt = () => (clock.now_ms() < until_ms ? Promise.reject(errorOf(failure)) : Promise.resolve({}));
  const caller = { remaining_ms: Infinity, signal: new AbortController().signal, ...given } as Caller;
  const login = waitingLogin(attempt, { knowsLeader: () => Promise.resolve(hasLeader) }, clock)({} as never, caller);
  const followed = follow(login);
  await clock.pass(31_000);
  return followed.error?.message ?? login.then(() => 'ok');
}

test('a login waits for its turn, and within its deadline for a leader', async () => {
  assert.equal(await outcome('Timeout', true), 'ok');
  assert.equal(await outcome('RequestTooManyRequests', true), 'ok');
  assert.equal(await outcome('RequestTooManyRequests', true, { requireLeader: true }), 'ok');
  assert.equal(await outcome('NoLeader', false, { remaining_ms: 60_000 }), 'ok');
});

test("without a deadline and a leader, it ends with a text that is not one of etcd's", async () => {
  assert.match(await outcome('Timeout', false), /^etcdserver: request timed out; a login needs a leader/);
});

test('it ends with a wrong password, its deadline, its client, and the leader that it requires', async () => {
  assert.equal(await outcome('AuthFailed', true), errors.AuthFailed.message);
  assert.equal(await outcome('Timeout', true, { remaining_ms: 1_000 }), errors.Timeout.message);
  assert.equal(await outcome('Timeout', true, { signal: AbortSignal.abort() }), errors.Timeout.message);
  assert.equal(await outcome('NoLeader', false, { requireLeader: true }), errors.NoLeader.message);
});
