/** The client uses private parts of nats.js. An application's own connections must behave as they do without it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { after, test } from 'node:test';
import { connect, type NatsConnection, type NatsError } from 'nats';
import { freePorts } from '../support/ports.js';
import { startNatsServer } from '../support/nats-server.js';

const server = await startNatsServer({ config: 'authorization { user: app, password: right }' });
after(() => server.stop());
const login = { servers: server.url, user: 'app', pass: 'right' };

const failureOf = (connecting: Promise<NatsConnection>): Promise<string> =>
  connecting.then(
    () => 'connected',
    (error: unknown) => `${(error as Error).name} ${(error as NatsError).code}`,
  );

/** The events of a restart of the server, and whether a subscription survives it. */
async function acrossRestart(meanwhile: () => Promise<void>): Promise<readonly string[]> {
  const nats = await connect({ ...login, reconnectTimeWait: 20, maxReconnectAttempts: -1 });
  nats.subscribe('echo', { callback: (_, message) => void message.respond('again') });
  const seen = new Set<string>();
  const statuses = nats.status();
  await meanwhile();
  await server.restart({ config: 'authorization { user: app, password: right }' });
  for await (const { type } of statuses) {
    seen.add(type);
    if (seen.has('reconnect')) break;
  }
  const echoed = (await nats.request('echo', '', { timeout: 30_000 })).string();
  await nats.close();
  return [...seen, echoed];
}

/** Our own connections differ in each of these. */
async function behaviour(beforeRestart = () => Promise.resolve()) {
  const [closedPort] = await freePorts(1);
  const closing = createServer((socket) => {
    socket.write('INFO {"max_payload":1024}\r\n');
    socket.once('data', () => socket.end());
  });
  await once(closing.listen(0, '127.0.0.1'), 'listening');
  const closesAtLogin = `127.0.0.1:${(closing.address() as AddressInfo).port}`;
  const found = {
    closedPort: await failureOf(connect({ servers: `127.0.0.1:${closedPort}` })),
    wrongPassword: await failureOf(connect({ ...login, pass: 'wrong' })),
    tlsRequired: await failureOf(connect({ ...login, tls: {} })),
    closedAtLogin: await failureOf(connect({ servers: closesAtLogin, timeout: 2_000, reconnect: false })),
    restart: await acrossRestart(beforeRestart),
  };
  closing.close();
  return found;
}

test("an application's connections behave the same before the client is loaded and while it is connected", async () => {
  const before = await behaviour();
  assert.deepEqual(before.restart.slice(-2), ['reconnect', 'again']);
  await import('../../../client/index.js');
  const { connectLink } = await import('../../../transport/nats/link.js');
  const { clientClock } = await import('../../../client/clock.js');
  const dial = () => connectLink({ servers: [server.url], user: 'app', password: 'right' }, clientClock);
  const link = await dial();
  try {
    assert.deepEqual(await behaviour(async () => (await dial()).close()), before);
  } finally {
    await link.close();
  }
});
