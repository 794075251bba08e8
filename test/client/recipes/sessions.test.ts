/** Sessions, and the loop of a worker that outlasts them, on the model of the store. */
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { HIDDEN, hiddenOf, type HiddenOptions, shutdownOf } from '../../../client/hidden.js';
import { type Client, openSession } from '../../../client/index.js';
import { workAcrossSessions } from '../../../client/recipes/lasting-sessions.js';
import { checkOnRead } from '../../../client/recipes/signals.js';
import { SpaceWaiter } from '../../../client/recipes/space.js';
import { errorOf } from '../../../common/api/errors.js';
import { follow } from '../client-of.js';
import { sleep, turn } from '../manual-clock.js';
import { modelCluster } from '../model-client.js';

const exists = async ({ lease }: Client, id: bigint): Promise<boolean> => (await lease.timeToLive(id)).ttlMs >= 0;

test('each end of a session aborts its signal, only a loss is reported, and nothing is left listening', async () => {
  for (const end of ['close', 'abort', 'orphan', 'expire', 'close when gone'] as const) {
    const { client, expire, expireUnheard } = modelCluster();
    const stop = new AbortController();
    const session = await openSession(client, { signal: stop.signal });
    const lost = follow(session.lost);
    if (end === 'close when gone') await expireUnheard(session.lease);
    if (end === 'abort') stop.abort();
    else if (end === 'orphan') session.orphan();
    else await (end === 'expire' ? expire(session.lease) : session.close());
    await turn();
    assert.deepEqual(
      [session.ttlMs, session.alive, session.signal.aborted, lost.state, await exists(client, session.lease)],
      [60_000, false, true, end === 'expire' ? 'ok' : 'open', end === 'orphan'],
    );
    for (const { signal } of [stop, shutdownOf(client)]) assert.deepEqual(getEventListeners(signal, 'abort'), []);
  }
});

test('a revocation that fails rejects close, but not the end of a block', async (t) => {
  const { client } = modelCluster();
  t.mock.method(client.lease, 'revoke', () => Promise.reject(errorOf('NoLeader')));
  await assert.rejects((await openSession(client)).close(), /no leader/);
  await using _session = await openSession(client);
});

test('a lease that is granted after its caller has given up is revoked', async (t) => {
  const { client, clock, lastLease } = modelCluster();
  const grant = client.lease.grant.bind(client.lease);
  t.mock.method(client.lease, 'grant', async (ttlMs: number, { signal }: { signal?: AbortSignal }) => {
    const granted = await grant(ttlMs);
    await sleep(clock, 100);
    signal?.throwIfAborted();
    return granted;
  });
  const stop = new AbortController();
  const opening = follow(openSession(client, { signal: stop.signal }));
  await turn();
  stop.abort();
  await turn();
  assert.equal(opening.error?.code, 'Canceled');
  await clock.pass(100);
  assert.equal(await exists(client, lastLease()), false);
});

test('[safety] an existing lease counts from its last renewal, and is renewed first near its end', async (t) => {
  for (const [left_ms, isRenewable, age_ms] of [
    [4_000, true, 5_100],
    [2_000, true, 0],
    [2_000, false, 7_100],
  ] as const) {
    const { client, clock } = modelCluster();
    const { id, header } = await client.lease.grant(9_000);
    await assert.rejects(openSession(client, { lease: id + 1n }), /lease not found/);
    const keepAlive = t.mock.method(client.lease, 'keepAlive');
    Object.assign(client.lease, {
      timeToLive: async () => (clock.stall(100), { header, id, ttlMs: left_ms, grantedTtlMs: 9_000, keys: [] }),
      keepAliveOnce: () => (isRenewable ? Promise.resolve() : Promise.reject(errorOf('NoLeader'))),
    });
    const { ttlMs } = await openSession(client, { lease: id, ttlMs: 1_000 });
    const options = keepAlive.mock.calls[0]?.arguments[1] as HiddenOptions;
    assert.deepEqual([ttlMs, options[HIDDEN]?.since_ms], [9_000, clock.now_ms() - age_ms]);
  }
});

test('[safety] a signal is checked at each read, whichever way it is read', () => {
  const expiring = (): AbortSignal => {
    const stop = new AbortController();
    let reads = 0;
    const signal = checkOnRead(stop.signal, () => ++reads > 1 && stop.abort(new Error('late')));
    assert.ok(!signal.aborted);
    return signal;
  };
  assert.ok(expiring().aborted);
  assert.match(String(expiring().reason), /late/);
  assert.throws(() => expiring().throwIfAborted(), /late/);
});

test('[safety] a worker waits out failures, and revokes a lost lease only in the same history', async (t) => {
  const { client, clock } = modelCluster();
  let generation = 0;
  Object.assign(hiddenOf(client), { history: () => generation });
  const { mock } = t.mock.method(client.lease, 'grant');
  for (const [at, name] of (['NoSpace', 'NoLeader', 'ClusterIDMismatch'] as const).entries())
    mock.mockImplementationOnce(() => Promise.reject(errorOf(name)), at);
  const stop = new AbortController();
  const sessions: { readonly lease: bigint; readonly at_ms: number }[] = [];
  const working = follow(
    workAcrossSessions(client, {
      ttlMs: 5_000,
      stop: stop.signal,
      space: new SpaceWaiter(clock, () => undefined),
      pause_ms: 300,
      workDuring: async ({ session }, revokeLost) => {
        const count = sessions.push({ lease: session.lease, at_ms: clock.now_ms() });
        // One restore comes between two sessions, and one within a session.
        if (count === 4) generation++;
        revokeLost();
        if (count === 2) generation++;
        if (count === 4) stop.abort();
        await turn();
        assert.ok(session.alive, 'the stop leaves the session to the work');
      },
    }),
  );
  for (let step = 0; step < 30; step++) await clock.pass(100);
  assert.equal(working.state, 'ok');
  assert.deepEqual(await Promise.all(sessions.map(({ lease }) => exists(client, lease))), [false, true, true, true]);
  assert.ok((sessions[1]?.at_ms ?? 0) - (sessions[0]?.at_ms ?? 0) >= 300);
});

test('a write waits for space, reports each shortage once, and has a last try when it is stopped', async (t) => {
  const { clock } = modelCluster();
  const report = t.mock.fn();
  const space = new SpaceWaiter(clock, report);
  for (const [at, outcome] of ['written', 'stopped', 'PermissionDenied'].entries()) {
    const stop = new AbortController();
    const write = async (): Promise<string> => {
      if (!stop.signal.aborted || outcome === 'stopped') throw errorOf('NoSpace');
      if (outcome === 'PermissionDenied') throw errorOf(outcome);
      return outcome;
    };
    const writing = follow(space.retry(stop.signal, write));
    await clock.pass(70_000);
    assert.deepEqual([writing.state, report.mock.callCount()], ['open', at + 1]);
    stop.abort();
    await clock.pass(61_000);
    assert.equal(writing.value ?? writing.error?.code, outcome);
  }
});
