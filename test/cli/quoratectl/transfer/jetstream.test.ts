/** `import --from-jetstream` from a real JetStream. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { connect } from 'nats';
import { realClock } from '../../../../server/process/clock.js';
import { connectLink } from '../../../../transport/nats/link.js';
import { startNatsServer } from '../../../process/support/nats-server.js';
import { numbered, withStore } from './store.js';

const directory = mkdtempSync(join(tmpdir(), 'quorate-jetstream-'));
const server = await startNatsServer({ config: `jetstream { store_dir: ${JSON.stringify(directory)} }` });
const nats = await connect({ servers: server.url });
const link = await connectLink({ servers: [server.url] }, realClock);
after(async () => {
  await Promise.all([nats.close(), link.close()]);
  await server.stop();
  rmSync(directory, { recursive: true });
});

const requestNats = async (subject: string, body: Uint8Array): Promise<Uint8Array> =>
  (await link.request(subject, body, new Map(), 10_000)).body;

test('the last value of each key is copied, and deleted and purged keys are not', async (t) => {
  const { ctl, state } = await withStore(t, { requestNats });
  const bucket = await nats.jetstream().views.kv('app', { history: 5 });
  assert.match((await ctl('import --from-jetstream app')).stdout, /^Created 0 keys/);
  for (const key of ['a.b', 'deleted', 'purged', 'again']) await bucket.put(key, 'old');
  await bucket.delete('deleted');
  await bucket.purge('purged');
  await bucket.delete('again');
  await bucket.put('again', Uint8Array.of(0, 0xff));
  await bucket.put('a.b', 'new');
  await bucket.put('empty', '');
  await bucket.put('large', 'x'.repeat(1_000_000));
  assert.equal((await ctl('import --from-jetstream app')).stderr, '');
  assert.deepEqual(await state(), { 'a.b': 'new', again: '\x00\xff', empty: '', large: 'x'.repeat(1_000_000) });
  assert.match(
    (await ctl('import --from-jetstream none', '', 1)).stderr,
    /"none": this NATS account has no such bucket/,
  );
  await ctl('import --from-jetstream a.>', '', 128);
});

test('no key is missed when earlier keys expire between two pages, and TTLs and writes get a warning', async (t) => {
  const bucket = await nats.jetstream().views.kv('pages', { ttl: 3_600_000 });
  const keys = numbered('k', 50);
  await Promise.all(keys.map((key) => bucket.put(key, 'v')));
  const { streams } = await nats.jetstreamManager();
  let expiring = keys.slice(0, 2);
  /** The server's pages have 100,000 subjects. This cuts them to ten. */
  const inShortPages = async (subject: string, body: Uint8Array): Promise<Uint8Array> => {
    const { offset } = JSON.parse(Buffer.from(body).toString()) as { offset?: number };
    if (offset === undefined) return requestNats(subject, body);
    if (offset > 0 && expiring.length > 0) {
      for (const key of expiring.splice(0)) await streams.purge('KV_pages', { filter: `$KV.pages.${key}` });
      await bucket.put('k1049', 'v');
    }
    const info = JSON.parse(Buffer.from(await requestNats(subject, body)).toString()) as {
      state: { subjects: object };
    };
    info.state.subjects = Object.fromEntries(Object.entries(info.state.subjects).slice(0, 10));
    return Buffer.from(JSON.stringify(info));
  };
  const { ctl, state } = await withStore(t, { requestNats: inShortPages });
  assert.match((await ctl('import --from-jetstream pages')).stderr, /TTL of 50 keys.*\n.*changed while it was read/);
  assert.deepEqual(Object.keys(await state()), keys);
  expiring = keys.slice(2, 12);
  assert.match((await ctl('import --from-jetstream pages', '', 1)).stderr, /too many of its keys were removed/);
});
