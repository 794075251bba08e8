/** A leader, a client and a replica move to a nearer NATS server while they work. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect as connectNats, headers } from 'nats';
import { relay } from '../../transport/nats/connection/support.js';
import { ReplicaProcess } from '../edge/replica-process.js';
import { startNatsCluster } from '../support/nats-server.js';
import { freePorts } from '../support/ports.js';
import { withCluster } from '../support/with-cluster.js';
import { until } from '../../support/until.js';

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
  // Unlike a plain request, the client waits until the leader's subscriptions have reached this server.
  const client = await cluster.connect(patient);
  await client.kv.put('key', 'ready');
  const { key } = await ask('lock.lock', { name: 'job', ttl: 600 });
  const waiting = ask('lock.lock', { name: 'job', ttl: 600 });
  await client.kv.put('key', 'first');
  const puts: Promise<number>[] = [];
  const timer = setInterval(() => puts.push(client.kv.put('key', '').then(({ header }) => header.revision)), 10);
  near.isOpen = true;
  const places = async () => String(await nats.placesOf(`${cluster.clusterName} n1 door`));
  // Only the login on which the lock waits stays behind.
  const leftBehind = async () => (await nats.placesOf(`${cluster.clusterName} n1 `)).filter((at) => at === 0);
  await until('at most one login is left behind', async () => (await leftBehind()).length <= 1);
  await client.kv.get('key');
  clearInterval(timer);
  const revisions = await Promise.all(puts);
  assert.deepEqual(
    revisions,
    revisions.map((_, index) => (revisions[0] ?? 0) + index),
  );
  await client.kv.delete(key);
  assert.ok((await waiting).key);
  await until('n1 has moved', async () => (await places()) === '1');
});

test('a watch follows its client to the nearer server, and misses no event', async (t) => {
  const [slow, quick] = [await relay(t, first, 75), await relay(t, second, 0, false)];
  const access = { servers: [slow.url, quick.url], user: 'app', password: 'secret', name: 'watching' };
  const client = await cluster.connect({ ...access, ...patient });
  const watcher = client.watch('watched');
  await watcher.created;
  quick.isOpen = true;
  let puts = 0;
  await until('the client has moved', async () => {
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

test('a replica that moves passes on each write once and in order, and its watchers miss no event', async (t) => {
  const [slow, quick] = [await relay(t, first, 75), await relay(t, second, 0, false)];
  const [port] = await freePorts(1);
  const flags = ['--name=edge', `--cluster-name=${cluster.clusterName}`, `--servers=${slow.url},${quick.url}`];
  const replica = new ReplicaProcess(`http://127.0.0.1:${port}`, cluster.dataDirectory('edge'), flags);
  t.after(() => replica.kill());
  await replica.start('--nats-user=app', '--nats-password=secret');
  const client = await cluster.connect({ replica: 'edge', ...patient });
  const watcher = client.watch('site');
  await watcher.created;
  await client.text.put('site', '0');
  const puts: Promise<unknown>[] = [];
  const timer = setInterval(() => puts.push(client.text.put('site', String(puts.length + 1))), 20);
  t.after(() => clearInterval(timer));
  quick.isOpen = true;
  const places = () => nats.placesOf(`${cluster.clusterName} replica edge`);
  await until('the replica has begun to move', async () => (await places()).includes(1));
  const count = puts.length;
  await until('50 more puts are sent', () => puts.length > count + 50);
  clearInterval(timer);
  await Promise.all(puts);
  const values: number[] = [];
  for await (const { events } of watcher) {
    values.push(...events.map(({ kv }) => Number(Buffer.from(kv.value).toString())));
    if (values.length > puts.length) break;
  }
  assert.deepEqual(values, [...values.keys()]);
  await until('the replica has moved', async () => !(await places()).includes(0));
});
