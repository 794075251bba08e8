/** Announced names are found as the system finds them, also where DNS is silent about names that are not its own. */
import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { isIP } from 'node:net';
import { test, type TestContext } from 'node:test';
import { lookUpInBackground } from '../../../../transport/nats/dial/background-lookup.js';
import { lookUp, lookUpAnnounced } from '../../../../transport/nats/dial/lookup.js';
import { turn } from '../../../client/manual-clock.js';

/** An address, or the code of an error. */
type Records = Readonly<Record<string, string | Promise<string>>>;

/**
 * DNS answers the questions in `zone`, such as `A host`, and is silent about all others. The system finds every name.
 * Returns the names that DNS is asked for.
 */
function mockDns(t: TestContext, resolvConf: string, zone: Records, hosts = ''): readonly string[] {
  const asked: string[] = [];
  const texts: Records = { '/etc/resolv.conf': resolvConf, '/etc/hosts': hosts };
  t.mock.method(files, 'readFile', (path: string) => Promise.resolve(texts[path] ?? ''));
  t.mock.method(dns.Resolver.prototype, 'resolve', async (name: string, type: string) => {
    asked.push(name);
    const answer = await (zone[`${type} ${name}`] ?? new Promise<never>(() => undefined));
    if (isIP(answer) === 0) throw Object.assign(new Error(answer), { code: answer });
    return [answer];
  });
  t.mock.method(dns, 'lookup', () => Promise.resolve([{ address: '10.0.0.9' }]));
  syncBuiltinESMExports();
  // The timers of a lookup do not keep the process alive.
  const timer = setInterval(() => undefined, 1_000);
  t.after(() => {
    clearInterval(timer);
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  return asked;
}

for (const [resolvConf, order] of [
  ['search svc.test\noptions ndots:5', ['nats-2.nats.svc.test']],
  ['search other.test svc.test\noptions rotate ndots:2', ['nats-2.nats.other.test', 'nats-2.nats.svc.test']],
  ['domain svc.test', ['nats-2.nats', 'nats-2.nats.svc.test']],
  ['search old.test\nSEARCH . svc.test # other.test\noptions ndots:1\noptions ndots:2', ['nats-2.nats.svc.test']],
] as const) {
  test(`with ${JSON.stringify(resolvConf)}, DNS is asked for ${order.join(', then ')}`, async (t) => {
    const asked = mockDns(t, resolvConf, { 'A nats-2.nats.svc.test': '10.0.0.2' });
    assert.deepEqual(await lookUpInBackground('nats-2.nats', t.signal), ['10.0.0.2']);
    assert.deepEqual(asked, order);
  });
}

test('a dial asks the system for a name that DNS is silent about', async (t) => {
  mockDns(t, '', {});
  assert.deepEqual(await lookUpAnnounced('nats-2.local', t.signal), ['10.0.0.9']);
});

test('DNS is asked for IPv6 if it has no IPv4 address, but not if it has timed out', async (t) => {
  const ofIpv4 = ['10.0.0.2', 'ENODATA', 'ENOTFOUND', 'ESERVFAIL', 'EREFUSED', 'ETIMEOUT', 'ECANCELLED'];
  const zone: Record<string, string> = {};
  for (const [at, answer] of ofIpv4.entries())
    Object.assign(zone, { [`A n${at}.`]: answer, [`AAAA n${at}.`]: 'fd00::2' });
  const asked = mockDns(t, 'search svc.test\noptions ndots:5', zone);
  const found = await Promise.all(ofIpv4.map((_, at) => lookUpInBackground(`n${at}.`, t.signal)));
  assert.deepEqual(found.map(String), ['10.0.0.2', 'fd00::2', 'fd00::2', 'fd00::2', 'fd00::2', '', '']);
  assert.doesNotMatch(asked.join(), /svc/, 'a name with a final dot is complete');
});

test('a name without an address in one search domain is found in the next', async (t) => {
  mockDns(t, 'search a b', { 'A n.a': 'ENODATA', 'AAAA n.a': 'ENODATA', 'A n.b': '10.0.0.2' });
  assert.deepEqual(await lookUpInBackground('n', t.signal), ['10.0.0.2']);
});

test('an address, and a name in the hosts file, need no DNS', async (t) => {
  const asked = mockDns(t, '', {}, '10.0.0.1 n1 # n2\n#10.0.0.3 n2\n 10.0.0.2\tn2.test N2\nfd00::2 n2\n10.0.0.4 n22');
  const found = await Promise.all(['N2', '10.0.0.7', 'fd00::7'].map((host) => lookUpInBackground(host, t.signal)));
  assert.deepEqual([found, asked], [[['10.0.0.2', 'fd00::2'], ['10.0.0.7'], ['fd00::7']], []]);
});

test('an aborted lookup cancels its question, and asks no other', async (t) => {
  const [dial, answer] = [new AbortController(), Promise.withResolvers<string>()];
  const asked = mockDns(t, '', { 'A n': answer.promise, 'AAAA n': 'fd00::2' });
  const cancel = t.mock.method(dns.Resolver.prototype, 'cancel', () => undefined);
  const found = lookUpInBackground('n', dial.signal);
  await turn();
  dial.abort();
  answer.resolve('ENODATA');
  assert.deepEqual([await found, asked, cancel.mock.callCount()], [[], ['n'], 1]);
});

test('the system gets one announced name at a time, none that DNS knows, and each name anew', async (t) => {
  const unknown = ['a', 'b', 'c'].map((name) => [`A ${name}`, 'ETIMEOUT'] as const);
  mockDns(t, '', { ...Object.fromEntries(unknown), 'A known': '10.0.0.2' });
  const first = Promise.withResolvers<never>();
  const asked: string[] = [];
  t.mock.method(dns, 'lookup', (name: string) =>
    asked.push(name) === 1 ? first.promise : Promise.resolve([{ address: '10.0.0.8' }, { address: 'fd00::8' }]),
  );
  syncBuiltinESMExports();
  const ended = new AbortController();
  const lookups = ['a', 'b', 'c'].map((name) =>
    lookUpAnnounced(name, name === 'b' ? ended.signal : t.signal).catch(String),
  );
  assert.deepEqual(await lookUpAnnounced('known', t.signal), ['10.0.0.2']);
  await turn();
  await lookUp('own');
  assert.deepEqual(asked, ['a', 'own']);
  ended.abort();
  first.reject(new Error('unknown'));
  const [failed, aborted, last] = await Promise.all(lookups);
  assert.deepEqual([failed, aborted, last], ['Error: unknown', [], ['10.0.0.8', 'fd00::8']]);
  await lookUp('c');
  assert.deepEqual(asked, ['a', 'own', 'c', 'c']);
});
