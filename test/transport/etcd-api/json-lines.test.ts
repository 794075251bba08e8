/** A JSON stream that ends in the middle of a long message, with and without chunks. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { LineWriter } from '../../../transport/etcd-api/json/json-lines.js';
import { encodeResponse } from '../../../transport/etcd-api/services/watch-responses.js';

const item = encodeResponse({ events: [{ kv: { key: Buffer.from('key') } }] });

/** The body, if an error follows the first of two parts. */
async function bodyOver(t: TestContext, version: string): Promise<string> {
  const server = createServer((_request, response) => {
    const lines = new LineWriter(response, 'etcdserverpb.WatchResponse');
    const steps = lines.writeInSteps(encodeResponse({ watch_id: 1 }), [item, item]);
    const write = t.mock.method(response, 'write');
    while (write.mock.callCount() === 0) steps.next();
    void nextTurn().then(() => lines.end({ error: 'stalled' }));
  });
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.write(`GET / HTTP/${version}\r\nHost: localhost\r\n\r\n`);
  return (await text(socket)).split('\r\n\r\n')[1] ?? '';
}

const FIRST_PART = '{"result":{"watch_id":"1","events":[{"kv":{"key":"a2V5"}}';

test('without chunks, the error gets a line of its own', async (t) => {
  assert.equal(await bodyOver(t, '1.0'), `${FIRST_PART}\n{"error":"stalled"}\n`);
});

test('within a chunk, the connection is closed, so that no client takes a part for a message', async (t) => {
  const size = `${FIRST_PART},{"kv":{"key":"a2V5"}}]}}\n`.length;
  assert.equal(await bodyOver(t, '1.1'), `${size.toString(16)}\r\n${FIRST_PART}`);
});
