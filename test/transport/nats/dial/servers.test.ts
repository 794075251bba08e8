/** Dials and logins at scripted servers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import { getResolveFn, newTransport } from 'nats/lib/nats-base-client/transport.js';
import { NodeTransport } from 'nats/lib/src/node_transport.js';
import { Dialler } from '../../../../transport/nats/dial/dialler.js';
import { logIn } from '../../../../transport/nats/dial/login.js';
import { ServerPool } from '../../../../transport/nats/dial/server-pool.js';
import { resubscribe } from '../../../../transport/nats/dial/socket-io.js';
import { tryLogin } from '../../../../transport/nats/dial/trial.js';
import { withListener } from '../../../support/listener.js';

const ACCEPTS = 'PONG\r\n';
const REJECTS = "-ERR 'Authorization Violation'\r\n";
const IS_FULL = "-ERR 'maximum connections exceeded'\r\n";

/** Gives these answers to the pings, and then repeats the last. Any but a pong ends the connection. */
async function serverOf(t: TestContext, ...answers: string[]) {
  const state = { info: {}, heard: '', isDown: false };
  const { address } = await withListener(t, (socket) => {
    if (state.isDown) return void socket.destroy();
    socket.write(`INFO ${JSON.stringify({ version: '2.10.0', max_payload: 1024, proto: 1, ...state.info })}\r\n`);
    socket.on('data', (bytes) => {
      state.heard += String(bytes);
      if (!String(bytes).includes('PING')) return;
      const answer = (answers.length > 1 ? answers.shift() : answers[0]) ?? ACCEPTS;
      if (answer === ACCEPTS) socket.write(answer);
      else socket.end(answer);
    });
  });
  return Object.assign(state, { address });
}

const dialIn = (t: TestContext) => ({ tls: undefined, signal: t.signal });

test("the program's own nats.js gets its usual transport during a login and after it, however that ends", async (t) => {
  const isUsual = (): boolean =>
    Object.getPrototypeOf(newTransport()) === NodeTransport.prototype && getResolveFn() !== undefined;
  for (const answer of [ACCEPTS, REJECTS]) {
    const reached = await new ServerPool([(await serverOf(t, answer)).address]).dial(dialIn(t));
    const login = logIn(reached, {}).then(
      ({ nats }) => nats.close().then(() => ACCEPTS),
      () => REJECTS,
    );
    assert.ok(isUsual());
    assert.equal(await login, answer);
    assert.ok(isUsual());
    if (answer === REJECTS) assert.ok(reached.socket.destroyed);
  }
});

test('a trial tells a wrong login from a full or absent server, and repeats only a refusal', async (t) => {
  const cases = [
    [await serverOf(t), 'accepted'],
    [await serverOf(t, REJECTS, ACCEPTS), 'accepted'],
    [await serverOf(t, REJECTS), 'wrong login'],
    [await serverOf(t, IS_FULL, ACCEPTS), 'unknown'],
    [Object.assign(await serverOf(t), { isDown: true }), 'unreachable'],
  ] as const;
  const servers = cases.map(([{ address }], at) => (at === 0 ? `nats://anna:secret@${address}` : address));
  const trials = await tryLogin({ servers });
  assert.deepEqual(
    trials.map(({ outcome }) => outcome),
    cases.map(([, outcome]) => outcome),
  );
  assert.doesNotMatch(JSON.stringify(trials), /secret/);
  assert.match(cases[1][0].heard, /"pass":"secret"/);
});

test('[safety] `tls://` in one address keeps a trial from sending the password in plain text to any', async (t) => {
  const [first, second] = [await serverOf(t), await serverOf(t)];
  await tryLogin({ servers: [`tls://${first.address}`, second.address], user: 'anna', password: 'secret' });
  assert.doesNotMatch(first.heard + second.heard, /secret/);
});

