/** What the calls of the etcd API ask of a scripted cluster, and which of them never reach it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { errorOf } from '../../../common/api/errors.js';
import { limits } from '../../../common/limits.js';
import { proclaim, release, resign } from '../../../common/operations/lock-transactions.js';
import { realClock } from '../../../server/system/clock.js';
import type { ClusterPort } from '../../../transport/etcd-api/cluster-port.js';
import { openEtcdServer } from '../../../transport/etcd-api/server.js';
import type { Request } from '../../../transport/ports/client-api.js';
import { inTime, until } from '../../support/until.js';
import { framed, openSession } from './raw-client.js';

const header = { cluster_id: 1n, member_id: 2n, revision: 3, raft_term: 4, raft_index: 5 };
const key = new TextEncoder().encode('job/7');

async function serve(t: TestContext, needsUsers = false) {
  /** By operation: the body of its result, or a whole answer without one. Other operations time out. */
  const bodies: Record<string, object> = {};
  const requests: Request[] = [];
  const request = (given: Request) => {
    const body = bodies[given.op];
    if (given.op !== 'maintenance.status') requests.push(given);
    if (body === undefined) return Promise.reject(errorOf('Timeout'));
    return Promise.resolve({ header, ...('truncated' in body ? body : { result: { op: given.op, body } }) });
  };
  const waiters: (() => void)[] = [];
  const contend = () => new Promise((resolve) => waiters.push(() => resolve({ header, key, revision: 3 })));
  const server = openEtcdServer({
    cluster: { request, contend } as unknown as ClusterPort,
    member: null,
    version: '3.6.0',
    request_bytes_max: 1_000,
    clock: realClock,
    otherwise: () => assert.fail('no page is requested'),
    onError: (error) => assert.ifError(error),
  });
  t.after(() => server.close(0));
  const listener = server.listener(null, { needsUsers }).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  const post = async (path: string, message: object): Promise<string> =>
    (await fetch(`http://127.0.0.1:${port}/v3/${path}`, { method: 'POST', body: JSON.stringify(message) })).text();
  /** The requests to the cluster that a call has caused. */
  const requestsOf = async (path: string, message: object): Promise<string[]> => {
    await post(path, message);
    return requests.splice(0).map(plain);
  };
  return { port, bodies, requests, waiters, post, requestsOf };
}

/** Does not tell a Buffer from other bytes. */
const plain = (request: Request): string =>
  JSON.stringify(request, function (this: Record<string, unknown>, name, value: unknown) {
    const given = this[name];
    return given instanceof Uint8Array ? given.toHex() : typeof value === 'bigint' ? String(value) : value;
  });

test('[safety] a listener that needs users is closed in each protocol while auth is disabled', async (t) => {
  const { port, bodies, requests, post } = await serve(t, true);
  bodies['auth.status'] = { enabled: false };
  const session = await openSession(port);
  t.after(() => session.close());
  for (const reply of [
    await post('auth/enable', {}),
    await text(session.open('/v3/auth/enable', { 'content-type': 'application/json' }).end('{}')),
    (await session.say('/etcdserverpb.Auth/AuthEnable', framed(Uint8Array.of()))).message,
  ]) {
    assert.match(reply, /this URL serves nobody/);
  }
  assert.ok(requests.every(({ op }) => op === 'auth.status'));
});

test('a read that is too large is refused', async (t) => {
  const { requests, post } = await serve(t);
  assert.match(await post('kv/range', { key: new Uint8Array(1_001).toBase64() }), /request is too large/);
  assert.deepEqual(requests, []);
});

test('a write whose result is no longer kept reports its gist', async (t) => {
  const { bodies, post } = await serve(t);
  bodies['kv.delete'] = { truncated: true, deleted: 2 };
  assert.match(await post('kv/deleterange', { key: key.toBase64() }), /was applied .* deleted keys: 2/);
});

test("[safety] Unlock deletes only a contender's key, and leaves any other to the leader", async (t) => {
  const { bodies, requestsOf } = await serve(t);
  const both = [plain({ op: 'kv.txn', body: release(key) }), plain({ op: 'lock.unlock', body: { key } })];
  for (const succeeded of [true, false]) {
    bodies['kv.txn'] = { succeeded };
    assert.deepEqual(await requestsOf('lock/unlock', { key: key.toBase64() }), both.slice(0, succeeded ? 1 : 2));
  }
});

test('Proclaim and Resign pass on the whole proof, and one without a lease keeps the key’s', async (t) => {
  const { requestsOf } = await serve(t);
  for (const lease of [7n, undefined]) {
    const proof = { key, rev: 3, lease: lease ?? 0n };
    const message = { leader: { key: key.toBase64(), rev: 3, lease: Number(proof.lease) }, value: 'AQ==' };
    const proclaimed = plain({ op: 'kv.txn', body: proclaim(proof, Uint8Array.of(1), lease) });
    assert.deepEqual(await requestsOf('election/proclaim', message), [proclaimed]);
    assert.deepEqual(await requestsOf('election/resign', message), [plain({ op: 'kv.txn', body: resign(proof) })]);
  }
});

test('only so many calls wait for locks, and one that has won leaves its place', async (t) => {
  t.mock.property(limits as { contenders_max: number }, 'contenders_max', 1);
  const { waiters, post } = await serve(t);
  const lock = () => post('lock/lock', { name: 'am9i', lease: 7 });
  for (let round = 0; round < 2; round++) {
    const first = lock();
    const win = await until('it waits', () => waiters.pop(), { max_ms: 20_000, every_ms: 1 });
    const second = lock();
    assert.match(await inTime('the second is refused', second, { max_ms: 20_000 }), /too many requests/);
    win();
    assert.match(await first, /"key"/);
  }
});

test('alarms are listed although no member can check the user, but not disarmed', async (t) => {
  const { bodies, post, requests } = await serve(t);
  bodies['maintenance.status'] = { errors: [], alarms: [] };
  assert.match(await post('maintenance/alarm', { action: 'GET' }), /"header"/);
  assert.match(await post('maintenance/alarm', { action: 'DEACTIVATE' }), /timed out/);
  assert.deepEqual(
    requests.map(({ op }) => op),
    ['cluster.list', 'auth.rolelist'],
  );
});
