/** Users at the etcd API of nodes and a gateway: what etcd's clients rely on, and what their users have reported. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { gatewayBefore, type GatewayProcess, startGateway } from '../../transport/etcd-api/gateway-process.js';
import { startEtcdApis } from '../served.js';
import { addUser, below, bytes, Caller, DENIED, enableAuth, INVALID, NOBODY, passwordOf, postJson } from './calls.js';

let served: Awaited<ReturnType<typeof startEtcdApis>>;
let gateway: GatewayProcess;
/** The three nodes, then the gateway. */
let everywhere: readonly string[];
let nobody: Caller;
let root: Caller;
let app: Caller;
before(async () => {
  served = await startEtcdApis({ 'bcrypt-cost': '4' });
  gateway = await startGateway(gatewayBefore(served.cluster));
  everywhere = [...served.endpoints, `127.0.0.1:${gateway.port}`];
  nobody = new Caller(everywhere[0] ?? '');
});
after(async () => {
  await gateway.stop();
  await served.stop();
});

const key = bytes('app/a');
const jsonKey = { key: key.toString('base64') };
const ETCDS_TOKEN = 'sBfHkRmWzLpQaXcV.17';
const watchOf = (prefix: string) => ({ create_request: below(prefix) });
const reasonOf = (code: string, text: string): string => `rpc error: code = ${code} desc = etcdserver: ${text}`;

async function atEach(check: (endpoint: string) => Promise<void>): Promise<void> {
  for (const endpoint of everywhere) await check(endpoint);
}

/** A linearizable read makes a member apply all changes of rights so far. */
const catchUp = (): Promise<void> => atEach(async (at) => void (await nobody.at(at).outcome('Range', { key })));

test('while auth is disabled, a token is passed over, and a login is told so', () =>
  atEach(async (at) => {
    const stale = new Caller(at, { token: ETCDS_TOKEN });
    assert.equal(await stale.outcome('Put', { key }), 'ok');
    assert.equal(await stale.outcome('Range', { key }), 'ok');
    assert.match(await stale.outcome('Authenticate', { name: 'a', password: 'b' }), /^9 .* is not enabled$/);
  }));

test('enabling auth ends watch streams, and calls without a token are told that the name is empty', async () => {
  const streams = everywhere.map((at) => nobody.at(at).open('Watch', watchOf('app/')));
  for (const stream of streams) await stream.next();
  await enableAuth(nobody, { app: 'app/', other: 'other/', roleless: '' });
  [root, app] = [await nobody.logIn('root'), await nobody.logIn('app')];
  for (const stream of streams) {
    await assert.rejects(stream.next(), /14 UNAVAILABLE: etcdserver: user name is empty; log in/);
    stream.close();
  }
  await atEach(async (at) => {
    assert.equal(await nobody.at(at).outcome('AuthStatus'), 'ok');
    for (const method of ['Range', 'Put', 'MemberList', 'Status', 'Alarm', 'LeaseGrant'])
      assert.equal(await nobody.at(at).outcome(method, { key }), NOBODY, method);
    assert.equal(await nobody.at(at).outcome('Range', { key: bytes('\0'), keys_only: true, limit: 1 }), NOBODY);
    assert.equal(await postJson(at, 'cluster/member/list', {}), '400 etcdserver: user name is empty');
  });
});

test('a new token holds at once at every endpoint, in each place that can carry it', () =>
  atEach(async (at) => {
    const { token = '' } = (await nobody.logIn('app')).metadata;
    for (const metadata of [
      { token },
      { authorization: token },
      { authorization: `Bearer ${token}`, hasleader: 'true' },
    ])
      assert.equal(await new Caller(at, metadata).outcome('Put', { key }), 'ok');
    assert.equal(await postJson(at, 'kv/range', jsonKey, token), '200 ok');
    assert.equal(await postJson(at, 'kv/put', jsonKey, `Bearer ${token}`), '200 ok');
  }));

