/** What a process reads first after it was frozen, before any timer of the client has run. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import {
  createElection,
  createMutex,
  createServiceRegistry,
  createTaskScheduler,
  exclusively,
  LockLostError,
  openSession,
  openView,
} from '../../../../client/index.js';
import { follow } from '../../client-of.js';

const ttlMs = 6_000;

test('[safety] nothing says held or current after a pause beyond the TTL, whichever is read first', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const session = () => openSession(client, { ttlMs });
  const signals: Record<string, AbortSignal> = {};
  const keep = (name: string, { signal }: { readonly signal: AbortSignal }) => {
    signals[name] = signal;
    return new Promise(() => undefined);
  };
  const [plain, mutex, election] = [
    await session(),
    createMutex(await session(), 'mutex'),
    createElection(await session(), 'election'),
  ];
  await mutex.lock();
  await election.campaign('me');
  void keep('session', await session());
  void keep('acquire', await createMutex(await session(), 'acquire').acquire());
  follow(exclusively(client, 'job', (given) => keep('exclusively', given), { ttlMs }));
  const scheduler = createTaskScheduler(client, 'tasks');
  await scheduler.schedule('task', null);
  follow(scheduler.work({ name: 'a', ttlMs, run: (_, hold) => keep('task', hold) }));
  const registration = await createServiceRegistry(client, 'api').register({ id: 'a', address: 'a:1' }, { ttlMs });
  const keepAlive = client.lease.keepAlive((await client.lease.grant(ttlMs)).id, { ttlMs });
  const view = await openView(client, 'flags/');
  await cluster.until(() => Object.keys(signals).length === 4);
  const claims = () =>
    Object.entries({
      alive: plain.alive,
      held: mutex.held,
      leading: election.leading,
      here: registration.here,
      keepAlive: keepAlive.alive,
      view: !view.stale,
      ...Object.fromEntries(Object.entries(signals).map(([name, signal]) => [name, !signal.aborted])),
    }).flatMap(([name, isClaimed]) => (isClaimed ? [name] : []));

  cluster.pause(client);
  await cluster.advance(900);
  assert.equal(claims().length, 10, 'a short pause changes nothing');
  await cluster.advance(ttlMs);
  assert.deepEqual(claims(), []);
  assert.throws(() => signals['exclusively']?.throwIfAborted(), LockLostError);
});

test('a view is stale after a pause until it has the writes that it missed', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const [admin, client] = [await cluster.client(), await cluster.client()];
  const view = await openView(client, 'flags/');
  for (const pause of ['2s', '1m'] as const) {
    cluster.pause(client);
    await admin.text.put('flags/a', 'early');
    await cluster.advance(pause);
    await admin.text.put('flags/a', pause);
    const staleAt: boolean[] = [view.stale];
    const stop = view.onChange(() => view.get('flags/a') === 'early' && staleAt.push(view.stale));
    cluster.resume(client);
    await cluster.until(() => !view.stale);
    stop();
    assert.deepEqual([staleAt, view.get('flags/a')], [[true, true], pause]);
  }
});

test('[safety] a session is alive only if its lease is, however long its grant lay unread', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  for (const [pause_ms, isAlive] of [
    [ttlMs - 500, true],
    [2 * ttlMs, false],
  ] as const) {
    const grant: typeof client.lease.grant = async (...given) => {
      const granted = await client.lease.grant(...given);
      await cluster.advance(pause_ms);
      return granted;
    };
    const session = await openSession({ ...client, lease: { ...client.lease, grant } }, { ttlMs });
    cluster.pause(client);
    assert.equal(session.alive, isAlive);
    await cluster.advance('1s');
    assert.equal(session.alive, isAlive);
    cluster.resume(client);
  }
});
