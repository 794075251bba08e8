/** docs/reference/asyncapi.json agrees with a real cluster. Each operation needs a successful call here. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createInbox } from 'nats';
import { pause } from '../../../server/process/clock.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { temporaryDirectory } from '../../support/directories.js';
import { until } from '../../support/until.js';
import { type Body, DescribedClient, errorsOf, subjectOf } from './described-client.js';

const backups = temporaryDirectory();
const flags = (name: string) => ({
  'event-feed': 'true',
  'backup-dir': backups,
  archive: '1d',
  'bcrypt-cost': '4',
  ...(name !== 'n1' && { 'initial-cluster-state': 'existing' }),
});
const cluster = await withCluster({ nodes: 1, steadyLeader: true, flags });
const nats = await cluster.connectNats();
const client = new DescribedClient(nats);
const { call } = client;
const key = 'k';

test('keys, with their events in the feed', async () => {
  for await (const message of nats.subscribe(subjectOf('beat'), { max: 1 })) client.decode('beat', message);
  const events = nats.subscribe(subjectOf('events'), { max: 3 });
  await call(
    'kv.put',
    { key, value: { base64: '/w==' } },
    { 'Quorate-Request': `${'a'.repeat(32)}-1`, 'Quorate-Since': '1' },
  );
  await call('kv.put', { key, value: 'text', prev_kv: true, ttl: 600 });
  await call('kv.range', { key, sort_order: 'descend' });
  await call('kv.delete', { key, prev_kv: true });
  for await (const message of events) client.decode('events', message);
  await call('kv.txn', {
    compare: [{ key, target: 'version', result: 'less', version: 1 }],
    success: [{ put: { key } }, { delete: { key: 'other' } }, { txn: { success: [{ range: { key } }] } }],
  });
  await call('kv.history', { key });
  await call('kv.revision', { time_ms: Date.now() });
  await call('watch.history', { ranges: [{ key }], start_revision: 1, prev_kv: true });
  await call('kv.compact', { revision: 2 });
  await call('batch', { requests: [{ number: 1, op: 'kv.put', body: { key } }] });
  await call('batch.read', { requests: [{ number: 1, op: 'kv.range', body: {} }] });
});

test('a watch stream', async () => {
  const reply = createInbox();
  const stream = nats.subscribe(reply);
  const opening = { key, start_revision: 3, prev_kv: true, watch_id: 1, window_bytes: 65_536 };
  nats.publish(subjectOf('watch.create'), client.encode('watch.create', opening), { reply });
  // Each request is sent when the stream has shown the text before it.
  const steps: [string, Body][] = [
    ['"delete"', { create: { key, watch_id: 1 } }],
    ['"asked_id"', { progress: {} }],
    ['"watch_ids":[-1]', { cancel: { watch_id: 1 } }],
    ['"canceled":true', { acknowledge: { number: 1 } }],
    ['"heartbeat"', { end: {} }],
  ];
  for await (const message of stream) {
    client.decode('watch.create.reply', message);
    const [awaited = '', request = {}] = steps[0] ?? [];
    if (!message.string().includes(awaited)) continue;
    message.respond(client.encode('watch.control', request));
    steps.shift();
    if (steps.length === 0) break;
  }
});

test('leases, locks and elections', async () => {
  const { id } = await call('lease.grant', { ttl: 600 });
  const lock = await call('lock.lock', { name: 'lock', lease: id });
  await call('lease.keepalive', { id });
  await call('lease.keepalive', { ids: [id, 7] });
  await call('lease.timetolive', { id, keys: true });
  await call('lease.list');
  await call('lock.list', { prefix: 'lock' });
  await call('lock.unlock', { key: lock['key'] });
  const { leader } = await call('election.campaign', { name: 'boss', value: 'a', lease: id });
  await call('election.proclaim', { leader, value: 'b' });
  await call('election.leader', { name: 'boss' });
  await call('election.observe', { name: 'boss' });
  await call('election.resign', { leader });
  await call('lease.revoke', { id });
  await call('lease.timetolive', { id });
});

test('the requests that a program repeats', async () => {
  await call('kv.register', { key, value: 'x'.repeat(5_000), ttl: 600, renew: true });
  const { cursor } = await call('watch.follow', { key, cursor: '', max_bytes: 4_000 });
  await call('watch.follow', { key, cursor, wait_ms: 1 });
  await call('lock.hold', { name: 'lock', holder: 'a', ttl: 600, wait_ms: 1 });
  await call('lock.leave', { name: 'lock', holder: 'a' });
  await call('election.hold', { name: 'boss', holder: 'a', ttl: 600, value: 'a' });
  await call('election.leave', { name: 'boss', holder: 'a' });
});

test('maintenance and snapshots', async () => {
  const { leader } = await call('maintenance.status');
  await call('maintenance.moveleader', { target: leader });
  await call('maintenance.hashkv');
  await call('maintenance.defragment');
  const { id } = await call('snapshot.begin');
  await until('the snapshot is ready', async () => (await call('snapshot.read', { id }))['phase'] === 'ready');
  await call('snapshot.end', { id });
});

test('the schema and the cluster refuse the same requests', async () => {
  const cases = [
    ['kv.put', { key, vaule: '' }],
    ['kv.put', { key: { hex: '00' } }],
    ['kv.put', { key, lease: 'abc' }],
    ['kv.txn', { compare: [{ key, target: 'size' }] }],
    ['kv.txn', { success: [{ put: { key }, range: { key } }] }],
    ['kv.txn', { success: [{ txn: { failure: [{ range: { key, limit: '1' } }] } }] }],
  ] as const;
  for (const [operation, body] of cases) {
    assert.notDeepEqual(errorsOf(`${operation}.request`, body), []);
    const answer = await nats.request(subjectOf(operation), JSON.stringify(body), { timeout: 60_000 });
    assert.ok('error' in client.decode(`${operation}.reply`, answer));
  }
});

test('answers that are too large', async () => {
  for (const name of ['x1', 'x2']) await call('kv.put', { key: name, value: 'x'.repeat(600_000) });
  assert.ok('error' in (await client.attempt('kv.range', { key: 'x', range_end: 'y' })));
  assert.ok('truncated' in (await call('kv.delete', { key: 'x', range_end: 'y', prev_kv: true })));
});

test('users and roles', async () => {
  const [name, role, password] = ['root', 'root', 'secret'];
  await call('auth.useradd', { name: 'app', options: { no_password: true } });
  await call('auth.useradd', { name, password: 'first' });
  await call('auth.userchangepassword', { name, password });
  await call('auth.roleadd', { name });
  await call('auth.usergrantrole', { user: name, role });
  await call('auth.rolegrantpermission', { name, perm: { type: 'readwrite', key } });
  await call('auth.userget', { name });
  await call('auth.roleget', { role });
  for (const operation of ['userlist', 'rolelist', 'enable', 'status']) await call(`auth.${operation}`);
  const { token } = await call('auth.authenticate', { name, password });
  for (const operation of ['auth.renew', 'auth.disable']) await call(operation, {}, { 'Quorate-Token': String(token) });
  await call('auth.rolerevokepermission', { role, key });
  await call('auth.userrevokerole', { name, role });
  await call('auth.roledelete', { role });
  await call('auth.userdelete', { name });
});

/** The leader refuses a change until the members have caught up. */
async function change(operation: string, body: Body): Promise<Body> {
  for (let attempts = 0; attempts < 300; attempts++) {
    const answer = await client.attempt(operation, body);
    if (!('error' in answer)) return answer;
    await pause(200);
  }
  return call(operation, body);
}

test('members', async () => {
  await change('cluster.add', { name: 'n2', is_learner: true });
  await cluster.start('n2');
  await call('cluster.list');
  await change('cluster.promote', { name: 'n2' });
  await change('cluster.update', { name: 'n2', peer_urls: ['http://127.0.0.1:2380'] });
  const { member } = await change('cluster.replace', { name: 'n2' });
  await change('cluster.remove', { id: (member as Body)['id'] });
  await call('kv.timeline', { timeline: 1, revision: 1 });
  await call('maintenance.usage');
  await call('maintenance.profile', { id: 'a', duration_ms: 1 });
  await call('maintenance.report');
  await call('maintenance.traffic');
});

test('every message was checked, except the statuses of a member without a leader and of a replica', () => {
  assert.deepEqual(
    [...client.unseen],
    ['leaderless.request', 'leaderless.answer', 'replicas.request', 'replicas.answer'],
  );
});
