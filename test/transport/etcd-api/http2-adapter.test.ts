/** An HTTP/2 stream as the request that the HTTP routes read. */
import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { newConnection } from '../../../transport/etcd-api/connections.js';
import { routeStream } from '../../../transport/etcd-api/json/http2-adapter.js';
import { encodeHeaders } from '../../../transport/http2/hpack/encoder.js';
import { encodeFrame, Flag, Type } from '../../../transport/http2/frames.js';
import { fixture, GREETING } from '../http2/fixture.js';

const BODY = '{"key":"aw=="}';
const HEAD = encodeHeaders([
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/v3/kv/put'],
]);

test('[safety] a body that a reset or a lost connection cuts off is not taken for a whole one', async () => {
  const bodies: Promise<string>[] = [];
  const client = fixture().connect(GREETING, (stream) =>
    routeStream((request) => bodies.push(text(request).catch(() => 'cut off')), stream, new Socket(), newConnection()),
  );
  const request = (id: number, flags: number): Buffer[] => [
    encodeFrame(Type.HEADERS, Flag.END_HEADERS, id, HEAD),
    encodeFrame(Type.DATA, flags, id, Buffer.from(BODY)),
  ];
  await client.send(request(1, Flag.END_STREAM), request(3, 0), request(5, 0));
  await client.send(encodeFrame(Type.RST_STREAM, 0, 3, Buffer.alloc(4)));
  client.socket.destroy();
  assert.deepEqual(await Promise.all(bodies), [BODY, 'cut off', 'cut off']);
});
