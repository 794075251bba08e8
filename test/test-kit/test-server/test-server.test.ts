/** `quorate test-server` as a test in another language uses it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { after, test } from 'node:test';
import { readOptions } from '../../../test-kit/test-server/options.js';
import { until } from '../../support/until.js';
import { callJson, openStream, startServer } from './running-server.js';

const server = await startServer('--seed=7');
const { post, state, endpoint } = server;
after(() => server.child.kill());

const scenario = (name: string, run: () => Promise<void>): void =>
  void test(name, { timeout: 60_000 }, () => post('reset').then(run));

const key = btoa('job');
const grant = async (url: string, TTL = 30): Promise<string> => (await callJson(url, 'lease/grant', { TTL })).ID;
const leaseIds = async () => (await state()).leases?.map(({ id }) => id);
const watch = (url: string) => openStream(url, 'Watch', { create_request: { key } });
const put = async (url: string, lease = '0') =>
  assert.equal((await callJson(url, 'kv/put', { key, lease })).error, undefined);

async function session(name: string) {
  const { url } = await post(`endpoint?name=${name}`);
  const ID = await grant(url);
  const lock = () => callJson(url, 'lock/lock', { name: key, lease: ID });
  return { url, ID, lock, ...(await openStream(url, 'Lease', { ID })) };
}

scenario('a lease ends when its time has passed, and the event is sent before the answer', async () => {
  const id = await grant(endpoint);
  await put(endpoint, id);
  const watcher = await watch(endpoint);
  assert.equal((await post('advance', '{"by": "29s"}')).now_ms, 29_000);
  assert.deepEqual((await state()).leases, [{ id, ttl_ms: 30_000, remaining_ms: 1_000, keys: ['job'], kept_by: null }]);
  await post('advance', 'by=1100ms');
  server.child.kill('SIGSTOP');
  // Only what was written before the answer can arrive now.
  const stuck = once(AbortSignal.timeout(20_000), 'abort').then(() => undefined);
  const response = await Promise.race([watcher.next(), stuck]);
  server.child.kill('SIGCONT');
  assert.equal(response?.events[0]?.type, 'DELETE');
});

scenario('a client that is cut off loses its lock, and the other keeps its session', async () => {
  const [a, b] = [await session('a'), await session('b')];
  await a.lock();
  const waiting = b.lock();
  await post('advance?by=1m');
  assert.equal((await leaseIds())?.length, 2);
  await post('cut-off?target=a');
  await post('advance?by=31s');
  assert.equal((await a.next()).TTL, '0');
  assert.equal(atob((await waiting).key), `job/${BigInt(b.ID).toString(16)}`);
  assert.deepEqual(await leaseIds(), [b.ID]);
  await post('heal');
  await put(a.url);
});

scenario('a paused client learns of its loss only when it goes on', async () => {
  const a = await session('a');
  let isTold = false;
  const lost = a.next().finally(() => (isTold = true));
  await post('pause?target=a');
  await post('advance?by=31s');
  assert.deepEqual([await leaseIds(), isTold], [[], false]);
  await post('heal?target=a');
  assert.equal((await lost).TTL, '0');
});

scenario("expire ends the session of a lock's holder in no time", async () => {
  const [a, b] = [await session('default'), await session('default')];
  await a.lock();
  const waiting = b.lock();
  const { lease, now_ms } = await post('expire?key=job');
  assert.deepEqual([lease, now_ms, (await a.next()).TTL, (await waiting).error], [a.ID, 0, '0', undefined]);
});

scenario('a lease is renewed until its stream closes or it is abandoned, or because the test asks', async () => {
  const [closed, abandoned] = [await session('a'), await session('a')];
  const [renewedOnce, kept] = [await grant(closed.url), await grant(closed.url)];
  await callJson(closed.url, 'lease/keepalive', { ID: renewedOnce });
  closed.stream.end();
  await closed.ended;
  await post(`abandon?lease=${abandoned.ID}`);
  await post(`keep?lease=0x${BigInt(kept).toString(16)}`);
  await post('advance?by=31s');
  assert.deepEqual(
    (await state()).leases?.map(({ id, kept_by }) => [id, kept_by]),
    [[kept, 'a']],
  );
});

scenario('calls and watches get through the loss of any member without an advance', async () => {
  const watcher = await watch(endpoint);
  for (const fault of ['kill?target=leader', 'cut-off?target=n1', 'pause?target=n2', 'restart?target=n3']) {
    await post(fault);
    await put(endpoint);
    assert.equal((await watcher.next()).events[0]?.type, 'PUT');
    await post('heal');
  }
});

scenario('a fault alone elects nobody', async () => {
  const { target, leader } = await post('kill?target=leader');
  assert.equal(leader, null);
  assert.ok(![null, target].includes((await post('advance?until=leader')).leader));
});

scenario('leases are listed and ended beside a former leader that is paused', async () => {
  const ids = await Promise.all([1, 2, 3, 4].map(() => grant(endpoint)));
  await post('pause?target=leader');
  await post('advance?until=leader');
  for (const id of ids) {
    assert.ok((await leaseIds())?.includes(id));
    await post(`expire?lease=${id}`);
  }
  assert.deepEqual(await leaseIds(), []);
});

scenario('a write to a slow disk moves the time', async () => {
  await post('reset?members=1');
  await post('slow-disk?target=leader&sync=300ms');
  await put(endpoint);
  assert.ok((await state()).now_ms >= 150);
});

scenario('without a quorum calls fail at their real deadline, move no time and are not applied later', async () => {
  const watcher = await watch(endpoint);
  await post('cut-off?target=follower');
  await post('kill?target=leader');
  const { now_ms, leader } = await post('advance?by=15s');
  assert.deepEqual(
    [leader, await leaseIds(), (await watcher.ended).message],
    [null, undefined, 'etcdserver: no leader'],
  );
  assert.match((await callJson(endpoint, 'kv/put', { key }, { 'grpc-timeout': '50m' })).error ?? '', /^etcdserver: /);
  await assert.rejects(post('advance?until=leader'), /409 no leader can be elected/);
  await assert.rejects(post('kill?target=leader'), /409 there is no leader/);
  await assert.rejects(post('expire?lease=1'), /409 no leader is reachable/);
  assert.equal((await callJson(endpoint, 'kv/range', { key, serializable: true })).error, undefined);
  assert.equal((await state()).now_ms, now_ms);
  await post('heal');
  const { error, count } = await callJson(endpoint, 'kv/range', { key });
  assert.deepEqual([error, count], [undefined, undefined]);
});

scenario("the member list leads back to the client's own endpoint", async () => {
  for (const url of [endpoint, (await post('endpoint?name=a')).url]) {
    const { members } = await callJson(url, 'cluster/member/list', {});
    assert.deepEqual(
      members.flatMap(({ clientURLs }) => clientURLs),
      [url, url, url],
    );
    assert.equal((await fetch(`${url}/health`)).status, 200);
  }
});

scenario('a reset interrupts an advance and leaves nothing, and a seed repeats the cluster', async () => {
  const fresh = await post('reset?seed=5');
  const id = await grant(endpoint);
  await put(endpoint);
  const a = await session('a');
  const interrupted = assert.rejects(post('advance?by=365d'), /409 the cluster was reset/);
  await until('its clock runs', async () => (await state()).now_ms !== 0);
  assert.deepEqual(await post('reset?seed=5'), fresh);
  await Promise.all([interrupted, a.ended]);
  assert.equal(await grant(endpoint), id);
  assert.equal((await post('reset')).seed, 6);
  assert.notEqual(await grant(endpoint), id);
});

scenario('with authentication enabled, leases are kept, listed and ended, and a reset removes the users', async () => {
  const root = { name: 'root', password: 'r' };
  await callJson(endpoint, 'auth/user/add', root);
  await callJson(endpoint, 'auth/user/grant', { user: 'root', role: 'root' });
  await callJson(endpoint, 'auth/enable', {});
  assert.match((await callJson(endpoint, 'kv/put', { key })).error ?? '', /user name is empty/);
  const headers = { authorization: (await callJson(endpoint, 'auth/authenticate', root)).token };
  const { ID } = await callJson(endpoint, 'lease/grant', { TTL: 30 }, headers);
  await callJson(endpoint, 'kv/put', { key, lease: ID }, headers);
  await post('keep?key=job');
  await post('advance?by=5m');
  assert.deepEqual(await leaseIds(), [ID]);
  await post('expire?key=job');
  assert.deepEqual(await leaseIds(), []);
  await post('reset');
  await put(endpoint);
});

scenario('bad requests are refused with the reason, and change nothing', async () => {
  await put(endpoint);
  const before = await state();
  const refused: readonly (readonly [string, RegExp, string?])[] = [
    ['advance', /400 pass either by=15s or until=leader/],
    ['advance?by=15', /400 by is "15"; it must be a duration with a unit/],
    ['advance?by=-1s', /400 by is/],
    ['advance?by=400d', /400 by is/],
    ['advance?by=1s', /400 by is set twice/, 'by=2s'],
    [
      'advance?by=1s&constructor=1',
      /400 "constructor" is not a parameter of this request; valid parameters: by, until/,
    ],
    ['advance', /400 the body is not valid JSON/, '{"by":'],
    ['advance?by=1s', /413 /, ' '.repeat(70_000)],
    ['kill', /400 target is missing: expected the name of a member/],
    ['kill?target=default', /400 target is "default"; it must be n1, n2, n3/],
    ['heal?target=', /400 target is ""/],
    ['slow-disk?target=n1', /400 sync is missing/],
    ['endpoint?name=leader', /400 name is "leader"/],
    [`endpoint?name=a&port=${new URL(endpoint).port}`, /409 .*in use/],
    ['expire?key=job', /409 key "job" has no lease/],
    ['expire?key=other', /409 there is no key "other"/],
    ['keep?lease=12', /409 there is no lease 12/],
    ['expire', /400 .*in quotes/, '{"lease": 9007199254740993}'],
    ['reset?members=0', /400 members is "0"/],
    ['state', /405 \/state takes GET/],
    ['sleep', /404 .*POST \/advance/],
  ];
  for (const [path, reason, body] of refused) await assert.rejects(post(path, body), reason, path);
  assert.deepEqual(await state(), before);
});

scenario('a web page cannot control it', async () => {
  const statusOf = async (method: string, headers: Record<string, string>) => {
    const sent = request(`${server.control}/advance?by=1s`, { method, headers, agent: false }).end();
    return ((await once(sent, 'response')) as [IncomingMessage])[0].resume().statusCode;
  };
  const pages = [
    { origin: 'null' },
    { origin: server.control },
    { 'sec-fetch-site': 'cross-site' },
    { host: 'a.test' },
  ];
  for (const headers of pages) assert.equal(await statusOf('POST', headers), 403);
  assert.equal(await statusOf('GET', {}), 405);
  assert.equal((await state()).now_ms, 0);
});

test('it listens beyond loopback only when told to, and then needs a host that clients can dial', () => {
  const read = (flags: Record<string, string>) => () => readOptions({ flags, environment: {} });
  assert.throws(read({ host: '0.0.0.0' }), /--insecure-listen/);
  assert.throws(read({ host: '::', 'insecure-listen': 'true' }), /--advertise-host/);
  assert.throws(read({ host: 'localhost:80' }), /without a port/);
  assert.equal(read({ host: '::1' })()['advertise-host'], '[::1]');
});

scenario('it stops cleanly on request, and with its standard input', async () => {
  const other = await startServer('--members=1');
  other.child.stdin.end();
  const watcher = await watch(endpoint);
  await post('pause?target=default');
  await post('stop');
  await watcher.ended;
  assert.deepEqual([await server.ended, await other.ended], ['exit code 0: ', 'exit code 0: ']);
});
