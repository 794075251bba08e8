/** Unit tests of a node's own NATS server: its flags, certificates, routes and log. */
import assert from 'node:assert/strict';
import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { NodeSettings } from '../../actors/shared/ports.js';
import type { Member } from '../../common/raft-types.js';
import { resolveOptions } from '../../server/config/config.js';
import { serveOptions } from '../../server/options/node-options.js';
import { planOwnNats } from '../../server/options/own-nats-options.js';
import { OtherNodes } from '../../server/own-nats/other-nodes.js';
import { Routes } from '../../server/own-nats/routes.js';
import { Collisions } from '../../server/own-nats/routing.js';
import { Secrets } from '../../server/own-nats/secrets.js';
import { serverLog } from '../../server/own-nats/server-log.js';
import { realClock } from '../../server/system/clock.js';
import { listenAddressOf } from '../../server/listening/listen.js';
import { portCertificates, routeCertificates, selfSignedCertificate } from '../../server/tls/certificate.js';
import { newAuthority } from '../access/certificates.js';
import { silentLogger } from '../actors/test-ports.js';
import { manualClock } from '../client/manual-clock.js';
import { temporaryDirectory } from '../support/directories.js';
import { withListener } from '../support/listener.js';

const directory = temporaryDirectory();
function file(text?: string): string {
  const path = join(directory, randomBytes(8).toString('hex'));
  if (text !== undefined) writeFileSync(path, text);
  return path;
}

test('flags that would leave the server open or unusable are rejected with an error that names them', () => {
  const authority = newAuthority('peers');
  const [own, other] = [authority.issue('n1', []), authority.issue('n2', [])];
  const tls = {
    'peer-cert-file': file(own.certificate),
    'peer-cert-key-file': file(own.key),
    'peer-trusted-ca-file': file(authority.certificate),
  };
  const plan = (more: Record<string, string | undefined>) => {
    const flags = { 'listen-peer-urls': 'http://0.0.0.0:2380', 'peer-key-file': 'peer.key', ...more };
    return planOwnNats(resolveOptions(serveOptions, { flags, environment: {} }), [], 'servers' in more);
  };
  assert.equal(plan(tls)?.routeTls?.ca_file, tls['peer-trusted-ca-file']);
  assert.equal(plan({ 'listen-nats-urls': 'nats://0.0.0.0:4222', 'insecure-listen': 'true' })?.clients?.port, 4222);
  const drawing = { 'peer-key-file': undefined, 'auto-peer-key': 'true' };
  for (const more of [tls, { 'insecure-listen': 'true' }, { 'listen-peer-urls': 'http://127.0.0.1:1' }])
    assert.ok(plan({ ...drawing, ...more }));
  for (const [flags, error] of [
    [drawing, /could get the peer key.*--insecure-listen/],
    [{ 'peer-key-file': undefined }, /needs --peer-key-file/],
    [{ servers: 'nats://a:4222' }, /--servers is for external NATS servers/],
    [{ 'listen-peer-urls': undefined, 'auto-peer-key': 'true' }, /add --listen-peer-urls/],
    [{ 'listen-peer-urls': undefined, 'nats-guests': 'true' }, /--nats-guests needs the built-in/],
    [{ ...drawing, 'listen-peer-urls': 'http://127.0.0.1:1,http://10.0.0.1:1' }, /could get the peer key/],
    [{ 'listen-nats-urls': 'nats://0.0.0.0:4222' }, /would expose passwords/],
    [{ 'listen-nats-urls': 'tls://0.0.0.0:4222' }, /needs --cert-file and --key-file/],
    [{ 'listen-nats-urls': 'tls://a:1', 'cert-file': file(), 'key-file': file() }, /--cert-file: .* cannot be read/],
    [{ ...tls, 'peer-trusted-ca-file': undefined }, /--peer-trusted-ca-file must be set too/],
    [{ ...tls, 'peer-cert-file': file() }, /--peer-cert-file: .* cannot be read/],
    [{ ...tls, 'peer-trusted-ca-file': file('text') }, /--peer-trusted-ca-file: .* no certificate found/],
    [{ ...tls, 'peer-cert-key-file': file(other.key) }, /--peer-cert-key-file: .* does not match --peer-cert-file/],
  ] as const) {
    assert.throws(() => plan(flags), error);
  }
});

