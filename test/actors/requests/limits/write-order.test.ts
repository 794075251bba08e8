/** The writes of one connection take effect in the order sent, whatever their form. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { plainCluster } from '../../coordination/plain-client.js';

const REGISTRATION = { key: 'service', value: 'up', ttl: 60, renew: true };
const HOLDER = { name: 'job', holder: 'me' };
const HOLD = { ...HOLDER, ttl: 60 };

type Sent = readonly [endpoint: string, body: object];

/** `atOnce` sends the requests without waiting, behind a burst of so many puts. */
async function clusterBehind(t: TestContext, burst: number) {
  const started = await plainCluster(t);
  const { send, call, run, cluster } = started;
  await call('kv.put', { key: 'first' });
  cluster.member('leader').slowDisk(5);
  const atOnce = async (...requests: Sent[]) => {
    const puts = Array.from({ length: burst }, () => send('kv.put', { key: 'burst' }));
    const responses = await run(Promise.all(requests.map((request) => send(...request))));
    await run(Promise.all(puts));
    assert.deepEqual(
      responses.flatMap(({ error }) => error ?? []),
      [],
    );
    return responses;
  };
  const stored = async (key: string) => (await call('kv.range', { key })).kvs[0];
  return { ...started, atOnce, stored };
}

for (const [load, burst] of Object.entries({ 'at an idle member': 0, 'behind a burst': 1_500 })) {
  test(`${load}, a registration follows its connection's earlier write to the key`, async (t) => {
    const { atOnce, stored } = await clusterBehind(t, burst);
    const earlier: Sent[] = [
      ['kv.put', { key: 'service', value: 'starting' }],
      // From here on, the state shows the registration as it should be, when it arrives.
      ['kv.put', { key: 'service', value: 'starting' }],
      ['kv.delete', { key: 'service' }],
      ['kv.delete', { key: 'serv', prefix: true }],
      ['kv.txn', { success: [{ put: { key: 'service', value: 'other' } }] }],
      ['kv.put', { ...REGISTRATION, value: 'down' }],
    ];
    for (const write of earlier) {
      const [, registered] = await atOnce(write, ['kv.put', REGISTRATION]);
      const kv = await stored('service');
      assert.deepEqual([kv?.value, kv?.lease], ['up', registered?.lease], JSON.stringify(write));
    }
    await atOnce(['lease.revoke', { id: (await stored('service'))?.lease }], ['kv.put', REGISTRATION]);
    assert.equal((await stored('service'))?.value, 'up');
  });

  test(`${load}, no later write passes a registration, a holder's request or an unlock`, async (t) => {
    const { atOnce, stored, call } = await clusterBehind(t, burst);
    await atOnce(['kv.put', REGISTRATION], ['kv.delete', { key: 'service' }]);
    assert.equal(await stored('service'), undefined);

    await call('kv.put', REGISTRATION);
    await atOnce(['kv.put', { ...REGISTRATION, value: 'stopping' }], ['kv.put', { key: 'service', value: 'down' }]);
    assert.equal((await stored('service'))?.value, 'down');

    await atOnce(['lock.lock', HOLD], ['lock.unlock', HOLDER]);
    assert.deepEqual((await call('kv.range', { key: 'job/', prefix: true })).kvs, []);

    const { key } = await call('lock.lock', { name: 'other', ttl: 60 });
    const [unlocked, put] = await atOnce(['lock.unlock', { key }], ['kv.put', { key: 'after' }]);
    assert.equal(put?.header.revision, (unlocked?.header.revision ?? 0) + 1);
  });

  test(`${load}, a holder that leaves and at once holds again has its key afterwards`, async (t) => {
    const { atOnce, stored, call } = await clusterBehind(t, burst);
    const first = await call('lock.lock', HOLD);
    const [, again] = await atOnce(['lock.unlock', HOLDER], ['lock.lock', HOLD]);
    assert.ok(again?.held === true && again.rev > first.rev);
    assert.equal((await stored(again.key))?.mod_revision, again.rev);
  });
}

test("a registration that follows another client's revocation keeps its position", async (t) => {
  const { send, call, run, stored } = await clusterBehind(t, 0);
  const { lease } = await call('kv.put', REGISTRATION);
  const revoked = send('lease.revoke', { id: lease }, { 'Quorate-Client': 'other|10.0.0.1' });
  const registered = ['one', 'two', 'two'].map((value) => send('kv.put', { ...REGISTRATION, value }));
  await run(Promise.all([revoked, ...registered, send('kv.delete', { key: 'service' })]));
  assert.equal(await stored('service'), undefined);
});

test('on a stalled disk, renewals wait neither for unrelated deletions nor for each other', async (t) => {
  const { send, call, cluster, stored } = await clusterBehind(t, 0);
  const { lease } = await call('kv.put', { ...REGISTRATION, ttl: 3 });
  await call('lock.lock', HOLD);
  cluster.member('leader').slowDisk(60_000);
  void send('kv.delete', { key: 'cache/', prefix: true });
  assert.equal((await call('lock.lock', HOLD, { 'Quorate-Timeout-Ms': '500' })).held, true);
  for (let second = 0; second < 5; second++) {
    void send('kv.put', { ...REGISTRATION, ttl: 3, value: `${second}` });
    await cluster.advance(1_000);
  }
  cluster.member('leader').slowDisk(0);
  await call('kv.put', { key: 'last' });
  const kv = await stored('service');
  assert.deepEqual([kv?.value, kv?.lease], ['4', lease]);
});

test('a request that waits for a lock holds up no later write of its connection', async (t) => {
  const { send, call, run } = await clusterBehind(t, 0);
  await call('lock.lock', { ...HOLD, holder: 'other' });
  await call('lock.lock', HOLD);
  const waiting = send('lock.lock', { ...HOLD, wait_ms: 10_000 });
  await call('lock.unlock', { ...HOLDER, holder: 'other' });
  assert.equal((await run(waiting)).held, true);
});

test('a leader that stops or hands over first stores the writes that wait in its queue', async (t) => {
  const { send, run, cluster, client, repeat } = await plainCluster(t, 3);
  const ways = [
    () =>
      client.maintenance.moveLeader(cluster.members.find((member) => member !== cluster.member('leader'))?.name ?? ''),
    () => cluster.member('leader').node?.stop(),
  ];
  for (const handOver of ways) {
    await repeat('kv.put', { key: 'first' });
    for (const member of cluster.members) member.slowDisk(50);
    const puts = Array.from({ length: 5_000 }, () => send('kv.put', { key: 'k' }));
    await run(send('kv.range', { key: 'any', serializable: true }));
    await run(Promise.resolve(handOver()));
    const failed = (await run(Promise.all(puts))).filter(({ error }) => error !== undefined);
    assert.equal(failed.length, 0, failed[0]?.error?.message);
  }
});
