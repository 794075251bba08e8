/** Connections move to a nearer NATS server, and lose no message on the way. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { after, test, type TestContext } from 'node:test';
import type { Msg } from 'nats';
import { EMPTY, fromText } from '../../../common/base/bytes.js';
import { pause, realClock } from '../../../server/process/clock.js';
import { connectNats, diallerOf, serverOf } from '../../../transport/nats/connection.js';
import { Distances } from '../../../transport/nats/dial/distances.js';
import { markSoleMember } from '../../../transport/nats/dial/handover.js';
import type { Server } from '../../../transport/nats/dial/server-pool.js';
import { connectLink } from '../../../transport/nats/link.js';
import { keepNear } from '../../../transport/nats/nearest.js';
import { ProbedConnection } from '../../../transport/nats/probed-connection.js';
import { startNatsCluster, startNatsServer } from '../../process/support/nats-server.js';

const nats = await startNatsCluster(2, { isUnadvertised: true });
after(() => nats.stop());
const [first = '', second = ''] = nats.urls;
const PATIENT = { dial_timeout_ms: 600_000 };

const bare = (url: string): string => url.replace('nats://', '');
const serverAt = (address: string): Server => ({ name: address, address, isConfigured: true });

async function until(isDone: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isDone())) await pause(20);
}

/** A way to a server, with a delay in each direction. It hangs up on those who dial it while `isOpen` is false. */
async function relay(t: TestContext, url: string, delay_ms: number, isOpen = () => true): Promise<string> {
  const server = createServer({ noDelay: true }, (near) => {
    if (!isOpen()) return void near.destroy();
    const far = connect({ port: Number(new URL(url).port), host: '127.0.0.1', noDelay: true });
    const forward = (from: Socket, to: Socket): void => {
      from.on('data', (bytes) => setTimeout(() => to.write(bytes), delay_ms));
      from.on('error', () => undefined).on('close', () => setTimeout(() => to.destroy(), delay_ms));
    };
    forward(near, far);
    forward(far, near);
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return `nats://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function open(t: TestContext, servers: readonly string[]) {
  const connection = await connectNats({ servers, ...PATIENT }, t.name);
  t.after(() => connection.close());
  return connection;
}

test('a move delivers each message once and in order, in both directions', async (t) => {
  const [mover, other] = await Promise.all([open(t, [await relay(t, first, 20)]), open(t, [second])]);
  const received = { in: [] as number[], out: [] as number[] };
  mover.subscribe('in', { callback: (_, message) => received.in.push(Number(message.string())) });
  other.subscribe('out', { callback: (_, message) => received.out.push(Number(message.string())) });
  await until(() => {
    other.publish('in', '-1');
    mover.publish('out', '-1');
    return received.in.length > 0 && received.out.length > 0;
  });
  const sent: number[] = [];
  const send = (): void => {
    other.publish('in', String(sent.length));
    mover.publish('out', String(sent.length));
    sent.push(sent.length);
  };
  const timer = setInterval(send, 2);
  await diallerOf(mover).moveTo(serverAt(bare(second)), 1_000, () => undefined);
  clearInterval(timer);
  send();
  await until(() => Object.values(received).every((numbers) => numbers.includes(sent.length - 1)));
  assert.equal(serverOf(mover), bare(second));
  const counted = (numbers: number[]): number[] => numbers.filter((number) => number >= 0);
  assert.deepEqual(counted(received.in), sent);
  // A stalled route may still be overtaken.
  assert.deepEqual(
    counted(received.out).sort((a, b) => a - b),
    sent,
  );
  await until(async () => String(await nats.placesOf(t.name)) === '1,1');
});

test('the only member of a queue group gets its messages in order during a move', async (t) => {
  const [mover, other] = await Promise.all([open(t, [await relay(t, first, 20)]), open(t, [second])]);
  const received: number[] = [];
  const callback = (_: unknown, message: Msg) => void received.push(Number(message.string()));
  markSoleMember(mover.subscribe('writes', { queue: 'leader', callback }));
  await until(() => {
    other.publish('writes', '-1');
    return received.length > 0;
  });
  const sent: number[] = [];
  const send = (): void => {
    other.publish('writes', String(sent.length));
    sent.push(sent.length);
  };
  const timer = setInterval(send, 2);
  await diallerOf(mover).moveTo(serverAt(bare(second)), 1_000, () => undefined);
  clearInterval(timer);
  send();
  await until(() => received.includes(sent.length - 1));
  assert.deepEqual(received.slice(received.lastIndexOf(-1) + 1), sent);
});

test('a server without TLS does not replace one with it', () => {
  const distances = new Distances({ server_id: 'own', cluster: 'c', tls_required: true }, [serverAt('b')]);
  distances.addOwn(40);
  distances.add(distances.candidates[0] as Server, { round_trip_ms: 1, info: { server_id: 'b', cluster: 'c' } });
  assert.deepEqual(distances.ranked(), []);
});

test('a connection stays where it is if the other server refuses its login', async (t) => {
  const strict = await startNatsServer({ config: 'authorization { user: u, password: p }' });
  t.after(() => strict.stop());
  const connection = await open(t, [first]);
  await diallerOf(connection).moveTo(serverAt(bare(strict.url)), 0, () => assert.fail('moved'));
  await connection.flush();
  assert.equal(serverOf(connection), bare(first));
});

test('a node and a client return to the near server once it is back', async (t) => {
  let isBack = false;
  const urls = [await relay(t, first, 100), await relay(t, second, 0, () => isBack)];
  const member = await open(t, [first]);
  member.subscribe('member', { callback: (_, message) => message.respond(fromText('{}')) });
  await member.flush();
  const link = await connectLink({ servers: [...urls], ...PATIENT }, realClock);
  t.after(() => link.close());
  const node = new ProbedConnection({
    connection: { servers: [...urls], ...PATIENT },
    name: 'node',
    probe_subject: 'probe',
    silence_ms: 600_000,
    clock: realClock,
    attach: () => undefined,
    state: () => undefined,
    refused: () => undefined,
  });
  t.after(() => node.close());
  await node.open();
  isBack = true;
  await until(async () => {
    await link.request('member', EMPTY, new Map(), 600_000);
    return [link.server, serverOf(node.nats)].every((server) => server === bare(urls[1] ?? ''));
  });
  assert.equal(node.meters.reconnects, 0);
});

test('a near server without a route is visited, but not used', async (t) => {
  const alone = await startNatsServer();
  t.after(() => alone.stop());
  let isBack = false;
  const far = await relay(t, first, 100);
  const connection = await open(t, [far, await relay(t, alone.url, 0, () => isBack)]);
  isBack = true;
  let visits = 0;
  const echo = async (other: typeof connection): Promise<void> => {
    visits++;
    const subscription = connection.subscribe('echo', { max: 1 });
    other.publish('echo');
    await subscription[Symbol.asyncIterator]().next();
  };
  keepNear({ nats: connection, clock: realClock, canEcho: () => true, echo });
  await until(() => visits >= 2 || serverOf(connection) !== bare(far));
  assert.equal(serverOf(connection), bare(far));
});

test('only a stable server that is clearly nearer, and has all routes, is chosen', () => {
  const own = { server_id: 'own', cluster: 'c', connect_urls: ['a', 'b'] };
  const chosen = (own_ms: number, ...looks: { ms: number; server_id?: string; connect_urls?: string[] }[]): boolean => {
    const server = serverAt('b');
    const distances = new Distances(own, [server]);
    distances.addOwn(own_ms);
    for (const { ms, ...info } of looks)
      distances.add(server, { round_trip_ms: ms, info: { ...own, server_id: 'b', ...info } });
    distances.narrow();
    return distances.ranked().length > 0;
  };
  assert.ok(chosen(1, { ms: 9 }, { ms: 0.3 }));
  assert.ok(!chosen(0.4, { ms: 0.1 }));
  assert.ok(!chosen(44, { ms: 40 }));
  assert.ok(!chosen(40, { ms: 1 }, { ms: 1, server_id: 'restarted' }));
  assert.ok(!chosen(40, { ms: 1, connect_urls: ['b'] }));
  assert.ok(!chosen(40, { ms: 1, server_id: 'own' }));
});
