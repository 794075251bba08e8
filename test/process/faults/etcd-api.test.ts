/** The etcd API without a leader or without NATS: it answers with etcd's status codes, and then recovers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Etcd3, type IKeyValue } from 'etcd3';
import { status } from '@grpc/grpc-js';
import { connect } from '../../../client/index.js';
import { messageType } from '../../../transport/etcd-api/schema.js';
import { answerOf, cut, framed, openSession, type RawSession } from '../../transport/etcd-api/raw-client.js';
import { startTestEtcdApi } from '../support/etcd-api.js';
import { withCluster } from '../support/with-cluster.js';
import { freePorts } from '../support/ports.js';
import { until } from '../../support/until.js';

const ports = await freePorts(3);
const urlOf = (name: string) => `http://127.0.0.1:${ports[Number(name.slice(1)) - 1]}`;
const cluster = await withCluster({ flags: (name) => ({ 'listen-client-urls': urlOf(name) }) });
const etcdApi = await startTestEtcdApi(cluster);
cluster.beforeStop(() => etcdApi.close());
const session = await openSession(etcdApi.port);
cluster.beforeStop(() => session.close());

const message = (type: string, fields: object): Buffer =>
  framed(Buffer.from(messageType(`etcdserverpb.${type}`).encode(fields).finish()));
const put = () => message('PutRequest', { key: Buffer.from('k'), value: Buffer.from('v') });
const PUT = '/etcdserverpb.KV/Put';
const withLeader = { hasleader: 'true' };

async function outcomeOf(asked: ReturnType<RawSession['say']>): Promise<readonly [number | null, string]> {
  const answer = await asked;
  return [answer.status, answer.message];
}

/** As etcd's Go client reads in its transactional memory: once linearizably, then at that revision from any member. */
test('a serializable read at a revision that its member has not seen yet is answered all the same', async () => {
  const key = 'a2V5';
  const ask = async (url: string, path: string, body: object) => {
    const answer = await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
    return (await answer.json()) as { readonly header?: { readonly revision: string }; readonly error?: string };
  };
  for (let round = 0; round < 10; round++) {
    const { header } = await ask(etcdApi.url, 'kv/put', { key, value: key });
    const read = { key, serializable: true, revision: header?.revision };
    for (const url of cluster.names.map(urlOf)) {
      assert.equal((await ask(url, 'kv/range', read)).error, undefined);
      assert.equal((await ask(url, 'kv/txn', { success: [{ request_range: read }] })).error, undefined);
    }
  }
  const future = await ask(etcdApi.url, 'kv/range', { key, serializable: true, revision: '1000000' });
  assert.equal(future.error, 'etcdserver: mvcc: required revision is a future revision');
});

test('without a quorum calls end in time, require-leader calls fail at once, and a watch goes on', async () => {
  const client = new Etcd3({ hosts: etcdApi.url });
  const watcher = await client.watch().prefix('w').create();
  const seen = new Promise<string>((resolve) =>
    watcher.once('put', ({ value }: IKeyValue) => resolve(value.toString())),
  );
  const watching = session.open('/etcdserverpb.Watch/Watch', withLeader);
  const silent = ['Watch/Watch', 'Lease/LeaseKeepAlive'].map((path) =>
    session.open(`/etcdserverpb.${path}`, withLeader),
  );
  const strict = [watching, ...silent].map(answerOf);
  watching.write(message('WatchRequest', { create_request: { key: Buffer.from('w') } }));
  await new Promise((resolve) => watching.once('data', resolve));
  await client.put('before').value('kept');
  // It has heard that this is committed: alone it would never learn of it.
  assert.equal(await firstPutAt('n3', 'before'), 'kept');
  await cluster.kill('n1');
  await cluster.kill('n2');
  await untilLeaderless('n3');
  const [wanted, late, ...over] = await Promise.all([
    outcomeOf(session.say(PUT, put(), withLeader)),
    outcomeOf(session.say(PUT, put(), { 'grpc-timeout': '500m' })),
    ...strict.map(outcomeOf),
  ]);
  for (const outcome of over) assert.deepEqual(outcome, [status.UNAVAILABLE, 'etcdserver: no leader']);
  assert.deepEqual(wanted, [status.UNAVAILABLE, 'etcdserver: no leader']);
  assert.equal(late[0], status.DEADLINE_EXCEEDED, late[1]);
  const [code, text] = await outcomeOf(session.say(PUT, put()));
  assert.equal(code, status.UNAVAILABLE, text);
  assert.match(text, /^etcdserver: (no leader|request timed out)/);
  const ownStatus = await fetch(`${urlOf('n3')}/v3/maintenance/status`, { method: 'POST', body: '{}' });
  assert.equal(ownStatus.status, 200, 'a status needs nobody to check its caller');
  assert.equal(await firstPutAt('n3', 'before'), 'kept');
  await Promise.all([cluster.start('n1'), cluster.start('n2')]);
  await client.put('w1').value('back');
  assert.equal(await seen, 'back');
  await watcher.cancel();
  client.close();
});