test('a server that rejects the login is reported once, and tried last', async (t) => {
  const [strict, open] = [await serverOf(t, REJECTS), await serverOf(t)];
  const dialler = new Dialler({ servers: [strict.address, open.address] }, 'test');
  dialler.pool.prefer({ name: strict.address, address: strict.address, isGiven: true });
  await assert.rejects(dialler.dial(t.signal), { failure: 'refused' });
  const { nats, server } = await dialler.dial(t.signal);
  await nats.close();
  assert.deepEqual(
    [server.address, dialler.takeRejecting(), dialler.takeRejecting()],
    [open.address, [strict.address], []],
  );
});

test('a pool stays at its server until that fails, and does not return when it is back', async (t) => {
  const servers = [await serverOf(t), await serverOf(t), await serverOf(t)];
  const pool = new ServerPool(servers.map(({ address }) => address));
  const dial = async () => (await pool.dial(dialIn(t))).server.address;
  const [first, ...others] = new Set(await Promise.all([dial(), dial(), dial(), dial()]));
  assert.deepEqual(others, []);
  for (const server of servers) server.isDown = server.address === first;
  const second = await dial();
  for (const server of servers) server.isDown = false;
  assert.deepEqual([second === first, await dial()], [false, second]);
});

test('[safety] an announced address is used only if it greets as a server of the same cluster', async (t) => {
  const [given, announced, stranger] = [await serverOf(t), await serverOf(t), await serverOf(t)];
  given.isDown = true;
  const ours = [given.address, announced.address];
  const generated = 'a'.repeat(22);
  const cases: [cluster: string, greeting: object, isUsed: boolean][] = [
    ['ours', { cluster: 'ours', connect_urls: ours }, true],
    ['ours', { cluster: 'ours', connect_urls: [announced.address] }, true],
    ['ours', { cluster: 'ours', connect_urls: [announced.address, stranger.address] }, false],
    ['ours', { cluster: 'theirs', connect_urls: ours }, false],
    [generated, { cluster: 'b'.repeat(22), connect_urls: ours }, true],
    [generated, {}, false],
  ];
  for (const [cluster, greeting, isUsed] of cases) {
    const pool = new ServerPool([given.address]);
    pool.announce({ cluster, connect_urls: ours });
    announced.info = greeting;
    assert.equal(
      await pool.dial(dialIn(t)).then(
        () => true,
        () => false,
      ),
      isUsed,
      JSON.stringify(greeting),
    );
  }
});

test('a pool knows the servers of the last announcement, and sees one join even if it ignores them', () => {
  const pool = new ServerPool(['nats://a.test']);
  const steps: [string[], isIgnored: boolean, hasJoined: boolean, known: string][] = [
    [['b.test:1', 'c.test:1'], false, false, 'abc'],
    [['b.test:1'], false, false, 'ab'],
    [['b.test:1', 'c.test:1'], true, true, 'ab'],
    [['d.test:1'], false, true, 'ad'],
  ];
  for (const [connect_urls, isIgnored, ...expected] of steps)
    assert.deepEqual(
      [pool.announce({ connect_urls }, isIgnored), pool.names.map((name) => name[0]).join('')],
      expected,
    );
  assert.deepEqual([pool.announce({}), pool.size, pool.hasChanged], [false, 2, true]);
});

test('[safety] a renewal never leaves a queue group, and brings back no subscription that is ending', async (t) => {
  const server = await serverOf(t);
  const { nats, socket } = await new Dialler({ servers: [server.address] }, 'test').dial(t.signal);
  t.after(() => nats.close());
  const callback = (): void => undefined;
  for (const subject of ['echo', 'plain']) nats.subscribe(subject, { callback });
  nats.subscribe('write', { queue: 'leader', callback });
  const ending = nats.subscribe('ending', { callback });
  await nats.flush();
  server.heard = '';
  ending.drain().catch(callback);
  resubscribe(nats);
  await once(socket, 'data');
  assert.deepEqual(
    server.heard
      .replaceAll('  ', ' ')
      .split('\r\n')
      .filter((line) => line.includes('SUB')),
    ['UNSUB 4', 'UNSUB 1', 'UNSUB 2', 'SUB plain 2', 'SUB write leader 5', 'UNSUB 5', 'SUB echo 1'],
  );
});
