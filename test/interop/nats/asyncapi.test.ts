/** docs/reference/asyncapi.json agrees with a real cluster. So does each operation's example. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createInbox } from 'nats';
import { descriptions } from '../../../common/operations/descriptions/all.js';
import { pause } from '../../../server/system/clock.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { temporaryDirectory } from '../../support/directories.js';
import { until } from '../../support/until.js';
import { type Body, DescribedClient, errorsOf, subjectOf } from './described-client.js';

const backups = temporaryDirectory();
const flags = (name: string) => ({
  'event-feed': 'true',
  'backup-dir': backups,
  archive: '1d',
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
  await call('watch.history', { ranges: [{ key }], start_revision: 1, prev_kv: true });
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

test('answers that no example gets', async () => {
  await call('lease.keepalive', { ids: [8, '9'] });
  await call('lease.timetolive', { id: 8 });
  await call('kv.register', { key, value: 'x'.repeat(5_000), ttl: 600, renew: true });
  const { cursor } = await call('watch.follow', { key, cursor: '', max_bytes: 4_000 });
  await call('watch.follow', { key, cursor, wait_ms: 1 });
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
  const txn = await call('kv.txn', { success: [{ put: { key: 'w' } }, { range: { key: 'x', range_end: 'y' } }] });
  assert.deepEqual([txn['truncated'], txn['succeeded']], [true, true]);
  const deletion = await call('kv.delete', { key: 'x', range_end: 'y', prev_kv: true });
  assert.deepEqual([deletion['truncated'], deletion['deleted']], [true, 2]);
});

/** The latest answer to each operation. */
const answers = new Map<string, Body>();
const answered = (operation: string, field: string): unknown => answers.get(operation)?.[field];

/** The fields of examples that stand for something that only the cluster or the clock can tell. */
const placeholders: Readonly<Record<string, () => Body>> = {
  'kv.revision': () => ({ time_ms: Date.now() }),
  'lock.unlock': () => ({ key: answered('lock.lock', 'key') }),
  'election.proclaim': () => ({ leader: answered('election.campaign', 'leader') }),
  'election.resign': () => ({ leader: answered('election.campaign', 'leader') }),
  'maintenance.moveleader': () => ({ target: answered('maintenance.status', 'leader') }),
  'snapshot.read': () => ({ id: answered('snapshot.begin', 'id') }),
  'snapshot.end': () => ({ id: answered('snapshot.begin', 'id') }),
};

const root = { name: 'root', password: 'secret' };
let login: Readonly<Record<string, string>> = {};

/** What must happen after an example, before the next one can succeed. */
const sequels: Readonly<Record<string, (request: Body) => Promise<unknown>>> = {
  'cluster.add': async () => {
    await cluster.start('n4');
    await call('cluster.list');
  },
  'cluster.replace': () => change('cluster.remove', { id: (answered('cluster.replace', 'member') as Body)['id'] }),
  'snapshot.read': (request) =>
    until('the snapshot is ready', async () => (await call('snapshot.read', request))['phase'] === 'ready'),
  'auth.userlist': async () => {
    await call('auth.useradd', root);
    await call('auth.roleadd', { name: 'root' });
    await call('auth.usergrantrole', { user: 'root', role: 'root' });
  },
  'auth.enable': async () => {
    const { token } = await call('auth.authenticate', root);
    login = { 'Quorate-Token': String(token) };
  },
  'auth.disable': () => Promise.resolve((login = {})),
};

/** The leader refuses a change until the members have caught up. */
async function change(operation: string, body: Body): Promise<Body> {
  for (let attempts = 0; attempts < 300; attempts++) {
    const answer = await client.attempt(operation, body);
    if (!('error' in answer)) return answer;
    await pause(200);
  }
  return call(operation, body);
}

/** The subject and the request of the command that `help` gives for pasting. */
async function pasted(operation: string): Promise<readonly [subject: string, example: Body]> {
  // A member names itself in some subjects, and n4 may still respond after its removal.
  const help = await nats.request('test.member.n1.help', operation, { timeout: 60_000 });
  const [, subject = '', example = ''] = /^ {2}nats req (\S+) '([^']*)'/m.exec(help.string()) ?? [];
  return [subject, JSON.parse(example) as Body];
}

// Inspections and drills are not in the file. Members come last, so that n1 answers all other examples.
const named = (pattern: RegExp) => Object.keys(descriptions).filter((operation) => pattern.test(operation));

for (const operation of [...named(/^(?!cluster|inspect|drill)/), ...named(/^cluster/)]) {
  test(`the example of ${operation}`, async () => {
    const [subject, example] = await pasted(operation);
    assert.equal(subject.replace('.member.MEMBER-FROM-BEGIN.snapshot', '.snapshot'), subjectOf(operation));
    client.encode(operation, example);
    const request = { ...example, ...placeholders[operation]?.() };
    const answer = operation.startsWith('cluster.') ? change(operation, request) : call(operation, request, login);
    answers.set(operation, await answer);
    await sequels[operation]?.(request);
  });
}

test('the examples did what their summaries say', () => {
  assert.equal(answered('kv.txn', 'succeeded'), true);
  assert.equal(answered('kv.delete', 'deleted'), 1);
  assert.equal(answered('lease.keepalive', 'ttl'), 600);
  assert.deepEqual([answered('lock.hold', 'held'), answered('election.hold', 'held')], [true, true]);
  assert.deepEqual(answered('auth.userget', 'roles'), ['workers']);
  for (const batch of ['batch', 'batch.read']) assert.match(JSON.stringify(answered(batch, 'answers')), /"ok":/);
});

test('the example of inspect.start', async () => {
  const [subject, example] = await pasted('inspect.start');
  const frame = (await nats.request(subject, JSON.stringify(example), { timeout: 60_000 })).json<Body>();
  for (const field of Object.keys(descriptions['inspect.start'].response)) assert.ok(field in frame, field);
});

test('every message was checked, except the statuses of a member without a leader and of a replica', () => {
  assert.deepEqual(
    [...client.unseen],
    ['leaderless.request', 'leaderless.answer', 'replicas.request', 'replicas.answer'],
  );
});
