/** A leader and a client move to a nearer NATS server while they work. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect as connectNats, headers } from 'nats';
import { relay, until } from '../../transport/reconnect/support.js';
import { startNatsCluster } from '../support/nats-server.js';
import { withCluster } from '../support/with-cluster.js';

const node = `{ user: node, password: secret, permissions: { allow_responses: { max: -1, expires: "10m" }
  publish: ["_quorate.>", "$SRV.>"], subscribe: [">"] } }`;
const config = () => `authorization { users: [${node}, { user: app, password: secret }] }`;
const nats = await startNatsCluster(2, { isUnadvertised: true, config });
const [first = '', second = ''] = nats.urls;
const [far, near] = [await relay({ after }, first, 75), await relay({ after }, second, 0, false)];
const cluster = await withCluster({
  nodes: 1,
  steadyLeader: true,
  servers: [second.replace('//', '//app:secret@')],
  flags: () => ({ servers: `${far.url},${near.url}`, 'nats-user': 'node', 'nats-password': 'secret' }),
});
after(() => nats.stop());
const patient = { timeoutMs: 60_000 };

test('a leader with allow_responses answers a waiting lock after its move, and applies writes in order', async (t) => {
  const plain = await connectNats({ servers: second, user: 'app', pass: 'secret' });
  t.after(() => plain.close());
  const fields = headers();
  fields.set('Quorate-Timeout-Ms', '300000');
  const ask = async (op: string, body: object) => {
    const options = { timeout: 300_000, headers: fields };
    return (await plain.request(`${cluster.clusterName}.${op}`, JSON.stringify(body), options)).json<{ key: string }>();
  };
  const { key } = await ask('lock.lock', { name: 'job', ttl: 600 });
  const waiting = ask('lock.lock', { name: 'job', ttl: 600 });
  const client = await cluster.connect(patient);
  await client.kv.put('key', 'first');
  const puts: Promise<number>[] = [];
  const timer = setInterval(() => puts.push(client.kv.put('key', '').then(({ header }) => header.revision)), 10);
  near.isOpen = true;
  const places = async () => String(await nats.placesOf(`${cluster.clusterName} n1 door`));
  // Only the login on which the lock waits stays behind.
  await until(async () => (await nats.placesOf(`${cluster.clusterName} n1 `)).filter((at) => at === 0).length <= 1);
  await client.kv.get('key');
  clearInterval(timer);
  const revisions = await Promise.all(puts);
  assert.deepEqual(
    revisions,
    revisions.map((_, index) => (revisions[0] ?? 0) + index),
  );
  await ask('lock.unlock', { key });
  assert.ok((await waiting).key);
  await until(async () => (await places()) === '1');
});

test('a watch follows its client to the nearer server, and misses no event', async (t) => {
  const [slow, quick] = [await relay(t, first, 75), await relay(t, second, 0, false)];
  const access = { servers: [slow.url, quick.url], user: 'app', password: 'secret', name: 'watching' };
  const client = await cluster.connect({ ...access, ...patient });
  const watcher = client.watch('watched');
  await watcher.created;
  quick.isOpen = true;
  let puts = 0;
  await until(async () => {
    await client.kv.put('watched', '');
    puts++;
    return String(await nats.placesOf('watching')) === '1';
  });
  const versions: number[] = [];
  for await (const { events } of watcher) {
    versions.push(...events.map(({ kv }) => kv.version));
    if (versions.at(-1) === puts) break;
  }
  assert.equal(versions.length, puts);
});
