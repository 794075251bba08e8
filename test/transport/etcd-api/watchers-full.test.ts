/** What etcd's clients get when the member has no memory for a watcher. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { noMemoryForWatcher } from '../../../common/api/errors.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { makeTurns } from '../../../common/base/time-slices.js';
import { openClusterClient } from '../../../server/cluster-client/cluster-client.js';
import type { ClusterPort, WatcherCallbacks } from '../../../transport/etcd-api/cluster-port.js';
import { newConnection } from '../../../transport/etcd-api/connections.js';
import { fromJson } from '../../../transport/etcd-api/json/json-codec.js';
import { createServiceContext } from '../../../transport/etcd-api/service-context.js';
import type { Streaming } from '../../../transport/etcd-api/service-types.js';
import { observe } from '../../../transport/etcd-api/services/election-observer.js';
import { NO_WATCH } from '../../../transport/etcd-api/services/watch-state.js';
import { watchService } from '../../../transport/etcd-api/services/watch.js';
import { manualClock } from '../../client/manual-clock.js';
import { scriptedLink } from '../../client/scripted-link.js';

async function openServer(t: TestContext, agent = 'grpc-go/1.60.0') {
  const clock = manualClock();
  const link = scriptedLink();
  link.onSent = (sent) => sent.answerAll();
  const client = await openClusterClient(link, 'quorate', null, clock);
  t.after(() => client.close());
  const watchers: WatcherCallbacks[] = [];
  const watch: ClusterPort['watch'] = (_create, _principal, listener) => {
    watchers.push(listener);
    return NO_WATCH;
  };
  const cluster = { ...client, watch };
  const context = createServiceContext({ cluster, clock, member: null, version: '3.6.0', message_bytes_max: 1 << 20 });
  const sent: string[] = [];
  const streaming: Streaming = {
    principal: ANONYMOUS,
    remaining_ms: Infinity,
    requireLeader: false,
    connection: { ...newConnection(), origin: `|${agent}|` },
    signal: new AbortController().signal,
    send: (message) => {
      sent.push('canceled' in message ? 'canceled' : 'created');
      return true;
    },
    sendInSteps: () => assert.fail('there are no events'),
    pause: () => undefined,
    resume: () => undefined,
    end: (error) => void sent.push(error?.code ?? 'OK'),
  };
  const stream = watchService(context, clock, makeTurns(clock)).streams['Watch']?.(streaming);
  return {
    clock,
    sent,
    watchers,
    create: (start_revision: string) =>
      stream?.received(
        fromJson('etcdserverpb.WatchRequest', { create_request: { key: 'aw==', start_revision } }) as never,
      ),
    cancel: (watch_id: string) =>
      stream?.received(fromJson('etcdserverpb.WatchRequest', { cancel_request: { watch_id } }) as never),
    observe: () => observe(context, streaming).received({ name: Buffer.from('election') } as never),
    accept: () => watchers.at(-1)?.created(context.latest.header, 9),
    reject: () => watchers.at(-1)?.ended({ compact_revision: 0, error: noMemoryForWatcher() }),
  };
}

test('a watcher that resumes waits for memory, and its stream goes on', async (t) => {
  const { clock, sent, create, cancel, accept, reject } = await openServer(t, 'tonic/0.12.0');
  create('5');
  accept();
  create('5');
  for (let i = 0; i < 15; i++) {
    reject();
    await clock.pass(1_000);
  }
  reject();
  assert.deepEqual(sent, ['created']);
  cancel('0');
  assert.deepEqual(sent, ['created', 'canceled']);
  await clock.pass(1_000);
  accept();
  assert.deepEqual(sent, ['created', 'canceled', 'created']);
});

test('a Go client whose watcher finds no memory is sent to its next endpoint', async (t) => {
  const { clock, sent, create, reject } = await openServer(t);
  create('5');
  for (let i = 0; i < 5; i++) {
    reject();
    await clock.pass(1_000);
  }
  assert.equal(sent.length, 0);
  reject();
  assert.deepEqual(sent, ['Unavailable']);
});

test('a waiting watcher is rejected when the client creates another, or cancels it', async (t) => {
  const { clock, sent, watchers, create, cancel, accept, reject } = await openServer(t);
  create('5');
  reject();
  create('5');
  accept();
  create('5');
  reject();
  cancel('2');
  await clock.pass(2_000);
  assert.deepEqual(sent, ['canceled', 'created', 'canceled']);
  assert.equal(watchers.length, 3);
});

test('a watcher of a Python client never waits', async (t) => {
  const { sent, create, reject } = await openServer(t, 'grpc-python/1.60.0');
  create('5');
  reject();
  assert.deepEqual(sent, ['canceled']);
});

test('a new watcher is cancelled, and its stream stays', async (t) => {
  const { clock, sent, create, accept, reject } = await openServer(t);
  create('5');
  accept();
  create('0');
  reject();
  await clock.pass(11_000);
  create('5');
  reject();
  await clock.pass(2_000);
  assert.deepEqual(sent, ['created', 'canceled', 'canceled']);
});

test('the observer of an election tries again', async (t) => {
  const server = await openServer(t);
  server.observe();
  await server.clock.pass(100);
  server.reject();
  await server.clock.pass(1_000);
  assert.equal(server.watchers.length, 2);
  assert.deepEqual(server.sent, []);
});
