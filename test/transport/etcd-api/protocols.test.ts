/** What the services rely on, in each protocol of the etcd API: pauses and drains, and the end of a call. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request as requestHttp1 } from 'node:http';
import { type ClientHttp2Stream, constants } from 'node:http2';
import type { AddressInfo } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { after, describe, test } from 'node:test';
import { openClusterClient } from '../../../server/cluster-client/cluster-client.js';
import { realClock } from '../../../server/system/clock.js';
import type { ClusterPort } from '../../../transport/etcd-api/cluster-port.js';
import { fromJson } from '../../../transport/etcd-api/json/json-codec.js';
import { messageType } from '../../../transport/etcd-api/schema.js';
import { openEtcdServer } from '../../../transport/etcd-api/server.js';
import { type Streaming, type StreamMethod, wrapMethods } from '../../../transport/etcd-api/service-types.js';
import { http2Limits } from '../../../transport/http2/limits.js';
import { scriptedLink } from '../../client/scripted-link.js';
import { until } from '../../support/until.js';
import { framed, openSession } from './raw-client.js';

const SOON = { max_ms: 20_000, every_ms: 1 };
Object.assign(http2Limits, { calls_max: 2 });

const link = scriptedLink();
link.onSent = (sent) => sent.answerAll();
const client = await openClusterClient(link, 'quorate', null);
const waiting: AbortSignal[] = [];
const contend: ClusterPort['contend'] = (_name, _lease, _value, { signal }) => {
  waiting.push(signal);
  return once(signal, 'abort').then(() => Promise.reject(signal.reason as Error));
};

const opened: { readonly streaming: Streaming; readonly calls: string[] }[] = [];
const recording: StreamMethod = (streaming) => {
  const calls: string[] = [];
  const note = (call: string) => () => void calls.push(call);
  opened.push({ streaming, calls });
  return { received: note('received'), drained: note('drained'), finished: note('finished'), closed: note('closed') };
};

const server = openEtcdServer({
  cluster: { ...client, contend },
  member: null,
  version: '3.6.0',
  request_bytes_max: 1_000,
  clock: realClock,
  intercept: (service) =>
    wrapMethods(
      service,
      (method) => method,
      () => recording,
    ),
  otherwise: () => assert.fail('no page is requested'),
  onError: () => undefined,
});
const listener = server.listener(null).listen(0, '127.0.0.1');
await once(listener, 'listening');
const { port } = listener.address() as AddressInfo;
const session = await openSession(port);
after(() => {
  session.close();
  server.close(0);
  return client.close();
});

const PUT = { path: '/v3/kv/put', method: '/etcdserverpb.KV/Put', type: 'etcdserverpb.PutRequest' };
const LOCK = { path: '/v3/lock/lock', method: '/v3lockpb.Lock/Lock', type: 'v3lockpb.LockRequest' };
const WATCH = { path: '/v3/watch', method: '/etcdserverpb.Watch/Watch', type: 'etcdserverpb.WatchRequest' };

interface Call {
  readonly request: Writable;
  /** Nothing is read from it unless the test does. */
  readonly response: Promise<Readable>;
  encode(message: object): Uint8Array | string;
  leave(): void;
}

const cancel = (stream: ClientHttp2Stream): void => void setImmediate(() => stream.close(constants.NGHTTP2_CANCEL));

const protocols: Record<string, (route: typeof PUT) => Call> = {
  gRPC: ({ method, type }) => {
    const request = session.open(method);
    const encode = (message: object) =>
      framed(
        messageType(type)
          .encode(fromJson(type, message) as object)
          .finish(),
      );
    return { request, response: Promise.resolve(request), encode, leave: () => cancel(request) };
  },
  'JSON over HTTP/2': ({ path }) => {
    const request = session.open(path, { 'content-type': 'application/json' });
    return { request, response: Promise.resolve(request), encode: JSON.stringify, leave: () => cancel(request) };
  },
  'JSON over HTTP/1.1': ({ path }) => {
    const request = requestHttp1({ host: '127.0.0.1', port, path, method: 'POST' }).on('error', () => undefined);
    const response = new Promise<Readable>((resolve) => request.on('response', resolve));
    return { request, response, encode: JSON.stringify, leave: () => request.destroy() };
  },
};

for (const [name, open] of Object.entries(protocols)) {
  describe(name, () => {
    test('a finished call leaves its place to the next', async () => {
      for (let count = 0; count <= 2 * http2Limits.calls_max; count++) {
        const call = open(PUT);
        call.request.end(call.encode({ key: 'aw==' }));
        const body = Buffer.concat(await (await call.response).toArray());
        assert.ok(body.length > 0 && !body.includes('error'), String(body));
      }
    });

    test('a client that leaves stops waiting for its lock', async () => {
      const call = open(LOCK);
      call.request.end(call.encode({ name: 'aw==', lease: '1' }));
      const signal = await until('it waits', () => waiting.pop(), SOON);
      call.leave();
      await until('its wait is aborted', () => signal.aborted, SOON);
    });

    test('a stream pauses and fills up again and again, and is closed when its client leaves', async () => {
      const call = open(WATCH);
      const send = () => call.request.write(call.encode({ progress_request: {} }));
      send();
      const { streaming, calls } = await until('the stream opens', () => opened.pop(), SOON);
      const takes = async (expected: string): Promise<void> => {
        await until(expected, () => calls.includes(expected), SOON);
        calls.length = 0;
      };
      await takes('received');

      const large = { cancel_reason: 'x'.repeat(100_000) };
      for (let round = 0; round < 3; round++) {
        streaming.pause();
        send();
        while (streaming.send(large));
        const response = (await call.response).on('error', () => undefined).resume();
        await until('it drains', () => calls.includes('drained'), SOON);
        assert.ok(!calls.includes('received'));
        response.pause();
        streaming.resume();
        await takes('received');
      }
      call.leave();
      await takes('closed');
    });
  });
}
