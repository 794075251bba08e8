/** Beside a subscriber to `>` that replies to everything, no reply is taken for Quorate's, or hides it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, createInbox } from 'nats';
import { fromText, toText } from '../../../common/base/bytes.js';
import { realClock } from '../../../server/system/clock.js';
import { connectLink } from '../../../transport/nats/link.js';
import { headerNames, NO_HEADERS } from '../../../transport/wire/codec.js';
import { pack } from '../../../transport/wire/encoders/msgpack-encode.js';
import { isServedBy, probeService, showsAbsence } from '../../../transport/wire/probe.js';
import { until } from '../../support/until.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ nodes: 1, steadyLeader: true });
const client = await cluster.connect({ timeoutMs: 20_000 });
const plain = await cluster.connectNats();
const link = await connectLink({ servers: cluster.servers }, realClock);
const tap = await connect({ servers: [...cluster.servers], noEcho: true });
cluster.beforeStop(() => Promise.all([link.close(), tap.close()]));
tap.subscribe('>', {
  callback: (_, message) => {
    for (const reply of ['', '+ACK', '{"ok":true}']) message.respond(reply);
  },
});
await tap.flush();

const subjectOf = (operation: string): string => `${cluster.clusterName}.${operation}`;

test('the streams of our client and of a plain program outlast the confirmations', async () => {
  const watcher = client.watch('watched');
  let disconnections = 0;
  watcher.on('disconnected', () => disconnections++);
  await watcher.created;
  const inbox = createInbox();
  let heartbeats = 0;
  plain.subscribe(inbox, {
    callback: (_, message) => void (heartbeats += Number(/"heartbeat":\{/.test(message.string()))),
  });
  plain.publish(subjectOf('watch.create'), '{"key":"watched"}', { reply: inbox });
  await until('the time for a sign of life has passed', () => heartbeats > 4);
  await client.text.put('watched', 'late');
  for await (const { events } of watcher) {
    assert.deepEqual(events[0]?.kv.value, fromText('late'));
    break;
  }
  assert.equal(disconnections, 0);
});

test('a large value is written and read', async () => {
  const value = new Uint8Array(1_400_000).fill(7);
  await client.kv.put('large', value);
  assert.deepEqual((await client.kv.get('large')).kvs[0]?.value, value);
});

test('[safety] a confirmation releases no lock', async () => {
  const headers = new Map([headerNames.pieces, headerNames.marksDeclines].map((name) => [name, 'yes']));
  await link.request(subjectOf('lock.lock'), pack({ name: 'held' }), headers, 20_000);
  await tap.flush();
  await client.kv.put('after the confirmations', '');
  assert.equal((await client.kv.get('held/', { prefix: true })).count, 1);
});

test('a request in JSON gets the response of the member', async () => {
  const { body } = await link.request(subjectOf('kv.put'), fromText('{"key":"json"}'), NO_HEADERS, 20_000);
  assert.match(toText(body) ?? '', /"revision"/);
});

test('silence shows which member is absent', async () => {
  const absent = subjectOf('member.absent.maintenance.status');
  const error = await link.request(absent, fromText('{}'), NO_HEADERS, 1_000).catch((thrown: unknown) => thrown);
  const outcomes = await Promise.all([
    showsAbsence(error, link, cluster.clusterName),
    probeService(link, absent),
    isServedBy(link, absent, ''),
  ]);
  assert.deepEqual(outcomes, [true, 'silent', false]);
  assert.equal(await probeService(link, subjectOf('batch')), 'served');
  const fresh = await connectLink({ servers: cluster.servers }, realClock);
  assert.equal(await probeService(fresh, absent).finally(() => fresh.close()), 'silent');
});
