/** How an API server renews tokens, and what it makes of a refusal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf } from '../../../common/api/errors.js';
import { ANONYMOUS, type Principal, userBy } from '../../../common/api/principal.js';
import { writeToken } from '../../../common/auth/tokens.js';
import { guardLogins } from '../../../transport/etcd-api/auth/login-guard.js';
import { createLogins, Login } from '../../../transport/etcd-api/auth/logins.js';
import { cancelReason, refusalFor } from '../../../transport/etcd-api/auth/refusals.js';
import { noopListener, type Service, type Streaming } from '../../../transport/etcd-api/service-types.js';
import { manualClock, turn } from '../../client/manual-clock.js';

const TTL_MS = 60_000;

function serverOf(capacity?: number) {
  const clock = manualClock();
  const issue = (name = 'app') =>
    writeToken({ user: userBy('certificate', name), expires_ms: clock.now_ms() + TTL_MS }, () => 'signature');
  const cluster = { renewals: 0, extended: [] as Principal[], error: null as Error | null, issues: true };
  const renew = () => {
    cluster.renewals++;
    const token = cluster.issues ? issue() : '';
    return cluster.error ? Promise.reject(cluster.error) : Promise.resolve({ token, ttl_ms: TTL_MS });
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

test('a renewal that brings no token leaves the last one in use', async () => {
  const { clock, issue, cluster, use } = serverOf();
  const given = issue();
  cluster.issues = false;
  const login = use(given);
  login.hold();
  await turn();
  assert.equal(login.token, given);
  cluster.issues = true;
  await clock.pass(TTL_MS / 2);
  const renewed = issue();
  cluster.issues = false;
  await clock.pass(TTL_MS);
  assert.equal(login.token, renewed);
});

test('a token may follow `Bearer`, and gets no login if it is foreign or the server has closed', () => {
  const { issue, cluster, logins, use } = serverOf();
  const token = issue();
  assert.equal(use(`Bearer ${token}`), use(token));
  assert.equal(use(''), ANONYMOUS);
  assert.deepEqual(use('Bearer foreign'), { type: 'token', token: 'foreign' });
  logins.close();
  assert.deepEqual([use(token), cluster.renewals], [{ type: 'token', token }, 1]);
});

test("a client's token is extended at once if it is old, and again and again while a stream holds it", async () => {
  const { clock, issue, cluster, use } = serverOf();
  const token = issue();
  await clock.pass(TTL_MS / 4 + 1);
  const login = use(token);
  await login.ready;
  assert.equal(cluster.extended.length, 1);
  login.hold();
  await clock.pass(TTL_MS);
  assert.deepEqual(cluster.extended, Array(3).fill({ type: 'token', token }));
});

test('calls and streams wait for the first renewal, and go on with its token', async () => {
  const seen: string[] = [];
  const note = ({ principal }: Pick<Streaming, 'principal'>) => seen.push((principal as Login).token);
  const method = (_: unknown, caller: Pick<Streaming, 'principal'>) => Promise.resolve({ count: note(caller) });
  const Watch = (streaming: Streaming) => ({ ...noopListener, received: () => void note(streaming) });
  const service: Service = { name: 'Any', unary: { Put: method, Lock: method }, streams: { Watch } };
  const { unary, streams } = guardLogins(service, undefined);
  const { clock, issue, use } = serverOf();
  const token = issue();
  clock.stall(1_000);
  const caller = { principal: use(token), pause: () => undefined, resume: () => undefined } as unknown as Streaming;
  for (const name of ['Put', 'Lock']) void unary[name]?.({} as never, caller);
  streams['Watch']?.(caller).received({} as never);
  await turn();
  assert.deepEqual(seen, [issue(), issue(), issue()]);
});

test('a login whose token is refused is forgotten, and its release does not disturb its successor', async () => {
  const { clock, issue, cluster, use } = serverOf();
  const token = issue();
  const first = use(token);
  const release = first.hold();
  await turn();
  cluster.error = errorOf('InvalidAuthToken');
  await clock.pass(TTL_MS / 2);
  cluster.error = null;
  const second = use(token);
  assert.notEqual(second, first);
  release();
  first.end();
  assert.equal(use(token), second);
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

test("a watcher's refusal has the text of Go's gRPC error, and other errors keep their own", () => {
  const [denied, compacted] = [errorOf('PermissionDenied'), errorOf('Compacted')];
  assert.equal(cancelReason(denied), `rpc error: code = PermissionDenied desc = ${denied.message}`);
  assert.equal(cancelReason(compacted), compacted.message);
  assert.equal(refusalFor(userBy('certificate', 'anna'), denied), denied);
});
