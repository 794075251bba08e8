/** The export of docs/reference/access.md at a real server: a client in another account can do all that others can. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { connect as connectRaw } from 'nats';
import { startNatsServer } from '../process/support/nats-server.js';
import { withCluster } from '../process/support/with-cluster.js';
import { ctl } from './people.js';

const document = readFileSync(new URL('../../../docs/reference/access.md', import.meta.url), 'utf8');
const [, snippet = ''] = /^```\n(accounts \{\n {2}store[^]*?)^```$/m.exec(document) ?? [];
const permissions =
  'permissions: { publish: ["_quorate.quorate.>", "$SRV.INFO.quorate", "_R_.>", "quorate.events.>", "quorate.beat"] }';
const accounts = snippet.replace('$NODE_PASSWORD', () => `p, ${permissions}`).replace('$APP_PASSWORD', 'p');
const renamed =
  'other { users: [{ user: other, password: p }], ' +
  'imports: [{ service: { account: store, subject: "quorate.>" }, to: "kv.>" }] }\n  shop {';

const nats = await startNatsServer({ config: accounts.replace('[shop]', '[shop, other]').replace('shop {', renamed) });
const flags = { 'nats-user': 'node', 'nats-password': 'p', 'event-feed': 'true' };
const cluster = await withCluster({ nodes: 1, clusterName: 'quorate', servers: [nats.url], flags });
const client = await cluster.connect({ user: 'app', password: 'p', timeoutMs: 30_000 });
const big = randomBytes(1_400_000);
after(() => nats.stop());

test('watchers share a stream, and get more than its window, in pieces', async () => {
  const watcher = client.watch('big/', { prefix: true });
  await watcher.created;
  // It is created through the stream's session.
  const second = client.watch('small');
  await second.created;
  const values = 10;
  for (let n = 0; n < values; n++) await client.kv.put(`big/${n}`, big);
  let received = 0;
  for await (const { events } of watcher) {
    assert.ok(events.every(({ kv }) => big.equals(kv.value)));
    if ((received += events.length) === values) break;
  }
  await second.cancel();
});

test('an answer larger than what is sent without acknowledgements', async () => {
  const { kvs } = await client.kv.get('big/', { prefix: true });
  assert.equal(kvs.filter(({ value }) => big.equals(value)).length, 10);
});

test('an import under another name', async () => {
  const other = await cluster.connect({ user: 'other', password: 'p', clusterName: 'kv', timeoutMs: 30_000 });
  await other.watch('first').created;
  await other.watch('second').created;
  await other.kv.put('renamed', big);
});

test('quoratectl locks, and saves a snapshot', async () => {
  const access = [`--servers=${nats.url}`, '--nats-user=app', '--nats-password=p', '--command-timeout=60s'];
  const locked = await ctl([...access, 'lock', 'name', '--', 'true']);
  assert.equal(locked.code, 0, locked.stderr);
  const saved = await ctl([...access, 'snapshot', 'save', join(cluster.directory, 'saved.db')]);
  assert.equal(saved.code, 0, saved.stderr);
});

test('a plain client finds the members, gets the event feed, and is told the subject of its stream', async (t) => {
  const raw = await connectRaw({ servers: nats.url, user: 'app', pass: 'p' });
  t.after(() => raw.close());
  const request = (subject: string, body: string) => raw.request(subject, body, { timeout: 30_000 });
  assert.match((await request('$SRV.INFO.quorate', '')).string(), /"member":"n1"/);
  const fed = new Promise((resolve) => raw.subscribe('quorate.events.fed', { max: 1, callback: resolve }));
  await request('quorate.kv.put', '{"key":"fed"}');
  assert.equal(await fed, null);
  const { headers } = await request('quorate.watch.create', '{"key":"fed"}');
  assert.match(headers?.get('Quorate-Session') ?? '', /^member\.n1\.watch\.\w+$/);
  assert.doesNotMatch(cluster.output('n1'), /nats-refused/);
});

test('an export that allows one response passes on any value that fits a message', async (t) => {
  const config = accounts.replaceAll('response_type: stream', 'response_type: singleton');
  assert.notEqual(config, accounts);
  const server = await startNatsServer({ config });
  const own = await withCluster({ nodes: 1, clusterName: 'quorate', servers: [server.url], flags }, t);
  t.after(() => server.stop());
  const app = await own.connect({ user: 'app', password: 'p', timeoutMs: 30_000 });
  await app.kv.put('k', big.subarray(0, 900_000));
  assert.equal((await app.kv.get('k')).kvs[0]?.value.length, 900_000);
});
