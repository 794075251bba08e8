/** What a client without credentials can and cannot do on the NATS server of `quorate up`. */
import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test, type TestContext } from 'node:test';
import { connect as dial } from 'nats';
import { connect } from '../../client/index.js';
import { freePorts } from '../process/support/ports.js';
import { directoryOnDisk } from '../support/directories.js';
import { quorate } from '../support/programs.js';
import { until } from '../support/until.js';
import { guestAt, listen, startUp, type Up } from './up-process.js';

const data = join(directoryOnDisk(), 'data');
let servers: readonly string[] = [];
let up: Up;

before(async () => {
  const [port = 0] = await freePorts(1);
  servers = [`127.0.0.1:${port}`];
  up = startUp(`--data-dir=${data}`, `--nats-port=${port}`, '--nodes=1', '--event-feed');
  await up.line(/^out ready: /);
});
after(() => up.stop());

const guest = (t: TestContext) => guestAt(t, servers[0]);

test("a guest cannot subscribe to requests, responses or the members' messages", async (t) => {
  const subjects = [
    ...['>', '*.>', '*.*.*', 'quorate.>', 'quorate.*.authenticate', 'quorate.batch', 'quorate.replica.a.kv.range'],
    ...['_INBOX.>', '_INBOX.*', '_INBOX.*.*', '_INBOX.*.1', '_INBOX.app.*', '_INBOX.app.>', '_quorate.>'],
    ...['$SRV.>', '$SRV.*.*', '$SRV.INFO.quorate', '$SRV.*.quorate-leader.>'],
  ];
  const nats = await guest(t);
  const refusals: string[] = [];
  void (async () => {
    for await (const { permissionContext } of nats.status()) refusals.push(permissionContext?.subject ?? '');
  })();
  const heard = [await listen(nats, subjects), await listen(nats, subjects, 'members')];
  const client = await connect({ servers: [...servers] });
  t.after(() => client.close());
  await client.text.put('greeting', 'hello');
  assert.equal(await client.text.get('greeting'), 'hello');
  await nats.flush();
  assert.deepEqual(refusals, [...subjects, ...subjects]);
  assert.deepEqual(new Set(heard.flat()).difference(new Set(['PERMISSIONS_VIOLATION'])), new Set());
});

test("a guest cannot forge events or members' messages, nor list the subscriptions of others", async (t) => {
  const nats = await guest(t);
  for (const subject of [
    'quorate.events.a',
    'quorate.events.app.config.port',
    '_quorate.other',
    '$SYS.REQ',
    'quorate.beat',
    '_quorate.quorate.join.request',
    '$SYS.REQ.ACCOUNT.PING.CONNZ',
  ])
    await assert.rejects(nats.request(subject, '{"subscriptions":true}'), /Permissions Violation for Publish/);
});

test('a guest sends requests, follows the event feed, and uses subjects of its own', async (t) => {
  const [asker, service] = [await guest(t), await guest(t)];
  const events = await listen(asker, ['quorate.events.>']);
  assert.match((await asker.request('quorate.kv.put', '{"key":"a"}', { timeout: 30_000 })).string(), /"revision"/);
  await until('the event arrives', () => events.length > 0);
  service.subscribe('orders.>', { callback: (_, message) => void message.respond('taken') });
  await service.flush();
  assert.equal((await asker.request('orders.new', '', { timeout: 30_000 })).string(), 'taken');
});

test('a client whose inbox is not below _INBOX is told so', async (t) => {
  const get = async (): Promise<void> => {
    const client = await connect({ servers: [...servers], inboxPrefix: 'mine' });
    t.after(() => client.close());
    await client.kv.get('a');
  };
  await assert.rejects(get, /choose an inbox prefix/);
});

test("the server's own port needs a password, which only the owner of the directory can read", async () => {
  const [config, login] = [join(data, 'nats', 'nats-1.conf'), join(data, 'nats', 'login.yaml')];
  const [, direct = ''] = /listen: "(.*)"/.exec(readFileSync(config, 'utf8')) ?? [];
  await assert.rejects(dial({ servers: direct, reconnect: false }), /Authorization Violation/);
  const asNode = { servers: [...servers], user: 'node', pass: 'wrong', reconnect: false };
  await assert.rejects(dial(asNode), /Authorization Violation/);
  for (const file of [config, login]) assert.equal(statSync(file).mode & 0o077, 0, file);
  assert.match(readFileSync(login, 'utf8'), /^nats-password: [\da-f]{64}$/m);
  assert.ok(!up.output.includes(direct), 'clients are sent to the guarded port');
});

test("the nodes' login may publish only on the subjects of its own cluster", async (t) => {
  const [, direct = ''] = /listen: "(.*)"/.exec(readFileSync(join(data, 'nats', 'nats-1.conf'), 'utf8')) ?? [];
  const [, pass = ''] = /nats-password: (.*)/.exec(readFileSync(join(data, 'nats', 'login.yaml'), 'utf8')) ?? [];
  const nats = await dial({ servers: direct, user: 'node', pass, reconnect: false });
  t.after(() => nats.close());
  for (const subject of ['$SYS.REQ.ACCOUNT.PING.CONNZ', '_quorate.other.join.request', 'orders.new'])
    await assert.rejects(nats.request(subject), /Permissions Violation for Publish/);
  for (const subject of ['$SRV.PING.nobody', '_quorate.quorate.no.such.subject', '_INBOX.no.body'])
    await assert.rejects(nats.request(subject), { code: /^(503|TIMEOUT)$/ });
});

test('settings that the NATS servers in use would ignore are refused', async () => {
  const refusals = [
    [['--nats-token=secret'], /--nats-token: the NATS server that quorate up starts .* needs no credentials/],
    [[`--servers=${servers[0]}`, '--nats-nodes=3'], /--nats-nodes is for the NATS server that quorate up starts/],
  ] as const;
  for (const [flags, text] of refusals) {
    const { code, stderr } = await quorate(['up', `--data-dir=${data}`, ...flags]);
    assert.match(stderr, text);
    assert.equal(code, 2);
  }
});
