/** Which requests NATS delivers to a replica, and in which order the replica starts them. */
import assert from 'node:assert/strict';
import { after, test, type TestContext } from 'node:test';
import { connect } from 'nats';
import { RequestLog } from '../../actors/shared/services/request-log.js';
import { errorOf } from '../../common/api/errors.js';
import type { ReplicaStatus } from '../../common/api/replica-status.js';
import type { Header } from '../../common/api/store-types.js';
import { EMPTY, toText } from '../../common/base/bytes.js';
import { serveOverNats } from '../../replica/nats-api.js';
import { realClock } from '../../server/system/clock.js';
import type { Answered, ClusterPort } from '../../transport/etcd-api/cluster-port.js';
import { NatsReplicaApi } from '../../transport/nats/replica-api.js';
import type { PendingRequest, Request } from '../../transport/ports/client-api.js';
import {
  clusterSubject,
  type Endpoint,
  LEADER_ENDPOINTS,
  MEMBER_ENDPOINTS,
  memberSubject,
  replicaRoot,
} from '../../transport/subjects.js';
import { encodeBatch } from '../../transport/wire/batch.js';
import { okAnswer } from '../client/scripted-link.js';
import { startNatsServer } from '../process/support/nats-server.js';
import { putRequest, rangeRequest } from '../store/kv-steps.js';
import { makeRandom, oneOf } from '../store/random-operations.js';
import { collectingInto, idleQueue } from '../transport/client-api/collecting-handlers.js';
import { until } from '../support/until.js';

const server = await startNatsServer();
const nats = await connect({ servers: server.url });
after(async () => {
  await nats.close();
  await server.stop();
});

const HEADER = { cluster_id: 0n, revision: 1 } as Header;
const ignore = (): void => undefined;
const settingsOf = (name: string) => ({
  cluster_name: 'c',
  name,
  connection: { servers: [server.url], dial_timeout_ms: 30_000 },
  clock: realClock,
  request_bytes_max: 1_000,
  queue: idleQueue(),
});

/** Returns the keys of the puts that the replica has received so far. */
async function openReplica(t: TestContext, name: string): Promise<() => readonly unknown[]> {
  const pending: PendingRequest[] = [];
  const api = new NatsReplicaApi({
    ...settingsOf(name),
    handlers: collectingInto(pending),
    cluster: () => null,
    status: () => EMPTY,
    nameTaken: () => undefined,
  });
  t.after(() => {
    for (const request of pending) request.answer({ ok: false, error: errorOf('NoLeader') });
    return api.close();
  });
  await api.open();
  return () => pending.map(({ request }) => request.op === 'kv.put' && toText(request.body.key));
}

const put = (subject: string, key: string): void =>
  nats.publish(subject, JSON.stringify({ key }), { reply: '_INBOX.1' });

test('[safety] if two replicas serve under one name, each request goes to only one of them', async (t) => {
  const atReplica = await openReplica(t, 'shop');
  const subject = clusterSubject(replicaRoot('c', 'shop'), 'kv.put');
  // The other replica may run any version, so the queue group must keep its name.
  const other = nats.subscribe(subject, { queue: 'replica', callback: () => undefined });
  for (let n = 0; n < 50; n++) put(subject, 'shared');
  await nats.flush();
  await other.drain();
  put(subject, 'last');
  await until('the last message arrives', () => atReplica().includes('last'));
  assert.equal(atReplica().length + other.getReceived(), 51);
});

test("[safety] no member's subject is below a replica's subject, whatever the replica is named", () => {
  const endpoints = [...LEADER_ENDPOINTS, ...MEMBER_ENDPOINTS];
  const subjects = endpoints.flatMap((endpoint) => [clusterSubject('c', endpoint), memberSubject('c', 'n1', endpoint)]);
  for (const subject of subjects) {
    for (const name of subject.split('.')) assert.ok(!subject.startsWith(`${replicaRoot('c', name)}.`), subject);
  }
});

/** A replica whose router answers only when the test says so. */
async function serveScripted(t: TestContext) {
  const started: { readonly key: string; answer(): void }[] = [];
  const request: ClusterPort['request'] = (given) =>
    new Promise((resolve) => {
      const key = 'key' in given.body ? (toText(given.body.key) ?? '') : '';
      started.push({ key, answer: () => resolve(okAnswer(given) as Answered) });
    });
  const api = await serveOverNats({
    ...settingsOf('scripted'),
    router: { request } as ClusterPort,
    requestLog: new RequestLog({ clock: realClock, logger: { info: ignore, warn: ignore, error: ignore } }),
    replica: {
      isConnected: true,
      successorAt: 0,
      age_ms: 0,
      positions: [],
      header: () => HEADER,
      status: () => ({}) as ReplicaStatus,
    },
    isNew: false,
    warn: ignore,
  });
  t.after(() => {
    for (const each of started) each.answer();
    return api.close();
  });
  return { started, subjectOf: (endpoint: Endpoint) => clusterSubject(replicaRoot('c', 'scripted'), endpoint) };
}

test("[safety] a read starts only when its client's earlier writes are answered, in any order", async (t) => {
  const { started, subjectOf } = await serveScripted(t);
  const random = makeRandom(1);
  const unanswered = new Set<string>();
  const checkReads = async (): Promise<void> => {
    // Requests start in the order of their arrival, so this one shows that the others had their chance.
    const { length } = started;
    put(subjectOf('kv.put'), 'mark');
    await until('the mark arrives', () => started.slice(length).some(({ key }) => key === 'mark'), { every_ms: 1 });
    const oldestWrite = Math.min(...Array.from(unanswered, (key) => parseInt(key)));
    assert.ok(started.every(({ key }) => !key.endsWith('read') || parseInt(key) < oldestWrite));
  };
  for (let number = 0; number < 60; number++) {
    const key = `${number} ${oneOf(random, ['read', 'write'])}`;
    const isRead = key.endsWith('read');
    const request: Request = isRead
      ? { op: 'kv.range', body: rangeRequest(key) }
      : { op: 'kv.put', body: putRequest(key) };
    const body = encodeBatch({ client: new Uint8Array(16), requests: [{ number, since: 0, request }] }, 'msgpack');
    nats.publish(subjectOf('batch'), body, { reply: '_INBOX.1' });
    if (!isRead) unanswered.add(key);
    await checkReads();
    for (const each of started.filter((write) => unanswered.has(write.key) && random(3) === 0)) {
      unanswered.delete(each.key);
      each.answer();
    }
  }
  for (const each of started) each.answer();
  await until('all reads have started', () => started.filter(({ key }) => key !== 'mark').length === 60);
});
