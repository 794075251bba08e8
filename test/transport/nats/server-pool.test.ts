/** Which NATS server a link dials, and when it leaves one. */
import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import { after, test, type TestContext } from 'node:test';
import { connect as connectRaw } from 'nats';
import { pause, realClock } from '../../../server/system/clock.js';
import { EMPTY } from '../../../common/base/bytes.js';
import { ServerPool } from '../../../transport/nats/dial/server-pool.js';
import { connectLink } from '../../../transport/nats/link.js';
import type { ClientLink } from '../../../transport/ports/link.js';
import { startNatsCluster, withNatsServer } from '../../process/support/nats-server.js';
import { withListener } from '../../support/listener.js';
import { until } from '../../support/until.js';
import { nodeConnection } from './connection/support.js';

const nats = await startNatsCluster(3);
after(() => nats.stop());

async function open(t: TestContext, servers: readonly string[], name = t.name): Promise<ClientLink> {
  // A dial that waits for a frozen server does not end within the test.
  const link = await connectLink({ servers, dial_timeout_ms: 600_000 }, realClock, name);
  t.after(() => link.close());
  return link;
}

/** `noResponders` if the server has answered, and `disconnected` if the link has left it first. */
const ask = (link: ClientLink): Promise<unknown> =>
  link.request('nobody', EMPTY, new Map(), 600_000).catch(({ reason }: { reason: string }) => reason);

type Pass = (write: () => void, connection: number, isUpload: boolean) => void;

/** A way to a server, on which `pass` decides when a chunk of a socket's data goes on. */
async function relay(t: TestContext, pass: Pass, url = nats.urls[0] as string): Promise<string> {
  let count = 0;
  const { address } = await withListener(t, (near) => {
    const number = count++;
    const far = connect(Number(new URL(url).port), '127.0.0.1');
    const forward = (from: Socket, to: Socket): void => {
      from.on('data', (bytes) => pass(() => to.write(bytes), number, from === near));
      from.on('error', () => undefined).on('close', () => to.destroy());
    };
    forward(near, far);
    forward(far, near);
  });
  return `nats://${address}`;
}

test('connections that share a list use one server, and leave it together', async (t) => {
  const servers = [...nats.urls];
  const links = await Promise.all(Array.from({ length: 8 }, () => open(t, servers)));
  const [place = 0, ...others] = new Set(await nats.placesOf(t.name));
  assert.deepEqual(others, []);
  await nats.whileFrozen(place, async () => {
    // More than the sockets hold: leaving must not wait until it is written.
    for (let count = 0; count < 32; count++) links[0]?.publish('large', new Uint8Array(1_000_000));
    await pause(50);
    const answers = Promise.all(links.map(ask));
    links[0]?.suspect?.();
    assert.deepEqual(new Set(await answers), new Set(['disconnected']));
    for (const link of links) await until('NATS answers', async () => (await ask(link)) === 'noResponders');
  });
});

test('a frozen server keeps nobody from connecting', async (t) => {
  await nats.whileFrozen(0, async () => {
    const links = await Promise.all(Array.from({ length: 20 }, () => open(t, nats.urls.slice(0, 2))));
    assert.deepEqual(new Set(await Promise.all(links.map(ask))), new Set(['noResponders']));
  });
});

test('a server that greets but refuses the login does not hide the others', async (t) => {
  const strict = await withNatsServer(t, { config: 'authorization { user: u, password: p }' });
  await Promise.all(Array.from({ length: 20 }, () => open(t, [strict.url, nats.urls[0] as string])));
});

/** A link whose first socket holds back what `isHeld` says, until the relay has seen `dials` further ones. */
async function heldLink(t: TestContext, isHeld: (isUpload: boolean) => boolean, dials: number, server?: string) {
  let held: (() => void)[] | undefined;
  const pass: Pass = (write, connection, isUpload) => {
    if (connection === 0 && held !== undefined && isHeld(isUpload)) held.push(write);
    else write();
    if (connection < dials) return;
    for (const each of held ?? []) each();
    held = undefined;
  };
  const link = await open(t, [await relay(t, pass, server)]);
  return { link, hold: () => (held = []) };
}

test('a socket that the network has dropped is replaced, although its server greets', async (t) => {
  // The last dial comes long before nats.js's own pings would fail.
  const { link, hold } = await heldLink(t, () => true, 8);
  hold();
  const answer = ask(link);
  link.suspect?.();
  assert.equal(await answer, 'disconnected');
  await until('NATS answers', async () => (await ask(link)) === 'noResponders');
});