test("a token that is etcd's or altered is invalid, and does not hinder a login", () =>
  atEach(async (at) => {
    for (const token of [ETCDS_TOKEN, (app.metadata['token'] ?? '').replace('.app.', '.root.')]) {
      const stale = new Caller(at, { token });
      for (const method of ['Range', 'Put', 'Status']) assert.equal(await stale.outcome(method, { key }), INVALID);
      assert.equal(await postJson(at, 'kv/range', jsonKey, token), '401 etcdserver: invalid auth token');
      assert.equal(await postJson(at, 'lease/keepalive', { ID: 1 }, token), '401 etcdserver: invalid auth token');
      const stream = stale.open('Watch', watchOf('app/'));
      const { watch_id, created, canceled, cancel_reason } = await stream.next();
      const reason = reasonOf('Unauthenticated', 'invalid auth token');
      assert.deepEqual([watch_id, created, canceled, cancel_reason], ['-1', true, true, reason]);
      stream.send({ progress_request: {} });
      assert.equal((await stream.next()).canceled, false, 'the stream goes on');
      stream.close();
      assert.equal(await (await stale.logIn('app')).outcome('Range', { key }), 'ok');
    }
  }));

test('B-86: health is open, the status needs a user, and administration needs root', async () => {
  const roleless = await nobody.logIn('roleless');
  await atEach(async (at) => {
    assert.deepEqual(await (await fetch(`http://${at}/health`)).json(), { health: 'true', reason: '' });
    assert.equal(await nobody.at(at).outcome('Check'), 'ok');
    for (const method of ['Status', 'Alarm', 'MemberList']) assert.equal(await roleless.at(at).outcome(method), 'ok');
    for (const method of ['Compact', 'Defragment', 'Hash', 'HashKV', 'UserList', 'AuthDisable'])
      assert.equal(await app.at(at).outcome(method, { revision: 1 }), DENIED, method);
    for (const action of ['ACTIVATE', 'DEACTIVATE'])
      assert.equal(await app.at(at).outcome('Alarm', { action }), DENIED);
    assert.equal(await root.at(at).outcome('Alarm', { action: 'DEACTIVATE' }), 'ok');
    await assert.rejects(app.at(at).open('Snapshot', {}).next(), { message: DENIED });
    const snapshot = root.at(at).open('Snapshot', {});
    await snapshot.next();
    snapshot.close();
  });
  const { cluster } = served;
  await cluster.untilOutput(() =>
    cluster.names.some((name) => /kv\.compact.*app.*request denied/.test(cluster.output(name))),
  );
});

test('every page of a range stream is read as its caller', async () => {
  const success = Array.from({ length: 30 }, (_, at) => ({ request_put: { key: bytes(`app/page/${at}`) } }));
  await app.call('Txn', { success });
  await atEach(async (at) => {
    const pages = app.at(at).open('RangeStream', below('app/page/'));
    await pages.next();
    await pages.next();
    pages.close();
    await assert.rejects(app.at(at).open('RangeStream', below('other/')).next(), { message: DENIED });
  });
});

test('watchers that share a stream to a member keep their own rights, and lose them alone', async () => {
  await atEach(async (at) => {
    const perm = { permType: 'READ', ...below('lent/') };
    await root.call('RoleGrantPermission', { name: 'app', perm });
    await catchUp();
    const first = root.at(at).open('Watch', watchOf('other/'));
    await first.next();
    const anonymous = nobody.at(at).open('Watch', watchOf('other/'));
    assert.equal((await anonymous.next()).cancel_reason, reasonOf('InvalidArgument', 'user name is empty'));
    const stream = app.at(at).open('Watch', watchOf('app/'));
    for (const prefix of ['lent/', 'other/']) stream.send(watchOf(prefix));
    const [own, lent, refused] = [await stream.next(), await stream.next(), await stream.next()];
    const reason = reasonOf('PermissionDenied', 'permission denied');
    assert.deepEqual(
      [own.canceled, lent.canceled, refused.watch_id, refused.cancel_reason],
      [false, false, '-1', reason],
    );
    await root.call('RoleRevokePermission', { role: 'app', ...below('lent/') });
    await root.call('Put', { key: bytes('lent/a') });
    const lost = await stream.next();
    assert.deepEqual([lost.watch_id, lost.canceled, lost.cancel_reason], [lent.watch_id, true, reason]);
    await app.call('Put', { key, value: bytes(at) });
    assert.equal(String((await stream.next()).events[0]?.kv.value), at);
    for (const each of [first, anonymous, stream]) each.close();
  });
});

