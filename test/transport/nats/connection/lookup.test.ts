/** Announced names are found as the system finds them, also where DNS is silent about names that are not its own. */
import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { test, type TestContext } from 'node:test';
import { lookUpInBackground } from '../../../../transport/nats/dial/background-lookup.js';
import { lookUpAnnounced } from '../../../../transport/nats/dial/lookup.js';

/** DNS knows the names in `zone`, and is silent about all others. Returns the names that it is asked for. */
function mockDns(t: TestContext, resolvConf: string, zone: Readonly<Record<string, string>>): readonly string[] {
  const asked: string[] = [];
  t.mock.method(files, 'readFile', (path: string) => Promise.resolve(path === '/etc/resolv.conf' ? resolvConf : ''));
  t.mock.method(dns.Resolver.prototype, 'resolve', (name: string) => {
    asked.push(name);
    return name in zone ? Promise.resolve([zone[name]]) : new Promise(() => undefined);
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
] as const) {
  test(`with ${JSON.stringify(resolvConf)}, DNS is asked for ${order.join(', then ')}`, async (t) => {
    const asked = mockDns(t, resolvConf, { 'nats-2.nats.svc.test': '10.0.0.2' });
    assert.deepEqual(await lookUpInBackground('nats-2.nats', t.signal), ['10.0.0.2']);
    assert.deepEqual(asked, order);
  });
}

test('a dial asks the system for a name that DNS is silent about', async (t) => {
  mockDns(t, '', {});
  assert.deepEqual(await lookUpAnnounced('nats-2.local', t.signal), ['10.0.0.9']);
});