for (const traffic of ['nothing arrives', 'messages keep arriving']) {
  test(`a server that greets but does not hear is left, if ${traffic}`, async (t) => {
    let isDeaf = false;
    const url = await relay(t, (write, _, isUpload) => (isDeaf && isUpload ? undefined : write()));
    const link = await open(t, [url]);
    const member = await connectRaw({ servers: nats.urls[0] as string });
    const requests = member.subscribe('stream', { max: 1 });
    await member.flush();
    link.stream('stream', EMPTY, new Map(), { message: () => undefined, ended: () => undefined });
    for await (const request of requests) {
      const sending = setInterval(() => traffic.startsWith('messages') && request.respond('news'), 10);
      t.after(() => clearInterval(sending));
    }
    t.after(() => member.close());
    const leaves = t.mock.method(ServerPool.prototype, 'leave');
    isDeaf = true;
    const answer = ask(link);
    link.suspect?.();
    assert.equal(await answer, 'disconnected');
    assert.equal(leaves.mock.callCount(), 1, 'the check has ended the login, and not the pings of nats.js');
    await until('NATS answers', async () => (await ask(link)) === 'noResponders');
  });
}

test('a ping that waits behind an upload does not cost the link its socket', async (t) => {
  const member = await connectRaw({ servers: nats.urls[0] as string });
  t.after(() => member.close());
  member.subscribe('served', { callback: (_, message) => void message.respond() });
  await member.flush();
  const { link, hold } = await heldLink(t, (isUpload) => isUpload, 5);
  await link.request('served', EMPTY, new Map(), 600_000);
  hold();
  const answer = ask(link);
  link.suspect?.();
  assert.equal(await answer, 'noResponders');
});

for (const history of ['no member has answered yet', 'the member that answered last is gone']) {
  test(`a slow upload keeps its socket if ${history}`, async (t) => {
    const member = await connectRaw({ servers: nats.urls[0] as string });
    t.after(() => member.close());
    member.subscribe('once', { max: 1, callback: (_, message) => void message.respond() });
    member.subscribe('served', { callback: (_, message) => void message.respond() });
    await member.flush();
    const { link, hold } = await heldLink(t, (isUpload) => isUpload, 5);
    if (history.endsWith('gone')) await link.request('once', EMPTY, new Map(), 600_000);
    hold();
    const answer = link.request('served', EMPTY, new Map(), 600_000);
    link.suspect?.();
    await assert.doesNotReject(answer);
  });
}

test('a silent socket is kept while a full server would refuse its replacement', async (t) => {
  const full = await withNatsServer(t, { config: 'max_connections: 1' });
  const { link, hold } = await heldLink(t, () => true, 5, full.url);
  hold();
  const answer = ask(link);
  link.suspect?.();
  assert.equal(await answer, 'noResponders');
});

test("a node's dropped socket is replaced, however long the connection may be silent", async (t) => {
  let isDropped = false;
  const url = await relay(t, (write, connection) => (isDropped && connection === 0 ? undefined : write()));
  const states: string[] = [];
  const link = nodeConnection([url], { silence_ms: 10_000, state: (state) => void states.push(state) });
  t.after(() => link.close());
  await link.open();
  isDropped = true;
  while (link.meters.reconnects === 0) {
    link.tick();
    await pause(100);
  }
  assert.deepEqual(states, []);
});

test('a round trip of 300 ms, or a stall of the process, does not move the link', async (t) => {
  let delay_ms = 0;
  const link = await open(t, [await relay(t, (write) => void setTimeout(write, delay_ms))]);
  delay_ms = 150;
  for (let round = 0; round < 3; round++) {
    link.suspect?.();
    assert.equal(await ask(link), 'noResponders');
  }
  const direct = await open(t, [...nats.urls]);
  direct.suspect?.();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 700);
  for (let round = 0; round < 50; round++) assert.equal(await ask(direct), 'noResponders');
});

test('a link waits for its only server, and loses no request', async (t) => {
  const only = await withNatsServer(t);
  const link = await open(t, [only.url]);
  process.kill(only.pid, 'SIGSTOP');
  await pause(50);
  const answer = ask(link);
  link.suspect?.();
  await pause(1_500);
  process.kill(only.pid, 'SIGCONT');
  assert.equal(await answer, 'noResponders');
});
