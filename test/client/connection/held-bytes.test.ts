/** A client that holds as many bytes as it may still makes the calls that it needs for itself. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client } from '../../../client/index.js';
import { bounds } from '../../../client/connection/call.js';
import { benchOf, errorOfCall } from '../client-of.js';

const VALUE = new Uint8Array(512 * 1024);

/** Makes puts that get no answer, of ever smaller values, until the smallest call is refused. */
async function fill(client: Client): Promise<void> {
  const put = (bytes: number) => client.kv.put('k', VALUE.subarray(0, bytes));
  for (let held = 0; held < bounds.held_bytes_max; held += VALUE.length) put(VALUE.length).catch(() => undefined);
  for (let bytes = VALUE.length; bytes >= 1; bytes /= 2) put(bytes).catch(() => undefined);
  put(0).catch(() => undefined);
  assert.equal((await errorOfCall(put(0))).code, 'ResourceExhausted');
}

test('the read before the first write is sent', async () => {
  const { client, sent } = await benchOf({ unprimed: true });
  await fill(client);
  const [first] = await sent();
  assert.equal(first?.requests[0]?.request.op, 'kv.range');
  await client.close();
});

test('a watch stream opens, and the members are listed for it', async () => {
  const { client, link, sent } = await benchOf({ unprimed: true });
  await fill(client);
  client.watch('k');
  const operations = (await sent()).map(({ requests }) => requests[0]?.request.op);
  assert.equal(link.opened.length, 1);
  assert.ok(operations.includes('cluster.list'), operations.join());
  await client.close();
});
