/** `import --from-jetstream` from a real JetStream, at its own server and at a leaf node. */
import assert from 'node:assert/strict';
import { after, test, type TestContext } from 'node:test';
import { connect } from 'nats';
import { realClock } from '../../../../server/system/clock.js';
import { connectLink } from '../../../../transport/nats/link.js';
import { consumeLatest } from '../../../../transport/nats/jetstream/consumer.js';
import { freePorts } from '../../../process/support/ports.js';
import { startNatsServer } from '../../../process/support/nats-server.js';
import { temporaryDirectory } from '../../../support/directories.js';
import { until } from '../../../support/until.js';
import { numbered, withStore } from './store.js';

const directory = temporaryDirectory();
const [leafPort] = await freePorts(1);
const MAX_PAYLOAD = 20_000;
const hub = await startNatsServer({
  config: `jetstream { store_dir: ${JSON.stringify(directory)} }
    max_payload: ${MAX_PAYLOAD}
    leafnodes { listen: "127.0.0.1:${leafPort}" }
    accounts { APP { jetstream: enabled, users: [
      { user: app, password: x }
      { user: reader, password: x, permissions: { publish: { deny: ["$JS.API.CONSUMER.>"] } } }
    ] } }
    no_auth_user: app`,
});
const leaf = await startNatsServer({
  config: `max_payload: ${MAX_PAYLOAD}
    default_js_domain: { "$G": "" }
    leafnodes { remotes: [{ url: "nats://app:x@127.0.0.1:${leafPort}" }] }`,
});
const nats = await connect({ servers: hub.url });
const { streams, consumers } = await nats.jetstreamManager();
after(async () => {
  await nats.close();
  await Promise.all([leaf.stop(), hub.stop()]);
});

const WITH_CONSUMER = { servers: [hub.url] };
const WITHOUT_CONSUMER = { servers: [hub.url], user: 'reader', password: 'x' };
const AT_LEAF = { servers: [leaf.url] };

/** `afterInfo` runs once, when the import has looked at the bucket. */
async function importer(t: TestContext, access: typeof AT_LEAF, afterInfo: (() => Promise<unknown>)[] = []) {
  const link = await connectLink(access, realClock);
  t.after(() => link.close());
  const request = (subject: string, body: Uint8Array) => link.request(subject, body, new Map(), 30_000);
  await until('JetStream responds', () => request('$JS.API.INFO', new Uint8Array()).then(Boolean, () => false));
  return withStore(t, {
    requestNats: async (subject, body) => {
      const response = await request(subject, body);
      assert.ok(access !== AT_LEAF || response.body.length <= MAX_PAYLOAD);
      await afterInfo.shift()?.();
      return response.body;
    },
    consumeLatest: (reading) => consumeLatest(access, realClock, reading, 30_000),
  });
}

for (const [name, access] of Object.entries({ consumer: WITH_CONSUMER, requests: WITHOUT_CONSUMER })) {
  test(`by ${name}: the last value of each key is copied, and deleted and purged keys are not`, async (t) => {
    const { ctl, state } = await importer(t, access);
    const bucket = await nats.jetstream().views.kv(name, { history: 5 });
    assert.match((await ctl(`import --from-jetstream ${name}`)).stdout, /^Created 0 keys/);
    for (const key of ['a.b', 'deleted', 'purged', 'again']) await bucket.put(key, 'old');
    await bucket.delete('deleted');
    await bucket.purge('purged');
    await bucket.delete('again');
    await bucket.put('again', Uint8Array.of(0, 0xff));
    await bucket.put('a.b', 'new');
    await bucket.put('empty', '');
    await bucket.put('large', 'x'.repeat(MAX_PAYLOAD));
    assert.doesNotMatch((await ctl(`import --from-jetstream ${name} --no-dest-prefix`)).stderr, /warning/i);
    assert.deepEqual(await state(), { 'a.b': 'new', again: '\x00\xff', empty: '', large: 'x'.repeat(MAX_PAYLOAD) });
    assert.deepEqual(await consumers.list(`KV_${name}`).next(), []);
    const { stderr } = await ctl('import --from-jetstream none', '', 1);
    assert.match(stderr, /"none": this NATS account has no such bucket/);
    await ctl('import --from-jetstream a.>', '', 128);
  });

  test(`by ${name}: TTLs are kept, and a change fails the command, but loses no other key`, async (t) => {
    const bucket = await nats.jetstream().views.kv(`${name}-live`, { ttl: 3_600_000 });
    const keys = numbered('k', 50);
    await Promise.all(keys.map((key) => bucket.put(key, 'v')));
    const change = async (): Promise<void> => {
      await streams.purge(`KV_${name}-live`, { filter: `$KV.${name}-live.k1049` });
      await bucket.put('k1003', 'v');
    };
    const { ctl, state, kv, lease } = await importer(t, access, [change]);
    const { stderr } = await ctl(`import --from-jetstream ${name}-live`, '', 1);
    assert.match(stderr, /changed while it was read/);
    assert.deepEqual(Object.keys(await state()), numbered(`${name}-live/k`, 49));
    const { kvs } = await kv.get(`${name}-live/k1000`);
    const { grantedTtlMs } = await lease.timeToLive(kvs[0]?.lease ?? 0n);
    assert.ok(grantedTtlMs > 3_000_000 && grantedTtlMs <= 3_601_000, `the TTL is ${grantedTtlMs} ms`);
  });
}

test('at a leaf node, neither many keys nor a large value make a response exceed max_payload', async (t) => {
  const bucket = await nats.jetstream().views.kv('far');
  const keys = numbered('k', 1_500);
  await Promise.all(keys.map((key) => bucket.put(key, 'v')));
  await bucket.put('large', 'x'.repeat(0.9 * MAX_PAYLOAD));
  const { ctl, state } = await importer(t, AT_LEAF);
  assert.doesNotMatch((await ctl('import --from-jetstream far --no-dest-prefix')).stderr, /warning/i);
  assert.deepEqual(Object.keys(await state()), [...keys, 'large']);
});

test('an empty mirror whose source is missing is an error', async (t) => {
  await streams.add({ name: 'KV_orphan', mirror: { name: 'KV_missing' }, max_msgs_per_subject: 1 });
  const { ctl } = await importer(t, WITH_CONSUMER);
  assert.match((await ctl('import --from-jetstream orphan', '', 1)).stderr, /cannot reach its source.*"KV_missing"/);
});

test('[safety] no pull has a limit in bytes, at which NATS 2.9 would skip a message', async (t) => {
  const { ctl } = await importer(t, WITH_CONSUMER);
  const bucket = await nats.jetstream().views.kv('pulled');
  await bucket.put('k', 'v');
  const pulls = nats.subscribe('$JS.API.CONSUMER.MSG.NEXT.KV_pulled.*', { max: 1 });
  await nats.flush();
  await ctl('import --from-jetstream pulled');
  for await (const pull of pulls) assert.equal(pull.json<{ max_bytes?: number }>().max_bytes, undefined);
});
