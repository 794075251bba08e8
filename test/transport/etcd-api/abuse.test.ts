/** The etcd API survives misbehaving clients and leaks nothing. main.ts runs the same for longer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { status } from '@grpc/grpc-js';
import { messageType } from '../../../transport/etcd-api/schema.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { abuseInEveryWay } from './abuse.js';
import { gatewayBefore, startGateway } from './gateway-process.js';
import { answerOf, cut, framed, openSession } from './raw-client.js';

const cluster = await withCluster({ nodes: 1, runtimeFlags: [] });
const gateway = await startGateway(gatewayBefore(cluster));
cluster.beforeStop(() => gateway.stop());

const encode = (type: string, message: object): Buffer => Buffer.from(messageType(type).encode(message).finish());
const put = (key: string, value = 'v') =>
  framed(encode('etcdserverpb.PutRequest', { key: Buffer.from(key), value: Buffer.from(value) }));

test('what is wrong is refused with the status that etcd gives, and the connection goes on', async () => {
  const session = await openSession(gateway.port);
  const call = async (path: string, bytes: Uint8Array, headers?: Readonly<Record<string, string>>) => {
    const { status: code, message } = await session.say(path, bytes, headers);
    return [code, message] as const;
  };
  const [malformed] = await call('/etcdserverpb.KV/Put', framed(Buffer.from([0x0a, 0xff, 0xff])));
  assert.equal(malformed, status.INTERNAL);
  const [method] = await call('/etcdserverpb.KV/Nothing', put('a'));
  assert.equal(method, status.UNIMPLEMENTED);
  const [service] = await call('/nobody.Nothing/Put', put('a'));
  assert.equal(service, status.UNIMPLEMENTED);
  assert.deepEqual(await call('/etcdserverpb.KV/Put', put('')), [
    status.INVALID_ARGUMENT,
    'etcdserver: key is not provided',
  ]);
  assert.deepEqual(await call('/etcdserverpb.KV/Put', put('a', 'x'.repeat(1_572_865))), [
    status.INVALID_ARGUMENT,
    'etcdserver: request is too large',
  ]);
  const [tooLarge] = await call('/etcdserverpb.KV/Put', put('a', 'x'.repeat(3 * 1024 * 1024)));
  assert.equal(tooLarge, status.RESOURCE_EXHAUSTED);
  const [late] = await call('/etcdserverpb.KV/Put', put('late'), { 'grpc-timeout': '1n' });
  assert.equal(late, status.DEADLINE_EXCEEDED);
  // 25 and 50 days, and the longest there is: more milliseconds than 31 and 32 bits hold.
  for (const deadline of ['2160000S', '72001M', '99999999H']) {
    const [inTime] = await call('/etcdserverpb.KV/Put', put('patient'), { 'grpc-timeout': deadline });
    assert.equal(inTime, status.OK, deadline);
  }
  assert.deepEqual(await call('/etcdserverpb.KV/Put', put('a')), [status.OK, '']);
  session.close();
});

test('a stream of five thousand watchers notifies each of an event, and is over at once when it is cut', async () => {
  const session = await openSession(gateway.port);
  const stream = session.open('/etcdserverpb.Watch/Watch');
  const create = framed(encode('etcdserverpb.WatchRequest', { create_request: { key: Buffer.from('many') } }));
  const count = 5_000;
  for (let at = 0; at < count; at++) stream.write(create);
  const response = messageType('etcdserverpb.WatchResponse');
  const notified = new Set<number>();
  let created = 0;
  let held = Buffer.alloc(0);
  await new Promise<void>((resolve) => {
    stream.on('data', (part: Buffer) => {
      held = Buffer.concat([held, part]);
      for (let end = whole(held); end > 0; end = whole(held)) {
        const message = response.toObject(response.decode(held.subarray(5, end)), { longs: Number, defaults: true });
        held = held.subarray(end);
        if (message['created'] === true && ++created === count) void session.say('/etcdserverpb.KV/Put', put('many'));
        if ((message['events'] as unknown[]).length > 0) notified.add(message['watch_id'] as number);
        if (notified.size === count) resolve();
      }
    });
  });
  cut(stream);
  assert.equal((await answerOf(stream)).status, null);
  session.close();
});

/** Where the first message ends; 0: it is not whole. */
function whole(bytes: Buffer): number {
  const end = bytes.length < 5 ? Infinity : 5 + bytes.readUInt32BE(1);
  return end <= bytes.length ? end : 0;
}

test('after all kinds of abuse it holds no descriptor more, and answers', async () => {
  const chance = createChance(1);
  const rest = async () => {
    // What was cut a moment ago may still be on its way.
    for (let seen = Infinity; gateway.held().descriptors < seen;) {
      seen = gateway.held().descriptors;
      const session = await openSession(gateway.port);
      const write = async () => (await session.say('/etcdserverpb.KV/Put', put('rest'))).status;
      // On a busy machine, a put times out behind thousands of cancellations.
      let code = await write();
      for (let retries = 5; retries > 0 && code === Number(status.UNAVAILABLE); retries--) code = await write();
      assert.equal(code, status.OK);
      session.close();
    }
    return gateway.held().descriptors;
  };
  const before = await rest();
  // A kind that leaks one descriptor each time ends far above the tolerance of two.
  for (let round = 0; round < 6; round++) await abuseInEveryWay({ port: gateway.port, chance });
  assert.equal(gateway.hasEnded, false, gateway.said.join('\n'));
  assert.ok((await rest()) <= before + 2, `${before} descriptors before, ${gateway.held().descriptors} after`);
  assert.deepEqual(
    gateway.said.filter((line) => line.includes('"level":"error"')),
    [],
  );
});
