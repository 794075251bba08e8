/** How an API server renews tokens, and what it makes of a refusal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf } from '../../../common/api/errors.js';
import { ANONYMOUS, type Principal, userBy } from '../../../common/api/principal.js';
import { writeToken } from '../../../common/auth/tokens.js';
import { guardLogins } from '../../../transport/etcd-api/auth/login-guard.js';
import { createLogins, Login } from '../../../transport/etcd-api/auth/logins.js';
import { refusalFor } from '../../../transport/etcd-api/auth/refusals.js';
import { noopListener, type Service, type Streaming } from '../../../transport/etcd-api/service-types.js';
import { manualClock, turn } from '../../client/manual-clock.js';

const TTL_MS = 60_000;

function serverOf(capacity?: number) {
  const clock = manualClock();
  const issue = (name = 'app') =>
    writeToken({ user: userBy('certificate', name), expires_ms: clock.now_ms() + TTL_MS }, () => 'signature');
  const cluster = { renewals: 0, extended: [] as Principal[], error: null as Error | null };
  const renew = () => {
    cluster.renewals++;
    return cluster.error ? Promise.reject(cluster.error) : Promise.resolve({ token: issue(), ttl_ms: TTL_MS });
  };
  const logins = createLogins(clock, { renew, extend: (principal) => void cluster.extended.push(principal) }, capacity);
  return { clock, issue, cluster, logins, use: (token: string) => logins.principalOf(token) as Login };
}

test('calls cost no request: a token is renewed at half of its TTL, and extended only when it is used', async () => {
  const { clock, issue, cluster, use } = serverOf();
  const token = issue();
  const login = use(token);
  await login.ready;
  for (let call = 0; call < 100; call++) assert.equal(use(token), login);
  await clock.pass(TTL_MS / 2);
  assert.deepEqual([cluster.renewals, cluster.extended, login.token], [2, [], issue()]);
  use(token);
  use(token);
  assert.deepEqual(cluster.extended, [{ type: 'token', token }]);
});

test('an unused login ends after its TTL, and one that a stream holds does not', async () => {
  const { clock, issue, cluster, use } = serverOf();
  const token = issue();
  const login = use(token);
  const release = login.hold();
  await clock.pass(10.25 * TTL_MS);
  release();
  await clock.pass(TTL_MS - 1);
  assert.equal(use(token), login);
  await clock.pass(TTL_MS);
  assert.notEqual(use(token), login);
  await clock.pass(2 * TTL_MS);
  const { renewals } = cluster;
  await clock.pass(10 * TTL_MS);
  assert.equal(cluster.renewals, renewals);
});

test('a call that waits, or a stream, holds its login until it ends, however and whenever that is', async () => {
  const method = (outcome: Promise<object>) => outcome;
  const Watch = () => ({ ...noopListener, received: () => undefined });
  const service = { name: 'Any', unary: { Lock: method, Campaign: method }, streams: { Watch } } as Service;
  const { unary, streams } = guardLogins(service, undefined);
  for (const name of ['Lock', 'Campaign', 'Watch']) {
    for (const isRenewed of [false, true]) {
      for (const fails of [false, true]) {
        const { issue, use } = serverOf();
        const principal = use(issue());
        if (isRenewed) await principal.ready;
        const caller = { principal, pause: () => undefined, resume: () => undefined } as unknown as Streaming;
        const outcome = turn().then(() => (fails ? Promise.reject(errorOf('Canceled')) : {}));
        const stream = streams[name]?.(caller);
        const call = unary[name]?.(outcome as never, caller);
        assert.ok(principal.isHeld, name);
        stream?.closed();
        await Promise.allSettled([outcome, call]);
        assert.ok(!principal.isHeld, name);
      }
    }
  }
});

test('a renewal is repeated while the cluster is away, and not after a refusal or when the server closes', async () => {
  const { clock, issue, cluster, logins, use } = serverOf();
  cluster.error = errorOf('NoLeader');
  const login = use(issue());
  login.hold();
  await clock.pass(5_000);
  cluster.error = null;
  await clock.pass(1_000);
  assert.equal(login.token, issue());
  cluster.error = errorOf('InvalidAuthToken');
  await clock.pass(TTL_MS / 2);
  cluster.error = null;
  use(issue('other')).hold();
  logins.close();
  const { renewals } = cluster;
  await clock.pass(2 * TTL_MS);
  assert.equal(cluster.renewals, renewals);
});

test('a full table gives up its oldest login, but none that a stream holds', async () => {
  const { issue, use } = serverOf(2);
  const [held, oldest] = [use(issue('held')), use(issue('oldest'))];
  held.hold();
  await turn();
  assert.ok(!(use(issue('a')) instanceof Login));
  assert.ok(use(issue('b')) instanceof Login);
  assert.equal(use(issue('held')), held);
  assert.notEqual(use(issue('oldest')), oldest);
});

test("the refusal of a member's token for a certificate names the clocks", () => {
  const user = userBy('certificate', 'anna');
  assert.match(String(refusalFor(user, errorOf('InvalidAuthToken'))), /their clocks differ/);
  assert.deepEqual(refusalFor(user, errorOf('UserEmpty')), errorOf('NoLeader'));
});

test('a refused token is a timeout if an earlier attempt may have been applied', () => {
  for (const name of ['InvalidAuthToken', 'UserEmpty'] as const) {
    assert.deepEqual(refusalFor(ANONYMOUS, errorOf(name, true)), errorOf('Timeout', true));
    assert.deepEqual(refusalFor(ANONYMOUS, errorOf(name)), errorOf(name));
  }
});
