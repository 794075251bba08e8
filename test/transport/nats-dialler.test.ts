/** A server that accepts a connection and stays silent, as a frozen one does. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { connectNats } from '../../transport/nats/connection.js';

test('a dial that times out closes its socket', { timeout: 30_000 }, async (t) => {
  const server = createServer((socket) => t.after(() => socket.destroy())).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const closed = once(server, 'connection').then(([socket]) => once((socket as Socket).resume(), 'close'));
  const servers = [`nats://127.0.0.1:${(server.address() as AddressInfo).port}`];
  await assert.rejects(
    connectNats({ servers, dial_timeout_ms: 200 }, 'test'),
    /cannot connect to NATS at \S+: no answer in time$/,
  );
  await closed;
});