test('a watch that wants a leader waits while the cluster is away and starts, and loses nothing', async () => {
  const client = await connect({ servers: cluster.servers, clusterName: cluster.clusterName, timeoutMs: Infinity });
  try {
    const watching = session.open('/etcdserverpb.Watch/Watch', withLeader);
    const over = answerOf(watching);
    const sees = (text: string) =>
      new Promise<void>((resolve) => watching.on('data', (part: Buffer) => void (part.includes(text) && resolve())));
    const began = once(watching, 'data');
    const [first, last] = [sees('away/before'), sees('away/last')];
    const asked = { key: Buffer.from('away/'), range_end: Buffer.from('away0') };
    watching.write(message('WatchRequest', { create_request: asked }));
    await began;
    await client.kv.put('away/before', '');
    await first;
    await Promise.all(cluster.names.map((name) => cluster.kill(name)));
    cluster.launch('n1');
    // It says so once it has been alone for longer than an election takes.
    await assert.rejects(client.kv.get('away/'), { message: 'etcdserver: no leader' });
    await Promise.all([cluster.start('n2'), cluster.start('n3')]);
    for (const key of ['away/after', 'away/last']) await client.kv.put(key, '', { timeoutMs: 20_000 });
    await Promise.race([last, over]);
    cut(watching);
    const { message: text, bodies } = await over;
    const seen = bodies.flatMap((body) => {
      const { events } = messageType('etcdserverpb.WatchResponse').decode(body) as unknown as WatchResponse;
      return events.map(({ kv }) => Buffer.from(kv.key).toString());
    });
    assert.deepEqual([text, seen], ['', ['away/before', 'away/after', 'away/last']]);
  } finally {
    await client.close();
  }
});

interface WatchResponse {
  readonly events: readonly { readonly kv: { readonly key: Uint8Array } }[];
}

/** A member that has just lost its leader counts on it for an election timeout. */
async function untilLeaderless(member: string): Promise<void> {
  await until(`${member} has no leader`, async () => {
    const answer = await fetch(`${urlOf(member)}/v3/maintenance/status`, { method: 'POST', body: '{}' });
    const { leader = '0' } = (await answer.json()) as { readonly leader?: string };
    return leader === '0';
  });
}

/** What a watch from the beginning delivers first, at the API server of a node. */
async function firstPutAt(member: string, key: string): Promise<string> {
  const client = new Etcd3({ hosts: urlOf(member) });
  const watcher = client.watch().key(key).startRevision('1').watcher();
  const [{ value }] = (await once(watcher, 'put')) as [IKeyValue];
  await watcher.cancel();
  client.close();
  return value.toString();
}

test('without NATS calls end in time, and are served again when it is back', async () => {
  await cluster.stopNats();
  const [code, text] = await outcomeOf(session.say(PUT, put()));
  assert.equal(code, status.UNAVAILABLE, text);
  assert.match(text, /^etcdserver: request timed out/);
  await cluster.startNats();
  const client = new Etcd3({ hosts: etcdApi.url });
  await until('a put succeeds', async () => {
    const [outcome, reason] = await outcomeOf(session.say(PUT, put()));
    assert.ok(outcome === status.OK || outcome === status.UNAVAILABLE, reason);
    return outcome === status.OK;
  });
  assert.equal(await client.get('k').string(), 'v');
  client.close();
});
