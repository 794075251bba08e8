/** The ways in which a NATS server can be set up for TLS, and what its certificate is checked against. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { TLSSocket } from 'node:tls';
import { freePorts } from '../process/support/ports.js';
import { realClock } from '../../server/system/clock.js';
import { CertificateFiles } from '../../server/tls/certificate-files.js';
import { endsSoon, mostPressing } from '../../server/tls/time-left.js';
import { withCluster } from '../process/support/with-cluster.js';
import { handshake } from '../../transport/nats/dial/handshake.js';
import { open } from '../../transport/nats/dial/open.js';
import type { DialledLink } from '../../transport/nats/dialled-link.js';
import { connectLink } from '../../transport/nats/link.js';
import { ShownCertificates } from '../../transport/nats/shown-certificates.js';
import { relay } from '../transport/nats/connection/support.js';
import { startNatsServer, withNatsServer } from '../process/support/nats-server.js';
import { temporaryFile } from '../support/directories.js';
import { withListener } from '../support/listener.js';
import { until } from '../support/until.js';
import { type Certified, newAuthority } from './certificates.js';
import { ctl } from './people.js';

const file = (content: string): string => temporaryFile('tls.pem', content);

const authority = newAuthority('tests');
const ca = file(authority.certificate);
const forAddress = authority.issue('server', ['127.0.0.1']);
const forName = authority.issue('server', ['localhost']);

const tlsLines = ({ certificate, key }: Certified): string =>
  `tls { cert_file: "${file(certificate)}", key_file: "${file(key)}", timeout: 30 }`;

async function start(t: TestContext, config = '') {
  const server = await withNatsServer(t, { config });
  return server;
}

async function dial(t: TestContext, server: string, ca_file?: string) {
  const tls = ca_file === undefined ? undefined : { ca_file };
  const connection = await connectLink({ servers: [server], tls, dial_timeout_ms: 30_000 }, realClock);
  t.after(() => connection.close());
  return connection;
}

/** A listener in front of `port`, for what only NATS 2.10 and newer can do. `accept` returns the socket to pass on. */
async function inFront(t: TestContext, port: number, accept: (socket: Socket) => Socket | Promise<Socket>) {
  const front = await withListener(t, (socket) => {
    void Promise.resolve(accept(socket)).then((accepted) => {
      const back = connect(port, '127.0.0.1').on('error', () => undefined);
      accepted.on('error', () => undefined).on('close', () => back.destroy());
      accepted.pipe(back).pipe(accepted);
    });
  });
  return front.address;
}

const handshakeFirst = (socket: Socket, { certificate, key } = forAddress): Socket =>
  new TLSSocket(socket, { isServer: true, cert: certificate, key });

/** What quoratectl has against connecting, when the authority is one of the machine's; empty if nothing. */
async function objection(server: string): Promise<string> {
  const words = ['get', 'a', `--servers=${server}`, '--command-timeout=100ms', '--dial-timeout=30s'];
  const { stderr } = await ctl(words, { NODE_EXTRA_CA_CERTS: ca });
  return stderr.includes('cannot connect') ? stderr : '';
}

