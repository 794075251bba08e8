/** A client in a node's process reaches that node directly, for the subjects that the node serves. */
import 'reflect-metadata';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServiceStats } from 'nats';
import { realClock } from '../../deploy/clock.js';
import { type ClusterId, type Epoch, memberId, revision, term } from '../../machines/common/raft-types.js';
import { NatsClientApi } from '../../transport/nats/client-api.js';
import { connectLink } from '../../transport/nats/link.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import { encodeBatch } from '../../transport/wire/batch.js';
import { formatClusterId, headerNames } from '../../transport/wire/codec.js';
import { uninspected } from '../model/uninspected.js';
import { startNatsServer } from '../process/support/nats-server.js';

const member = { id: memberId(1n), name: 'alice' };
const header = { cluster_id: 77n as ClusterId, member_id: member.id, revision: 1, raft_term: 3, raft_index: 1 };
const id = { client: new Uint8Array(16).fill(9), number: 4, since: 1 };
const request = { op: 'kv.compact', body: { revision: 1, physical: false } } as const;
const batch = encodeBatch({ client: id.client, requests: [{ ...id, request }] }, 'msgpack');

test('a leader takes a local batch with its request id, term and checks, while NATS permits it', async (t) => {
  const server = await startNatsServer();
  const settings = { silence_ms: 60_000, peer_key: null, request_bytes_max: 1024, version: '0.1.0' };
  const api = new NatsClientApi({ ...settings, connection: { servers: [server.url] } }, realClock);
  let now_ms = 0;
  let direct = 0;
  const link = await connectLink(
    { servers: [server.url] },
    { ...realClock, now_ms: () => now_ms },
    'local',
    (local) => {
      const isTaken = api.loopback(local);
      if (isTaken) direct++;
      return isTaken;
    },
  );
  t.after(async () => {
    await Promise.all([link.close(), api.close()]);
    await server.stop();
  });
  const received: Pick<PendingRequest, 'id' | 'term'>[] = [];
  const receive = (requests: readonly PendingRequest[]): void => {
    for (const each of requests) {
      received.push({ id: each.id, term: each.term });
      each.answer({ ok: true, header, result: { op: 'kv.compact', body: { revision: revision(1) } } });
    }
  };
  const unused = { watching: () => assert.fail('no watch'), link: () => undefined, refused: () => undefined };
  await api.open(
    { member, cluster_name: 'c', epoch: 1 as Epoch },
    { ...uninspected, ...unused, received: receive, stats: () => ({}) },
  );
  await api.serve(77n as ClusterId);
  const send = (cluster: bigint) =>
    link.request('c.batch', batch, new Map([[headerNames.clusterId, formatClusterId(cluster as ClusterId)]]), 30_000);

  api.lead(term(3));
  // The subscription is on its way to the server.
  while (received.length === 0) await send(77n).catch(() => undefined);
  assert.equal(direct, 0);
  await send(77n);
  assert.match((await send(78n)).headers.get(headerNames.error) ?? '', /cluster ID mismatch/);
  assert.equal(direct, 2);
  assert.deepEqual(received.slice(1), [{ id, term: 3 }]);

  now_ms += 1_000;
  await send(77n);
  assert.equal(direct, 2, 'the permission is checked again');
  const stats = await link.request('$SRV.STATS.quorate-leader', new Uint8Array(0), new Map(), 30_000);
  const { endpoints } = JSON.parse(new TextDecoder().decode(stats.body)) as ServiceStats;
  const counted = endpoints?.find(({ name }) => name === 'batch');
  assert.deepEqual([counted?.num_requests, counted?.num_errors], [4, 1]);
  api.retire(term(3));
  assert.equal(
    api.loopback({ subject: 'c.batch', body: batch, headers: new Map(), inbox: '', answer: () => undefined }),
    false,
  );
});
