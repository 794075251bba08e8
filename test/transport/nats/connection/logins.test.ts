/** Reconnects to a scripted server, whose logins are slow, refused or cut short. */
import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { EventEmitter, once } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import type { Socket } from 'node:net';
import { describe, test, type TestContext } from 'node:test';
import { connect } from '../../../../client/index.js';
import { pause, realClock } from '../../../../server/system/clock.js';
import { Connection } from '../../../../transport/nats/connection/connection.js';
import { Dialler, SLOW_LOGIN_MS } from '../../../../transport/nats/dial/dialler.js';
import type { DialError } from '../../../../transport/nats/errors.js';
import { connectLink, connectLinkOrWait } from '../../../../transport/nats/link.js';
import { flushed } from '../../../../transport/nats/messages.js';
import { LinkError } from '../../../../transport/ports/link.js';
import { withListener } from '../../../support/listener.js';
import { until } from '../../../support/until.js';
import { nodeConnection } from './support.js';

type Login = (socket: Socket) => unknown;

const accept: Login = (socket) =>
  socket.on('data', (bytes) => bytes.includes('PING') && socket.write('PONG\r\n')).write('PONG\r\n');
const refuse = (socket: Socket, reason: string): unknown => socket.end(`-ERR '${reason}'\r\n`);

async function scriptedServer(t: TestContext) {
  const script = { login: accept, logins: 0, greets: true };
  const { port, drop } = await withListener(t, (socket) => {
    if (script.greets) socket.write('INFO {"version":"2.9.10","headers":true,"max_payload":1048576}\r\n');
    socket.once('data', () => {
      script.logins++;
      script.login(socket);
    });
  });
  return Object.assign(script, { port, url: `nats://127.0.0.1:${port}`, drop });
}

/** Emits `attach`, `failed`, and `news` for each message on that subject. */
const events = new WeakMap<Connection, EventEmitter>();

async function open(t: TestContext, ...servers: string[]): Promise<Connection> {
  const emitter = new EventEmitter();
  const connection = new Connection(
    { options: { servers }, name: 'test', clock: realClock },
    {
      attach: ({ nats }) => {
        nats.subscribe('news', { callback: () => void emitter.emit('news') });
        emitter.emit('attach');
      },
      failed: (error) => void emitter.emit('failed', error),
    },
  );
  events.set(connection, emitter);
  t.after(() => connection.close());
  await connection.open();
  return connection;
}

const next = (connection: Connection, event: string) => once(events.get(connection) as EventEmitter, event);
const reconnected = (connection: Connection): Promise<unknown> => next(connection, 'attach');
const nextFailure = async (connection: Connection) => (await next(connection, 'failed'))[0] as DialError;
const serverOf = ({ server }: Connection): string | undefined => server?.name;

test('a connection comes back after the wall clock was set back', { timeout: 60_000 }, async (t) => {
  const server = await scriptedServer(t);
  const nats = await open(t, server.url);
  const now_ms = Date.now();
  t.mock.method(Date, 'now', () => now_ms - 3_600_000);
  server.drop();
  await reconnected(nats);
  assert.equal(server.logins, 2);
});

test('a name that hangs in DNS is looked up once, and hides no other server', { timeout: 60_000 }, async (t) => {
  const server = await scriptedServer(t);
  const hung: string[] = [];
  t.mock.method(dns, 'lookup', (host: string) => {
    if (host === 'up.test') return Promise.resolve([{ address: '127.0.0.1', family: 4 }]);
    hung.push(host);
    return new Promise(() => undefined);
  });
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  const [down, up] = [`down.test:${server.port}`, `up.test:${server.port}`];
  await assert.rejects(connectLink({ servers: [down], dial_timeout_ms: 50 }, realClock), /no answer in time/);
  const all = await Promise.all(
    Array.from({ length: 20 }, () => connectLink({ servers: [down, up], dial_timeout_ms: 50_000 }, realClock)),
  );
  await Promise.all(all.map((link) => link.close()));
  assert.deepEqual(new Set(all.map(({ server }) => server)), new Set([up]));
  assert.deepEqual(hung, ['down.test']);
});

test('a client with a lease does not back off after its first logins that time out', async (t) => {
  const server = await scriptedServer(t);
  const client = await connect({ servers: [server.url] });
  t.after(() => client.close());
  await assert.rejects(client.lease.grant(10_000, { timeoutMs: 1 }), /timed out/);
  const dials = t.mock.method(Dialler.prototype, 'dial');
  const logins = new EventEmitter();
  server.login = (socket) => logins.emit('login', socket);
  server.drop();
  const [socket] = (await once(logins, 'login')) as [Socket];
  await once(logins, 'login');
  refuse(socket, 'Authentication Timeout');
  await once(logins, 'login');
  await assert.rejects(async () => dials.mock.calls[0]?.result, { failure: 'overloaded', backoff: 'unreachable' });
});

