/** What a client without credentials can and cannot do on the NATS servers of `quorate up`. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test, type TestContext } from 'node:test';
import { createInbox, connect as dial, type NatsConnection } from 'nats';
import { connect } from '../../client/index.js';
import { portsFrom } from '../../server/listening/free-ports.js';
import { freePorts } from '../process/support/ports.js';
import { directoryOnDisk } from '../support/directories.js';
import { quorate } from '../support/programs.js';
import { until } from '../support/until.js';
import { startUp, type Up } from './up-process.js';

const data = join(directoryOnDisk(), 'data');
let servers: readonly string[] = [];
let up: Up;

before(async () => {
  const [port = 0] = await freePorts(3);
  servers = portsFrom(port, 3).map((each) => `127.0.0.1:${each}`);
  up = startUp(`--data-dir=${data}`, `--nats-port=${port}`, '--nats-nodes=3', '--nodes=1', '--event-feed');
  await up.line(/^out ready: /);
});
after(() => up.stop());

async function guest(t: TestContext, at = 0): Promise<NatsConnection> {
  const nats = await dial({ servers: servers[at] ?? '', reconnect: false });
  t.after(() => nats.close());
  return nats;
}

/** The errors and the messages that the subscriptions get. */
async function listen(nats: NatsConnection, subjects: readonly string[], queue = ''): Promise<readonly string[]> {
  const heard: string[] = [];
  for (const subject of subjects)
    nats.subscribe(subject, { queue, callback: (error, message) => void heard.push(error?.code ?? message.subject) });
  await Promise.race([nats.flush(), nats.closed().then(() => assert.fail('disconnected'))]);
  return heard;
}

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
  for (const subject of ['quorate.events.a', '_quorate.quorate.join.request', '$SYS.REQ.ACCOUNT.PING.CONNZ'])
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

test('an inbox belongs to one connection at a time, also at another server', async (t) => {
  const inbox = createInbox();
  const owner = await guest(t);
  await listen(owner, [`${inbox}.*`]);
  for (const end of ['*', '>', '7'])
    await assert.rejects(listen(await guest(t, 1), [`${inbox}.${end}`]), /disconnected/);
  await owner.close();
  await until('the inbox is free', async () => listen(await guest(t, 1), [`${inbox}.*`]).catch(() => undefined));
});

test('a client whose inbox is not below _INBOX is told so', async (t) => {
  const get = async (): Promise<void> => {
    const client = await connect({ servers: [...servers], inboxPrefix: 'mine' });
    t.after(() => client.close());
    await client.kv.get('a');
  };
  await assert.rejects(get, /choose an inbox prefix/);
});

test('the servers announce only the guarded ports, and their own ports need a password', async (t) => {
  assert.deepEqual((await guest(t)).info?.connect_urls?.toSorted(), servers.toSorted());
  const config = readFileSync(join(data, 'nats', 'nats-1.conf'), 'utf8');
  const [direct = '', routes = ''] = [...config.matchAll(/listen: "(.*)"/g)].map((found) => found[1]);
  const once = { ignoreClusterUpdates: true, reconnect: false };
  await assert.rejects(dial({ servers: direct, ...once }), /Authorization Violation/);
  await assert.rejects(dial({ servers: routes, ...once }), /Authorization Violation/);
  await assert.rejects(
    dial({ servers: servers[0] ?? '', user: 'node', pass: 'guess', ...once }),
    /Authorization Violation/,
  );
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
