/** A node reloads its own NATS server whenever its routes change, also while its connections are logging in. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { realClock } from '../../../server/process/clock.js';
import { connectLink } from '../../../transport/nats/link.js';

test('a refusal is final, unless retries are allowed', async (t) => {
  let refusals = 0;
  const server = createServer((socket) => {
    socket.on('error', () => undefined).write('INFO {"version":"2.9.10","auth_required":true,"headers":true}\r\n');
    socket.once('data', () =>
      refusals-- > 0
        ? socket.end("-ERR 'Authorization Violation'\r\n")
        : socket.on('data', () => socket.write('PONG\r\n')).write('PONG\r\n'),
    );
  });
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const access = { servers: [`nats://127.0.0.1:${(server.address() as AddressInfo).port}`], user: 'a', password: 'b' };
  refusals = 1;
  await assert.rejects(connectLink(access, realClock), { reason: 'refused' });
  refusals = 2;
  await (await connectLink({ ...access, refusal_retries: 2 }, realClock)).close();
});