test('a route certificate covers its hosts, never expires, and verifies only under the same secret', async () => {
  const seed = randomBytes(32);
  const addresses = ['10.0.0.1', '[::1]', '[fd00::]', '[2001:db8::a:1]', '[1:2:3:4:5:6:7:8]', '[::ffff:10.0.0.2]'];
  const hosts = addresses.map((address) => listenAddressOf(`https://${address}:1`).host);
  const long = `${'a'.repeat(60)}.`.repeat(4) + 'example';
  const { cert, key } = await routeCertificates(seed, ['n1.example', long, ...hosts]);
  const certificate = new X509Certificate(cert);
  for (const host of hosts) assert.equal(certificate.checkIP(host), host);
  for (const name of ['n1.example', long]) assert.equal(certificate.checkHost(name), name);
  assert.equal(certificate.checkIP('::2') ?? certificate.checkHost('n2.example'), undefined);
  assert.ok(certificate.checkPrivateKey(createPrivateKey(key)) && !certificate.ca);
  assert.match(`${certificate.validFrom} ${certificate.validTo}`, /1970 .* 9999/);

  const authorityOf = async (secret: Uint8Array) => new X509Certificate((await routeCertificates(secret, ['n2'])).ca);
  const authority = await authorityOf(seed);
  assert.ok(authority.ca && certificate.verify(authority.publicKey));
  assert.ok(authority.raw.includes('\x0c\x0dQuorate peers'), 'the name is a UTF8String, as in every release');
  assert.ok(!certificate.verify((await authorityOf(randomBytes(32))).publicKey));
});

