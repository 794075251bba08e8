/** Which clients and peers may connect to a node's own NATS server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect as connectNats } from 'nats';
import { readOwnServer } from '../../../server/own-nats/client-access.js';
import { commandLineOf } from '../../../server/process/process-control.js';
import { realClock } from '../../../server/system/clock.js';
import { connectLink } from '../../../transport/nats/link.js';
import { type Authority, newAuthority } from '../../access/certificates.js';
import { enableAuthWithRoot } from '../../support/root-user.js';
import { until } from '../../support/until.js';
import { listOf, OwnNodes, startAll } from './nodes.js';

const ANOTHER_KEY = /a peer has a different peer key.*127\.0\.0\.1:\d+.*the same peer key/;

test('a node’s own NATS server with a peer key', async (t) => {
  const nodes = new OwnNodes(t);
  const n1 = await nodes.add('n1', { 'listen-nats-urls': undefined, 'event-feed': 'true', 'bcrypt-cost': '4' });
  await startAll(n1);
  const { url: servers, user, password: pass, inbox_prefix: inboxPrefix } = n1.access();
  const client = await nodes.connect(n1);

  await t.test('a login in progress survives a reload of the server', async () => {
    const greeted = async (port?: string) => {
      const socket = connectTcp(Number(port), '127.0.0.1').on('error', () => undefined);
      await once(socket, 'data');
      return { socket, answer: once(socket, 'data').then(String, String) };
    };
    // Under load the server may time the login out first, so it is repeated.
    await until('the login is answered', async () => {
      const ours = await greeted(new URL(servers).port);
      const witness = await greeted(/^listen: .*:(\d+)/m.exec(n1.config())?.[1]);
      process.kill(n1.serverPid(), 'SIGHUP');
      await witness.answer;
      ours.socket.write(`CONNECT ${JSON.stringify({ user, pass, verbose: false })}\r\nPING\r\n`);
      const answer = await ours.answer.finally(() => ours.socket.destroy());
      assert.doesNotMatch(answer, /Authorization Violation/);
      return answer.startsWith('PONG');
    });
  });

  await t.test('secrets are in private files, and in no command line or log', () => {
    const files = readdirSync(n1.files.directory).map((name) => join(n1.files.directory, name));
    const texts = files.filter((file) => statSync(file).isFile()).map((file) => readFileSync(file, 'utf8'));
    for (const file of files) if (statSync(file).isFile()) assert.equal(statSync(file).mode & 0o777, 0o600, file);
    assert.equal(statSync(n1.files.directory).mode & 0o777, 0o700);
    assert.equal(texts.join().match(/BEGIN PRIVATE KEY/g)?.length, 1, "the authority's key is not written down");
    assert.ok(!texts.join().includes(readFileSync(nodes.keyFile, 'utf8')));
    assert.ok(commandLineOf(n1.serverPid()).trim().endsWith(`nats-server -c ${n1.files.config}`));
    assert.doesNotMatch(n1.output, /[\da-f]{32}/);
    assert.doesNotMatch(n1.config(), /http|jetstream/);
  });

  await t.test('the server listens on loopback, and requires a password even there', async () => {
    assert.match(n1.config(), /^listen: "127\.0\.0\.1:/m);
    await assert.rejects(connectNats({ servers }), /Authorization Violation/);
    await assert.rejects(connectNats({ servers, user: 'node', pass }), /Authorization Violation/);
  });

  await t.test("`app` may subscribe to the event feed, but not to the members' subjects", async () => {
    const nats = await connectNats({ servers, user, pass, inboxPrefix });
    t.after(() => nats.close());
    const heard = (subject: string) => nats.subscribe(subject, { max: 1 })[Symbol.asyncIterator]().next();
    await assert.rejects(heard('_quorate.quorate.>'), /Permissions Violation/);
    const event = heard('quorate.events.key');
    await nats.flush();
    await client.kv.put('key', 'value');
    assert.equal((await event).done, false);
  });

  await t.test('a peer with a different key is rejected, and both sides log it', async () => {
    const other = nodes.file('other.key', 'a key of another test cluster');
    const n2 = await nodes.add('n2', { join: 'true', 'initial-cluster': listOf(n1), 'peer-key-file': other });
    await Promise.all([n2.launch().logged(ANOTHER_KEY), n1.logged(ANOTHER_KEY)]);
    assert.ok(n2.output.includes(n1.url.replace('https://', '')));
    assert.equal((await client.cluster.memberList()).members.length, 1);
    await n2.stop('SIGKILL');
  });

  await t.test('a Quorate user can log in once authentication is enabled', async () => {
    await enableAuthWithRoot(client.auth, 'secret');
    await assert.rejects(client.kv.get('key'), /user name is empty/);
    const root = await nodes.connect(n1, { username: 'root', userPassword: 'secret' });
    assert.equal((await root.kv.get('key')).count, 1);
  });

  await t.test('a client sees no logins, responses or events of others, and gets a permission error', async () => {
    const nats = await connectNats({ servers, user, pass, inboxPrefix });
    t.after(() => nats.close());
    const statuses = nats.status()[Symbol.asyncIterator]();
    const wide = ['>', '*', '*.*', '*.>', '*.*.*', 'team.>', 'team.*.*'].map((end) => `${inboxPrefix}.${end}`);
    const subscriptions = [...wide, '>', '_INBOX.*.>', 'quorate.>'].map((subject) => nats.subscribe(subject));
    await nats.flush();
    for (const prefix of [inboxPrefix, `${inboxPrefix}.team`]) {
      const root = await nodes.connect(n1, { username: 'root', userPassword: 'secret', inboxPrefix: prefix });
      assert.equal((await root.watch('key', { startRevision: 1 })[Symbol.asyncIterator]().next()).done, false);
    }
    await nats.request('quorate.maintenance.status', '{}', { timeout: 60_000, noMux: true });
    for (const each of subscriptions) assert.equal(each.getReceived(), 0, each.getSubject());
    assert.match(JSON.stringify(await statuses.next()), /PERMISSIONS_VIOLATION.*_INBOX\.app\.>/);
    const direct = connectNats({ servers: n1.access().direct_url ?? servers, user, pass });
    await assert.rejects(direct, /Authorization Violation/);
  });

  await t.test('--data-dir finds the NATS server even while its node is frozen', async () => {
    assert.equal(readOwnServer(n1.directory, new Map([['servers', servers]]), Error).get('nats-password'), pass);
    const found = readOwnServer(n1.directory, new Map(), Error);
    n1.signal('SIGSTOP');
    const access = { servers: found.get('servers')?.split(',') ?? [], user, password: found.get('nats-password') };
    await (await connectLink({ ...access, inbox_prefix: inboxPrefix }, realClock)).close();
  });
});

test("the operator's certificates are enforced, and renewed ones are loaded without a signal", async (t) => {
  const nodes = new OwnNodes(t);
  const certify = (name: string, authority: Authority) => {
    const { certificate, key } = authority.issue(name, ['127.0.0.1']);
    return {
      'peer-cert-file': nodes.file(`${name}.pem`, certificate),
      'peer-cert-key-file': nodes.file(`${name}.key`, key),
      'peer-trusted-ca-file': nodes.file(`${name}-ca.pem`, authority.certificate),
    };
  };
  const [first, second] = [newAuthority('first'), newAuthority('second')];
  const forClients = certify('clients', first);
  const servers = `tls://127.0.0.1:${await nodes.port()}`;
  const n1 = await nodes.add('n1', {
    ...certify('n1', first),
    'cipher-suites': 'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256',
    'listen-nats-urls': servers,
    'cert-file': forClients['peer-cert-file'],
    'key-file': forClients['peer-cert-key-file'],
  });
  const n2 = await nodes.add('n2', { ...certify('n2', second), join: 'true', 'initial-cluster': listOf(n1) });
  await startAll(n1);
  const client = await nodes.connect(n1, { servers, tls: { ca: forClients['peer-trusted-ca-file'] } });
  // The matching peer key does not make up for a certificate from another authority.
  await n2.launch().logged(ANOTHER_KEY);

  nodes.file('n1.pem', 'half written');
  n1.signal('SIGHUP');
  await n1.logged(/NATS server failed to reload.*certificate/);
  certify('n1', second);
  await n2.ready();
  await until('n2 is listed', async () => (await client.cluster.memberList()).members.length === 2);
  assert.doesNotMatch(n1.output, /NATS server exited/);

  certify('clients', second);
  await n1.logged(/^(?=.*clients\.pem).*TLS certificates reloaded/m);
  const tls = { ca: forClients['peer-trusted-ca-file'] };
  await (await nodes.connect(n1, { servers, tls })).kv.put('large', 'x'.repeat(200_000));
  assert.equal((await (await nodes.connect(n1)).kv.get('large')).count, 1, 'at the port of client.json');
  await assert.rejects(nodes.connect(n1, { servers, tls, password: 'wrong' }), /Authorization Violation/);
});