test('B-87: a lock that waits, an election and its observer act as their caller', () =>
  atEach(async (at) => {
    const [user, name] = [app.at(at), bytes(`app/lock/${at}`)];
    const held = await user.call('Lock', { name });
    const queue = user.open('Watch', watchOf(`app/lock/${at}/`));
    await queue.next();
    const waiting = user.call('Lock', { name });
    await queue.next();
    await user.call('Unlock', held);
    await user.call('Unlock', await waiting);
    const observer = user.open('Observe', { name });
    await user.call('Campaign', { name, value: bytes('won') });
    assert.equal(String((await observer.next()).kv.value), 'won');
    for (const method of ['Lock', 'Campaign', 'Leader'])
      assert.match(await user.outcome(method, { name: bytes('other/lock') }), /etcdserver: permission denied$/);
    await assert.rejects(user.open('Observe', { name: bytes('other/lock') }).next(), { message: DENIED });
    for (const each of [queue, observer]) each.close();
  }));

test('a user with an empty password cannot log in until it gets one', async () => {
  const name = 'certified';
  await root.call('UserAdd', { name, password: '' });
  for (const password of ['', 'x'])
    assert.match(await nobody.outcome('Authenticate', { name, password }), /authentication failed/);
  await root.call('UserChangePassword', { name, password: passwordOf(name) });
  await nobody.logIn(name);
});

test('another user leaves a token valid, and a new password ends it at once', async () => {
  await addUser(root, 'passing', 'passing/');
  const passing = await nobody.logIn('passing');
  const own = { key: bytes('passing/a') };
  await addUser(root, 'unrelated', '');
  await atEach(async (at) => assert.equal(await passing.at(at).outcome('Put', own), 'ok'));
  await root.call('UserChangePassword', { name: 'passing', password: 'another' });
  await atEach(async (at) => {
    for (const method of ['Range', 'Put']) assert.equal(await passing.at(at).outcome(method, own), INVALID);
  });
});

test("a lease expires after root's password has changed, and auth was disabled and enabled", async () => {
  const { ID } = await app.call('LeaseGrant', { TTL: 5 });
  const stream = app.open('Watch', watchOf('app/leased'));
  await stream.next();
  await app.call('Put', { key: bytes('app/leased'), lease: ID });
  await root.call('UserChangePassword', { name: 'root', password: passwordOf('root') });
  root = await nobody.logIn('root');
  await root.call('AuthDisable');
  await nobody.call('AuthEnable');
  for (let events = 0; events < 2;) events += (await stream.next()).events.length;
  stream.close();
  assert.equal(await app.outcome('LeaseTimeToLive', { ID }), INVALID);
  [root, app] = [await nobody.logIn('root'), await nobody.logIn('app')];
  assert.equal((await app.call('LeaseTimeToLive', { ID })).TTL, '-1');
});

test('hundreds of logins at once are all answered, beside other calls and without an election', async () => {
  const { leader } = await app.call('Status');
  const logIn = (at: string, password: string) => postJson(at, 'auth/authenticate', { name: 'app', password });
  const logins = Array.from({ length: 200 }, (_, at) =>
    logIn(everywhere[at % 4] ?? '', at % 3 ? passwordOf('app') : 'x'),
  );
  assert.equal(await app.outcome('Put', { key }), 'ok');
  for (const [at, outcome] of (await Promise.all(logins)).entries())
    assert.match(outcome, at % 3 ? /^200 ok/ : /^400 .*authentication failed/);
  assert.equal((await app.call('Status')).leader, leader);
});

test('no password or token is in an error or a log', async () => {
  const body = `{"name":"app","password":${passwordOf('app')}}`;
  const response = await fetch(`http://${nobody.endpoint}/v3/auth/authenticate`, { method: 'POST', body });
  const logs = served.cluster.names.map((name) => served.cluster.output(name));
  assert.equal(response.status, 400);
  assert.doesNotMatch([await response.text(), ...logs, ...gateway.said].join('\n'), /app-sec|-secret|q1\.p/);
});