test("a client port's certificate verifies under its peer key's authority, and a self-signed one ends", async () => {
  const seedOf = (byte: number) => new Secrets(new Uint8Array(32).fill(byte), file(), 'quorate').portAuthoritySeed;
  const issued = await Promise.all([1, 1, 2].map((byte) => portCertificates(seedOf(byte), ['n1'])));
  const certificate = new X509Certificate(issued[0]?.cert ?? '');
  const authorities = issued.map(({ ca }) => new X509Certificate(ca));
  const verdicts = authorities.map((ca) => certificate.checkIssued(ca) && certificate.verify(ca.publicKey));
  assert.deepEqual(verdicts, [true, true, false]);
  assert.deepEqual(certificate.keyUsage, ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'], 'for servers and clients');

  const end = new Date('2060-01-01');
  const { cert, key } = await selfSignedCertificate(['n1'], end);
  const own = new X509Certificate(cert);
  assert.deepEqual(
    [own.validToDate, own.checkHost('n1'), own.checkPrivateKey(createPrivateKey(key))],
    [end, 'n1', true],
  );
});

test('a generated peer key is random and saved, and a key from the operator is never handed out', async () => {
  const kept = file();
  const [one, other] = [new Secrets(null, kept, 'quorate'), new Secrets(null, file(), 'quorate')];
  assert.notEqual(one.appPassword, other.appPassword, 'also before there is a key');
  for (const secrets of [one, other]) await secrets.draw();
  assert.notEqual(one.drawn, other.drawn);
  assert.deepEqual(new Secrets(null, kept, 'quorate').key, one.key);

  const key = randomBytes(32);
  const given = new Secrets(key, kept, 'quorate');
  assert.deepEqual([given.key, given.drawn], [key, null]);
  for (const { authoritySeed } of [one, new Secrets(key, kept, 'other')]) {
    assert.notDeepEqual(given.authoritySeed, authoritySeed);
  }
});

const member = (id: number, name: string, ...peer_urls: string[]) => ({
  id: BigInt(id) as Member['id'],
  name,
  peer_urls,
});
const self = member(1, 'n1', 'https://a:1');
const routesIn = (path: string, initial: Record<string, string[]> = {}) =>
  new Routes(path, { name: 'n1', urls: ['https://a:1'] }, new Map(Object.entries(initial)), ['n2']);

test('routes follow the membership, unstarted members included, and survive a restart', async () => {
  const path = file('damaged');
  const routes = routesIn(path, { n1: ['https://a:1'], n2: ['https://b:1'] });
  assert.deepEqual(routes.urls(), ['https://b:1']);
  // An old list, as a node that joins sees it first.
  routes.membersChanged([member(3, 'n3', 'https://c:1')], self.id);
  assert.deepEqual(routes.urls(), ['https://b:1', 'https://c:1']);

  routes.membersChanged([self, member(3, 'n3', 'https://c:1'), member(4, '', 'https://d:1', 'unix://d:1')], self.id);
  routes.heard('n3', ['https://moved:1', 'https://"quote:1'], 0);
  routes.heard('stranger', ['https://e:1'], 0);
  const expected = ['https://c:1', 'https://moved:1', 'https://d:1'];
  assert.deepEqual(routes.urls(), expected);
  await routes.save();
  assert.deepEqual(routesIn(path).urls(), expected);
});

test('a member and its replacement both keep their routes until one of them falls silent', () => {
  const routes = routesIn(file());
  routes.membersChanged([self, member(2, 'n2')], self.id);
  const after = (url: string, now_ms: number) => (routes.heard('n2', [url], now_ms), routes.urls());
  const [old, next] = ['https://old:1', 'https://next:1'];
  assert.deepEqual(after(old, 0), [old]);
  assert.deepEqual(after(next, 1_000), [old, next]);
  assert.deepEqual(after(old, 2_000), [old, next]);
  assert.deepEqual(after(next, 9_000), [next]);
});

test('the initial members are admitted only until the real membership is known', () => {
  const routes = routesIn(file());
  const admitted = () => ['n2', 'n3', 'd', 'e'].filter((name) => routes.admits(name, [`https://${name}:1`]));
  assert.deepEqual(admitted(), ['n2']);
  routes.membersChanged(
    [self, member(2, 'n2'), { ...member(3, 'n3'), unstarted: true }, member(4, '', 'https://d:1')],
    self.id,
  );
  assert.deepEqual(admitted(), ['n3', 'd']);
});

test('a node dials a peer that called only once it is a member, and skips another cluster’s address', () => {
  const routes = routesIn(file());
  const members = [self, member(2, 'n2', 'http://b:1')];
  routes.membersChanged(members, self.id);
  routes.called({ id: '1', name: 'n2', url: 'https://next:1' });
  assert.deepEqual(routes.urls(), ['http://b:1']);
  routes.membersChanged([...members, { ...member(3, 'n2'), unstarted: true }], self.id);
  assert.deepEqual([routes.avoid(['https://b:1']), routes.avoid(['https://b:1'])], [true, false]);
  assert.deepEqual(routes.urls(), ['https://next:1']);
  routes.heard('n2', ['http://b:1'], 0);
  assert.deepEqual(routes.urls(), ['http://b:1', 'https://next:1']);
});

test('a node waits for the greeting of a peer whose port is open', async (t) => {
  const peer = await withListener(t);
  const urls = [`https://${peer.address}`];
  const greeting = { name: 'n2', urls, wants_key: false, key_id: null, wants_reply: false };
  let asked = 0;
  const otherNodes: OtherNodes = new OtherNodes({
    settings: { name: 'n1', peer_urls: [], initial_members: [] } as unknown as NodeSettings,
    logger: silentLogger,
    routes: routesIn(file()),
    secrets: new Secrets(randomBytes(32), file(), 'quorate'),
    send: () => void (++asked === 3 && otherNodes.receive(greeting)),
    routeUp: () => undefined,
    dropRoutes: () => undefined,
    fail: (error) => assert.fail(error),
  });
  await otherNodes.untilRoutesSettle(urls);
  assert.equal(asked, 3);
});

test('only a repeatedly rejected certificate gets advice on keys, and passwords are never logged', () => {
  let now_ms = 0;
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (...words: unknown[]) => void warnings.push(JSON.stringify(words)) };
  const log = serverLog(
    logger,
    { ...realClock, now_ms: () => now_ms },
    { hasKey: () => true, called: () => undefined },
  );
  const handshake = (reason: string) => {
    log.add(`[7] [ERR] 10.0.0.2:${40_000 + now_ms} - rid:${now_ms} - TLS route handshake error: ${reason}`);
    return warnings.splice(0).join();
  };
  assert.equal(handshake('EOF'), '');
  assert.doesNotMatch(handshake('read tcp: i/o timeout'), /^$|key/);
  assert.equal(handshake('remote error: tls: bad certificate'), '');
  now_ms = 2_000;
  assert.match(handshake('remote error: tls: bad certificate'), /different peer key.*10\.0\.0\.2:42000/);
  assert.match(
    handshake("tls: client didn't provide a certificate"),
    /without a certificate.*rejected connection on peer/,
  );

  log.add(`[7] [ERR] Failed to reload server configuration: near "${'ab'.repeat(32)}"`);
  assert.match(warnings.join(), /failed to reload/);
  assert.doesNotMatch(warnings.join() + log.last(), /abab/);
});

test('when two servers’ routes collide, the one with the later name stops dialling for a while', async () => {
  const clock = manualClock();
  const routes = routesIn(file(''), { a: ['https://x:1'], b: ['https://y:1'], z: ['https://z:1'] });
  const heard = new Set<string>();
  let dialled = routes.urls();
  const collisions: Collisions = new Collisions('n1', clock, {
    isHeard: (name) => heard.has(name),
    requestGreetings: () => void heard.add('b'),
    changed: () => void (dialled = routes.urls(collisions.yieldedTo)),
  });
  const duplicated = (name: string): void => void collisions.noteDuplicate(name);
  const log = serverLog(silentLogger, clock, { hasKey: () => true, called: () => undefined, duplicated });
  for (const name of ['a', 'b', 'z'])
    log.add(`[7] [INF] x:1 - rid:9 - Router connection closed: Duplicate Route - Remote: ${name}-0123abcd, Host: x:1`);
  await clock.pass(1_000);
  assert.deepEqual(dialled, ['https://y:1', 'https://z:1']);
  await clock.pass(10_000);
  assert.equal(dialled.length, 3);
});
