/** The server on real sockets: the acceptor's bounds, TLS, and grpc-js as a client. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, type Server, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { Client, credentials } from '@grpc/grpc-js';
import { createAcceptor } from '../../../transport/http2/acceptor.js';
import { newAuthority } from '../../access/certificates.js';
import { turn } from '../../client/manual-clock.js';
import { outputOf, Program } from '../../support/programs.js';
import { fixture } from './fixture.js';
import { times } from './wire.js';

const host = '127.0.0.1';
const authority = newAuthority('test');
const { certificate: cert, key } = authority.issue('server', [host, 'localhost']);

async function portOf(listener: Server): Promise<number> {
  await once(listener.listen(0, host), 'listening');
  return (listener.address() as AddressInfo).port;
}

test('a connection beyond the bound is closed; TLS connections count, and give their place back', async (t) => {
  const acceptor = createAcceptor({ clock: fixture().clock, limits: { connections_max: 1 } });
  t.after(() => acceptor.close());
  const secure = acceptor.listener({ cert, key }, (socket) => socket.resume());
  const port = await portOf(acceptor.listener(null, (socket) => socket.end('served')));
  const greeting = async (): Promise<string> => (await connect(port, host).toArray()).join('');
  const first = connectTls({ host, port: await portOf(secure), ca: authority.certificate });
  t.after(() => first.destroy());
  const [accepted] = (await once(secure, 'connection')) as [Socket];
  await once(first, 'secureConnect');
  assert.equal(await greeting(), '');
  first.end();
  await once(accepted, 'close');
  assert.equal(await greeting(), 'served');
});

test('connections take at most half of the file descriptors', { skip: process.platform !== 'linux' }, async (t) => {
  const script = fileURLToPath(new URL('acceptor-main.js', import.meta.url));
  const acceptor = new Program('sh', ['-c', 'ulimit -n 100 && exec "$0" "$1"', process.execPath, script]);
  const port = Number((await acceptor.printed(/\d+/, 'stdout'))[0]);
  const sockets = times(60, () => connect(port, host));
  t.after(async () => {
    for (const socket of sockets) socket.destroy();
    acceptor.child.stdin.end();
    await outputOf(acceptor.ended);
  });
  await Promise.all(sockets.map((socket) => once(socket, 'readable')));
  assert.equal(sockets.filter((socket) => socket.bytesRead > 0).length, 50);
});

test('8 TLS handshakes begin in a turn, and they choose h2', async (t) => {
  const turns: (() => void)[] = [];
  const acceptor = createAcceptor({ clock: { ...fixture().clock, soon: (run) => void turns.push(run) } });
  let begun = 0;
  const SNICallback = (_name: string, done: (error: null) => void): void => {
    begun++;
    done(null);
  };
  const accepted: Socket[] = [];
  const listener = acceptor.listener({ cert, key, SNICallback }, (socket) => socket.resume());
  const port = await portOf(listener.on('connection', (socket) => accepted.push(socket)));
  const options = { host, port, ca: authority.certificate, servername: 'localhost', ALPNProtocols: ['http/1.1', 'h2'] };
  const sockets = times(20, () => connectTls(options));
  const connected = Promise.all(sockets.map((socket) => once(socket, 'secureConnect')));
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    acceptor.close();
  });
  while (accepted.filter((socket) => socket.bytesRead > 0).length < 20) await turn();
  for (const expected of [8, 16, 20]) {
    for (const run of turns.splice(0)) run();
    while (begun < expected) await turn();
    assert.equal(begun, expected);
  }
  await connected;
  assert.equal(sockets[0]?.alpnProtocol, 'h2');
});

test('a client has 20 s to begin its handshake', async (t) => {
  const { clock } = fixture();
  const acceptor = createAcceptor({ clock });
  t.after(() => acceptor.close());
  const listener = acceptor.listener({ cert, key }, () => undefined);
  connect(await portOf(listener), host).resume();
  const [accepted] = (await once(listener, 'connection')) as [Socket];
  await clock.pass(19_999);
  assert.ok(!accepted.destroyed);
  await clock.pass(1);
  assert.ok(accepted.destroyed);
});

for (const [encoding, algorithm] of Object.entries({ identity: 0, gzip: 2 })) {
  test(`grpc-js is served more bytes at once than may be unfinished, over TLS with ${encoding}`, async (t) => {
    const { clock, server, router } = fixture({ unfinished_bytes_max: 2 ** 21, granted_bytes_max: 2 ** 19 });
    const acceptor = createAcceptor({ clock });
    const port = await portOf(acceptor.listener({ cert, key }, (socket) => server.serve(socket, router)));
    const client = new Client(`${host}:${port}`, credentials.createSsl(Buffer.from(authority.certificate)), {
      'grpc.ssl_target_name_override': 'localhost',
      'grpc.default_compression_algorithm': algorithm,
      'grpc.enable_retries': 0,
    });
    t.after(() => {
      client.close();
      acceptor.close();
    });
    const same = (bytes: Buffer): Buffer => bytes;
    const echo = (bytes: Buffer): Promise<unknown> =>
      new Promise((resolve) =>
        client.makeUnaryRequest('/t/Echo', same, same, bytes, (error, answer) => resolve(error ?? answer)),
      );
    const requests = [0, 1, 16_379, 65_530, 65_531, ...times(10, () => 400_000)].map((bytes) => randomBytes(bytes));
    for (const [at, answer] of (await Promise.all(requests.map(echo))).entries()) {
      assert.ok(
        answer instanceof Buffer && requests[at]?.equals(answer),
        answer instanceof Error ? answer : `call ${at}`,
      );
    }
  });
}