test('a server that waits for the handshake is reached, with any scheme, and its certificate is checked', async (t) => {
  const { port } = await start(t);
  const address = await inFront(t, port, handshakeFirst);
  await dial(t, `tls://${address}`, ca);
  assert.equal(await objection(address), '');
  await assert.rejects(dial(t, `tls://${address}`), /not signed by an authority that is trusted here/);
  const misnamed = await inFront(t, port, (socket) => handshakeFirst(socket, forName));
  await assert.rejects(dial(t, misnamed, ca), /127\.0\.0\.1 is not in the cert's list/);
});

test('a server that greets only after it was taken for one that waits is dialled again', async (t) => {
  const [plain, secure] = await Promise.all([start(t), start(t, tlsLines(forAddress))]);
  const slowAtFirst = (port: number) => {
    let dials = 0;
    return inFront(t, port, (socket) => (dials++ > 0 ? socket : once(socket, 'readable').then(() => socket)));
  };
  await dial(t, await slowAtFirst(plain.port));
  await dial(t, await slowAtFirst(secure.port), ca);
  await assert.rejects(dial(t, await slowAtFirst(plain.port), ca), /TLS is configured here, but the server has none/);
});

test('[safety] plain bytes behind the greeting do not count as received over TLS', async (t) => {
  const info = 'INFO {"tls_required":true}\r\n';
  // A PONG is how a server accepts a login.
  const { port } = await withListener(t, (socket) => {
    socket.write(`${info}PONG\r\n`);
    handshakeFirst(socket).on('error', () => undefined);
  });
  const address = '127.0.0.1';
  const target = { host: address, port, identities: [address], tls: { ca: authority.certificate } } as const;
  const { signal } = new AbortController();
  const { socket, greeting } = await handshake(await open(target, signal), target, signal);
  t.after(() => socket.destroy());
  assert.ok(socket instanceof TLSSocket);
  assert.equal(greeting.toString(), info);
});

test('where only the server asks for TLS, its certificate must have the dialled address too', async (t) => {
  const [right, wrong] = await Promise.all([start(t, tlsLines(forAddress)), start(t, tlsLines(forName))]);
  assert.equal(await objection(right.url), '');
  assert.match(await objection(wrong.url), /its certificate: .*127\.0\.0\.1 is not in the cert's list/);
});

test('optional TLS is used only where it is asked for', async (t) => {
  const { url } = await start(t, `allow_non_tls: true\n${tlsLines(forAddress)}`);
  await dial(t, url);
  await dial(t, url, ca);
  await assert.rejects(dial(t, url.replace('nats:', 'tls:')), /not signed by an authority that is trusted here/);
});

test('an intermediate authority is enough to trust a server', async (t) => {
  const intermediate = authority.delegate('department');
  const { url } = await start(t, tlsLines(intermediate.issue('server', ['127.0.0.1'])));
  await dial(t, url, file(intermediate.certificate));
});

test('a server that joins later and is named by its address may have the certificate of the first', async (t) => {
  const [one, other] = await freePorts(2);
  const member = (route?: number) =>
    start(
      t,
      `${tlsLines(forName)}\ncluster { name: c, listen: "127.0.0.1:${route}", routes: ["nats://127.0.0.1:${one}"] }`,
    );
  const first = await member(one);
  const connection = await dial(t, `localhost:${first.port}`, ca);
  const second = await member(other);
  const knowsBoth = () => (connection as DialledLink).connection.nats?.info?.connect_urls?.length === 2;
  await until('both servers are announced', knowsBoth);
  await first.stop();
  await until('it is at the second server', () => connection.server === `127.0.0.1:${second.port}`);
});

const DAYS = 1 / 365.25;

test('after an expiry, the error names the certificate and the time', async (t) => {
  const expired = authority.issue('old', ['127.0.0.1'], -DAYS);
  const server = await start(t, tlsLines(expired));
  await assert.rejects(dial(t, server.url, ca), /its certificate: certificate has expired: "CN=old" expired at 2/);
  await server.restart({ config: tlsLines(forAddress).replace('timeout', `ca_file: "${ca}", verify: true, timeout`) });
  const tls = { ca_file: ca, cert_file: file(expired.certificate), key_file: file(expired.key) };
  await assert.rejects(
    connectLink({ servers: [server.url], tls }, realClock),
    /client certificate "CN=old" expired at/,
  );
});

test('a node announces the expiry of its own certificate and of those of NATS, until they are renewed', async (t) => {
  const soon = authority.issue('soon', ['127.0.0.1'], 5 * DAYS);
  const [used, spare] = [await start(t, tlsLines(soon)), await startNatsServer()];
  await spare.stop();
  const [port] = await freePorts(1);
  const own = { cert: file(soon.certificate), key: file(soon.key) };
  const flags = { ...own, cacert: ca, 'listen-metrics-urls': `http://127.0.0.1:${port}` };
  const cluster = await withCluster({ nodes: 1, steadyLeader: true, servers: [used.url, spare.url], flags }, t);
  const metrics = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const daysLeft = async (): Promise<string> => {
    const text = await metrics();
    const samples = [...text.matchAll(/^quorate_certificate_expiry_timestamp_seconds.*source="([\w-]+)".* (\d+)$/gm)];
    const days = (seconds = ''): number => Math.ceil((Number(seconds) - Date.now() / 1_000) / 86_400);
    return samples.map(([, source, seconds]) => `${source} ${Math.min(99, days(seconds))}`).join();
  };
  await cluster.logged('n1', /"certificate-expiring".*"source":"cert".*CN=soon.*expires in 5 days/);
  await cluster.logged('n1', /"certificate-expiring".*"source":"nats-server".*CN=soon/);
  assert.equal(await daysLeft(), 'cert 5,cacert 99,nats-server 5');
  const lifetime = /^quorate_certificate_lifetime_seconds.*source="cert".* (\d+)$/m.exec(await metrics())?.[1];
  assert.equal(Math.floor(Number(lifetime) / 86_400), 370);

  writeFileSync(own.cert, forAddress.certificate);
  writeFileSync(own.key, forAddress.key);
  await used.reload({ config: tlsLines(forAddress) });
  await spare.restart({ config: tlsLines(authority.issue('spare', ['127.0.0.1'], -1.5 * DAYS)) });
  t.after(() => spare.stop());
  process.kill(cluster.pid('n1'), 'SIGHUP');
  await cluster.logged('n1', /"certificate-expired".*CN=spare/);
  await until('the renewal shows', async () => /^cert 99,cacert 99,(nats-server (99|-1),?){2}$/.test(await daysLeft()));
});

test('the first check of certificates dials no server that has shown its certificate already', async (t) => {
  const server = await start(t, tlsLines(forAddress));
  const way = await relay(t, server.url);
  const access = { servers: [way.url], tls: { ca_file: ca }, dial_timeout_ms: 30_000 };
  const link = await connectLink(access, realClock);
  t.after(() => link.close());
  const { dials } = way;
  const shown = new ShownCertificates(access);
  await shown.refresh('unseen');
  assert.deepEqual([shown.current.size, way.dials], [1, dials]);
});

const expiry = (left_hours: number, lifetime_hours: number, subject = '') => ({
  subject,
  end_ms: Date.now() + left_hours * 3_600_000,
  lifetime_ms: lifetime_hours * 3_600_000,
});

test('a short-lived certificate hides no issuer whose alert is more severe', () => {
  const chosen = (leaf_hours: number, issuer_hours: number) =>
    mostPressing([expiry(leaf_hours, 24, 'leaf'), expiry(issuer_hours, 10_000, 'issuer')])?.subject;
  assert.deepEqual([chosen(20, 1_000), chosen(20, 48), chosen(1, 48)], ['leaf', 'issuer', 'leaf']);
  assert.deepEqual([chosen(20, 100), chosen(5, 100), chosen(5, 30)], ['issuer', 'leaf', 'issuer']);
});

test('a short-lived certificate gets no warning until the last quarter of its lifetime', () => {
  const warns = (left_hours: number, lifetime_hours: number): boolean => endsSoon(expiry(left_hours, lifetime_hours));
  assert.deepEqual([warns(8, 24), warns(5, 24), warns(-1, 24)], [false, true, true]);
  assert.deepEqual([warns(15 * 24, 90 * 24), warns(13 * 24, 90 * 24)], [false, true]);
});

test('of several authorities in a file, the one that has signed the own certificate counts', async () => {
  const old = newAuthority('old', undefined, 1);
  const cacert = file(old.certificate + authority.certificate);
  const subjects = async (cert?: string) =>
    (await new CertificateFiles({ cacert, cert }).read()).map(({ subject }) => subject);
  assert.deepEqual(await subjects(file(old.issue('own', []).certificate)), ['CN=own', 'CN=old']);
  assert.deepEqual(await subjects(), ['CN=tests']);
});