describe('logins', { concurrency: true, timeout: 60_000 }, () => {
  test("a node's connection waits for a slow login, although it repeats it", async (t) => {
    const server = await scriptedServer(t);
    const connection = nodeConnection([server.url], { silence_ms: 100 });
    t.after(() => connection.close());
    await connection.open();
    const logins = new EventEmitter();
    server.login = (socket) => logins.emit('login', socket);
    server.drop();
    const [socket] = (await once(logins, 'login')) as [Socket];
    const probing = setInterval(() => connection.tick(), 20);
    const [repeat] = (await once(logins, 'login')) as [Socket];
    const discarded = once(repeat, 'close');
    clearInterval(probing);
    accept(socket);
    await until('it connects', () => connection.connected);
    await discarded;
  });

  test('a login that the server has dropped is overtaken by a repeat, which gets the subscriptions', async (t) => {
    const server = await scriptedServer(t);
    const nats = await open(t, server.url);
    const failed = nextFailure(nats).then(assert.ifError);
    const dropOne: Login = () => {
      server.login = (socket) =>
        accept(socket.on('data', (bytes) => bytes.includes('SUB news') && socket.write('MSG news 1 0\r\n\r\n')));
    };
    for (let outage = 0; outage < 2; outage++) {
      server.login = dropOne;
      server.drop();
      await Promise.race([failed, next(nats, 'news')]);
      await nats.nats?.flush();
    }
  });

  const failures: readonly (readonly [what: string, login: Login, failure: string, text: RegExp])[] = [
    ['refused', (socket) => refuse(socket, 'Authorization Violation'), 'refused', /Authorization Violation/],
    ['over a limit', (socket) => refuse(socket, 'maximum connections exceeded'), 'refused', /connections exceeded$/],
    ['cut short', (socket) => socket.destroy(), 'unreachable', /closed the connection during login$/],
    [
      'timed out by the server',
      (socket) => pause(SLOW_LOGIN_MS + 500).then(() => refuse(socket, 'Authentication Timeout')),
      'overloaded',
      /Authentication Timeout$/,
    ],
  ];
  for (const [what, login, failure, text] of failures) {
    test(`a login that is ${what} is reported, and tried again`, async (t) => {
      const server = await scriptedServer(t);
      const nats = await open(t, server.url);
      server.login = login;
      server.drop();
      const error = await nextFailure(nats);
      assert.equal(error.failure, failure);
      assert.match(error.message, text);
      server.login = accept;
      await reconnected(nats);
      assert.ok(server.logins >= 3);
    });
  }

  test('a refusal ends a start, unless it came after a long wait', async (t) => {
    const server = await scriptedServer(t);
    const start = () => connectLinkOrWait({ servers: [server.url] }, realClock, 'test', { refused: assert.ifError });
    server.login = (socket) => refuse(socket, 'Authorization Violation');
    await assert.rejects(start(), { reason: 'refused' });
    server.login = async (socket) => {
      server.login = accept;
      await pause(SLOW_LOGIN_MS + 500);
      refuse(socket, 'Authorization Violation');
    };
    const link = await start();
    t.after(() => link.close());
    await until('the link is connected', () => link.connected);
  });

  test('a server that freezes after its greeting is left for another', async (t) => {
    const servers = [await scriptedServer(t), await scriptedServer(t)];
    const nats = await open(t, ...servers.map(({ url }) => url));
    const own = servers.find(({ logins }) => logins > 0) ?? assert.fail('no login');
    own.login = () => (own.greets = false);
    own.drop();
    assert.equal((await nextFailure(nats)).failure, 'unreachable', 'the login has not run into its timeout');
    await reconnected(nats);
    assert.notEqual(serverOf(nats), `127.0.0.1:${own.port}`);
  });

  test('a first login that a server does not hear is repeated at another', async (t) => {
    const servers = [await scriptedServer(t), await scriptedServer(t)];
    for (const server of servers) {
      server.login = () => {
        for (const other of servers) if (other !== server) other.login = accept;
      };
    }
    await open(t, ...servers.map(({ url }) => url));
    assert.deepEqual(
      servers.map(({ logins }) => logins),
      [1, 1],
    );
  });

  test('closing a connection ends its login at another server', async (t) => {
    const servers = [await scriptedServer(t), await scriptedServer(t)];
    const nats = await open(t, ...servers.map(({ url }) => url));
    const other = servers.find(({ logins }) => logins === 0) ?? assert.fail('two logins');
    other.login = (socket) => nats.close().then(() => accept(socket));
    const visiting = nats.visit({ own: nats.server, visited: new Set() });
    await assert.rejects(visiting, LinkError);
    await assert.rejects(nats.visit({ own: nats.server, visited: new Set() }), { reason: 'closed' });
  });

  test('a visit fails if its server goes away right after the login', async (t) => {
    const servers = [await scriptedServer(t), await scriptedServer(t)];
    const link = await connectLink({ servers: servers.map(({ url }) => url) }, realClock);
    t.after(() => link.close());
    const other = servers.find(({ logins }) => logins === 0) ?? assert.fail('two logins');
    other.login = (socket) => socket.on('data', (bytes) => bytes.includes('SUB') && socket.destroy()).write('PONG\r\n');
    await assert.rejects(async () => link.visit?.(new Set()), { reason: 'disconnected' });
  });

  test('the dial timeout also ends the wait for a server that freezes right after the login', async (t) => {
    const server = await scriptedServer(t);
    server.login = (socket) => socket.write('PONG\r\n');
    const connecting = connectLink({ servers: [server.url], dial_timeout_ms: 3_000 }, realClock);
    await assert.rejects(connecting, /no answer from the NATS server after the login/);
  });

  test('closing a connection fails the flush that its server has not answered', async (t) => {
    const server = await scriptedServer(t);
    server.login = (socket) => socket.write('PONG\r\n');
    const { nats } = await new Dialler({ servers: [server.url] }, 'test').dial(t.signal);
    const failed = assert.rejects(flushed(nats), { reason: 'disconnected' });
    await nats.close();
    await failed;
  });

  test('a connection that is closed in a pause dials no more', async (t) => {
    const server = await scriptedServer(t);
    const nats = await open(t, server.url);
    server.login = (socket) => socket.destroy();
    server.drop();
    await nextFailure(nats);
    await nats.close();
    await pause(300);
    assert.equal(server.logins, 2);
  });
});
