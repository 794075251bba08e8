/** A reload of NATS takes a permission from a running client, and another gives it back. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { exclusively, openSession, openView } from '../../client/index.js';
import { INBOX, Withdrawals } from '../../transport/nats/link/withdrawals.js';
import { startNatsServer } from '../process/support/nats-server.js';
import { withCluster } from '../process/support/with-cluster.js';
import { until } from '../support/until.js';

const allowing = (permissions = '') => ({
  config: `accounts { A { users: [{ user: all }, { user: app, password: app, permissions: { ${permissions} } }] } }
    no_auth_user: all`,
});
const nats = await startNatsServer(allowing());
const cluster = await withCluster({ nodes: 1, servers: [nats.url] });
after(() => nats.stop());
const admin = await cluster.connect({ timeoutMs: 60_000 });

for (const [name, mistake] of Object.entries({ inbox: 'subscribe: "typo.>"', requests: 'publish: "typo.>"' })) {
  test(`running work continues after NATS has denied its ${name} for a moment`, { timeout: 120_000 }, async (t) => {
    const app = await cluster.connect({ user: 'app', password: 'app', timeoutMs: 60_000 });
    t.after(() => app.close());
    const view = await openView(app, `${name}/`);
    const watcher = app.watch(`${name}/key`);
    await watcher.created;
    const session = await openSession(app, { ttlMs: 60_000 });
    await app.lease.keepAliveOnce(session.lease);
    const holder = await openSession(admin);
    await admin.kv.put(`${name}-job/${holder.lease.toString(16)}`, '', { lease: holder.lease });
    const job = exclusively(app, `${name}-job`, () => 'done');
    const areQueued = async () => (await admin.kv.get(`${name}-job/`, { prefix: true })).count === 2;
    await until('both queue for the lock', areQueued);

    await nats.reload(allowing(mistake));
    const renewals = app.lease.keepAlive(session.lease, { ttlMs: 60_000 });
    const put = app.text.put(`${name}/key`, 'waited');
    await holder.close();
    await assert.rejects(app.kv.put('other', '', { timeoutMs: 1_000 }), { code: /PermissionDenied|Unavailable/ });
    await until('the view is stale', () => view.stale);
    await assert.rejects(app.watch('new').created, { code: 'PermissionDenied' });
    await nats.reload(allowing());

    await put;
    assert.equal(await job, 'done');
    await until('the view is current', () => view.size === 1 && !view.stale);
    assert.equal((await watcher[Symbol.asyncIterator]().next()).done, false);
    assert.ok(renewals.alive);
  });
}

test('a denial counts as an outage only for ten minutes, and only if something was allowed before', () => {
  let now_ms = 0;
  const withdrawals = new Withdrawals({ now_ms: () => now_ms });
  assert.equal(withdrawals.noteDenied(INBOX), false);
  withdrawals.noteServed('c.member.n1.watch.create');
  assert.equal(withdrawals.noteDenied('c.batch'), false);
  assert.equal(withdrawals.noteDenied('c.watch.create'), true);
  now_ms += 600_000;
  assert.equal(withdrawals.noteDenied('c.watch.create'), false);
  withdrawals.noteServed('c.watch.create');
  assert.equal(withdrawals.noteDenied('c.watch.create'), true);
});
