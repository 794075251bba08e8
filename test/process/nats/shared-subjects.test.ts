/** Other programs subscribe to the cluster's subjects and inboxes: they answer requests, or repeat messages. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, test, type TestContext } from 'node:test';
import { connect as connectNats, headers, type Msg } from 'nats';
import { doctorOf, kindsOf } from '../../cli/doctor/doctor.js';
import { ReplicaProcess } from '../edge/replica-process.js';
import { startNatsServer } from '../support/nats-server.js';
import { freePorts } from '../support/ports.js';
import { withCluster } from '../support/with-cluster.js';
import { directoryOnDisk } from '../../support/directories.js';

const store = directoryOnDisk();
const server = await startNatsServer({ config: `jetstream { store_dir: "${store}" }` });
const cluster = await withCluster({ servers: [server.url], steadyLeader: true, nodes: 1 });
const other = await connectNats({ servers: server.url });
after(async () => {
  await other.close();
  await server.stop();
});
const doctor = doctorOf(cluster);

/** Each write is applied once and reaches the watcher once, on a stream that never breaks. */
async function assertServes(t: TestContext, value_bytes: number): Promise<void> {
  const client = await cluster.connect({ timeoutMs: 60_000 });
  t.after(() => client.close());
  const watcher = client.watch(t.name);
  const breaks: unknown[] = [];
  watcher.on('disconnected', (reason) => breaks.push(reason));
  await watcher.created;
  const value = new Uint8Array(randomBytes(value_bytes));
  const written: number[] = [];
  for (let count = 0; count < 5; count++) written.push((await client.kv.put(t.name, value)).header.revision);
  const { kvs } = await client.kv.get(t.name);
  assert.deepEqual([kvs[0]?.version, kvs[0]?.value], [5, value]);
  const seen: number[] = [];
  for await (const { events } of watcher) {
    seen.push(...events.map(({ kv }) => kv.modRevision));
    if (seen.length >= written.length) break;
  }
  assert.deepEqual(seen, written);
  assert.deepEqual(breaks, []);
}

async function subscribe(t: TestContext, subject: string, receive: (message: Msg) => void): Promise<void> {
  const subscription = other.subscribe(subject, { callback: (_, message) => receive(message) });
  t.after(() => subscription.drain());
  await other.flush();
}

async function addStream(t: TestContext, ...subjects: string[]): Promise<void> {
  const { streams } = await other.jetstreamManager();
  await streams.add({ name: 'KEPT', subjects });
  t.after(() => streams.delete('KEPT'));
}

test('a stream on all subjects harms no client and no replica, and doctor names it', async (t) => {
  await addStream(t, 'test.>');
  await assertServes(t, 1_200_000);
  await doctor.finds('overlapping-stream', /The JetStream stream KEPT/);
  assert.deepEqual(kindsOf(await doctor.clears()), ['overlapping-stream']);

  const [port] = await freePorts(1);
  const flags = ['--name=edge', '--cluster-name=test', `--servers=${server.url}`];
  const replica = new ReplicaProcess(`http://127.0.0.1:${port}`, cluster.dataDirectory('edge'), flags);
  t.after(() => replica.kill());
  await replica.start();
  const atSite = await cluster.connect({ replica: 'edge', timeoutMs: 20_000 });
  await atSite.text.put('site', 'value');
  assert.equal(await atSite.text.get('site'), 'value');
});

test('a stream on the event feed is no finding', async (t) => {
  await addStream(t, 'test.events.>');
  assert.deepEqual(kindsOf(await doctor.clears()), []);
});

test("a stream on the clients' inboxes breaks no watch", async (t) => {
  await addStream(t, 'kept.>');
  const client = await cluster.connect({ inboxPrefix: 'kept' });
  t.after(() => client.close());
  const watcher = client.watch('inbox');
  const breaks: unknown[] = [];
  watcher.on('disconnected', (reason) => breaks.push(reason));
  await watcher.created;
  await client.kv.put('inbox', '0');
  let count = 0;
  for await (const { events } of watcher) {
    count += events.length;
    if (count === 5) break;
    await client.kv.put('inbox', String(count));
  }
  assert.deepEqual(breaks, []);
});

const answers: Record<string, (message: Msg) => Uint8Array | string> = {
  text: () => 'hello',
  nothing: () => '',
  'an error in JSON': () => '{"error":{"code":"InvalidArgument","message":"not for me"}}',
  'the request': ({ data }) => data,
};
for (const [what, answer] of Object.entries(answers)) {
  test(`a service that answers every request with ${what} is ignored`, async (t) => {
    await subscribe(t, 'test.>', (message) => message.respond(answer(message)));
    await assertServes(t, 100);
    await doctor.clears();
  });
}

for (const subject of ['test.>', '_INBOX.>']) {
  test(`each message on ${subject} may come twice`, async (t) => {
    await subscribe(t, subject, (message) => {
      const repeated = message.headers ?? headers();
      if (repeated.has('Repeated') || repeated.hasError) return;
      repeated.set('Repeated', 'yes');
      other.publish(message.subject, message.data, { reply: message.reply ?? '', headers: repeated });
    });
    await assertServes(t, 1_200_000);
  });
}
