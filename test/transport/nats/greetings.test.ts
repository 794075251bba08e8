/** What a dial makes of a NATS server's greeting. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { TLSSocket } from 'node:tls';
import { handshake, type Target } from '../../../transport/nats/dial/handshake.js';
import { open } from '../../../transport/nats/dial/open.js';
import { routesShownBy } from '../../../transport/nats/routes-shown.js';
import { newAuthority } from '../../access/certificates.js';
import { withListener } from '../../support/listener.js';

const authority = newAuthority('servers');
const { certificate: cert, key } = authority.issue('server', ['127.0.0.1']);
const trusting = { tls: { ca: authority.certificate } };
const REQUIRED = 'INFO {"tls_required":true}\r\n';

const secure = (socket: Socket) => new TLSSocket(socket, { isServer: true, cert, key }).on('error', () => undefined);
const greetingWith = (text: string) => (socket: Socket) => void socket.write(text, () => secure(socket));
const tlsFirst = (socket: Socket): void => void secure(socket).write('INFO {}\r\n');

async function dial(t: TestContext, accept: (socket: Socket) => void, more: Partial<Target> = {}) {
  const { port } = await withListener(t, accept);
  const target: Target = { host: '127.0.0.1', port, identities: ['127.0.0.1'], tls: undefined, ...more };
  const { socket, greeting } = await handshake(await open(target, t.signal), target, t.signal);
  return `${socket instanceof TLSSocket ? 'tls' : 'plain'} ${String(greeting)}`;
}

test('TLS is used if either side demands it, and no plain text after the greeting is kept', async (t) => {
  const offer = 'INFO {"tls_available":true}\r\n';
  assert.equal(await dial(t, greetingWith(offer)), `plain ${offer}`);
  assert.equal(await dial(t, greetingWith(offer), trusting), `tls ${offer}`);
  assert.equal(await dial(t, greetingWith(`${REQUIRED}PING\r\n`), trusting), `tls ${REQUIRED}`);
  assert.equal(await dial(t, tlsFirst, trusting), 'tls INFO {}\r\n');
  await assert.rejects(dial(t, greetingWith('INFO {}\r\n'), trusting), { code: 'SERVER_OPT_NA' });
  await assert.rejects(dial(t, greetingWith(`${REQUIRED}-ERR 'full'\r\n`), trusting), /full/);
});

test("a certificate must be signed by the authority, and be for one of the server's names", async (t) => {
  const server = greetingWith(REQUIRED);
  await assert.rejects(dial(t, server), /certificate/);
  await assert.rejects(dial(t, server, { ...trusting, identities: ['other.test'] }), /does not match/);
  await dial(t, server, { ...trusting, identities: ['other.test', '127.0.0.1'] });
});

test('after a silent server’s wrong certificate, only a dial that demands no TLS goes on', async (t) => {
  const withFallback = () => {
    let sockets = 0;
    return (socket: Socket) => (++sockets === 1 ? tlsFirst(socket) : void socket.write('INFO {}\r\n'));
  };
  const guessFailed = t.mock.fn();
  await assert.rejects(dial(t, withFallback(), { tls: {}, guessFailed }), /certificate/);
  assert.equal(await dial(t, withFallback(), { guessFailed }), 'plain INFO {}\r\n');
  assert.equal(guessFailed.mock.callCount(), 1);
});

test('[safety] the second socket, after a wrong guess that TLS comes first, gets TLS like any other', async (t) => {
  const lateWith = (text: string) => {
    let sockets = 0;
    return (socket: Socket): void => {
      if (++sockets === 1) socket.once('data', () => socket.end(text));
      else greetingWith(text)(socket);
    };
  };
  for (const text of [REQUIRED, 'INFO {"tls_available":true}\r\n'])
    assert.equal(await dial(t, lateWith(text), trusting), `tls ${text}`);
  await assert.rejects(dial(t, lateWith('INFO {}\r\n'), trusting), { code: 'SERVER_OPT_NA' });
});

test('an intermediate authority is enough, and an expired certificate is named and shown', async (t) => {
  const showing =
    ({ certificate, key }: { certificate: string; key: string }) =>
    (socket: Socket) =>
      void socket.write(REQUIRED, () =>
        new TLSSocket(socket, { isServer: true, cert: certificate, key }).on('error', () => undefined),
      );
  const department = authority.delegate('department');
  await dial(t, showing(department.issue('server', ['127.0.0.1'])), { tls: { ca: department.certificate } });
  const subjects: string[] = [];
  const shown: NonNullable<Target['shown']> = (expiries) => void subjects.push(...expiries.map((each) => each.subject));
  const expired = showing(authority.issue('old', ['127.0.0.1'], -0.01));
  await assert.rejects(dial(t, expired, { ...trusting, shown }), /"CN=old" expired at 2/);
  assert.deepEqual(subjects, ['CN=old', 'CN=servers']);
});

test('a greeting may come in parts, and must be an INFO', async (t) => {
  const inParts = (socket: Socket): void =>
    void socket.write('INFO {', () => setTimeout(() => socket.write('}\r\n'), 20));
  assert.equal(await dial(t, inParts), 'plain INFO {}\r\n');
  await assert.rejects(
    dial(t, (socket) => void socket.write('SSH-2.0\r\n')),
    /unexpected response/,
  );
});

test('a greeting shows routes only if it names an address of another server', () => {
  const two = { cluster: 'c', connect_urls: ['a:1', 'b:1'], host: 'a', port: 1 };
  for (const [greeting, shown] of [
    [undefined, undefined],
    [{ ...two, cluster: undefined }, undefined],
    [{ cluster: 'c' }, 'unknown'],
    [{ ...two, connect_urls: ['a:1'] }, 'none'],
    [{ ...two, connect_urls: ['b:1'], ldm: true }, 'some'],
    [two, 'some'],
    [{ ...two, host: '0.0.0.0' }, 'unknown'],
    [{ ...two, host: '0.0.0.0', connect_urls: ['a:1', 'a:11'] }, 'some'],
  ] as const) {
    assert.equal(routesShownBy(greeting), shown, JSON.stringify(greeting));
  }
});
