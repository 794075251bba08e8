/** `exclusively`: when its signal aborts, and when its lock is released. */
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import {
  type Client,
  createMutex,
  type Exclusive,
  exclusively,
  LockLostError,
  openSession,
} from '../../../../client/index.js';
import { shutdownOf } from '../../../../client/hidden.js';
import { errorOf, limitError } from '../../../../common/api/errors.js';
import { follow } from '../../client-of.js';
import { turn } from '../../manual-clock.js';
import { modelCluster } from '../../model-client.js';

const aborted = (signal: AbortSignal) => new Promise<void>((end) => signal.addEventListener('abort', () => end()));
const queued = async (client: Client) => (await client.kv.get('job/', { prefix: true })).kvs;

/** Work that runs until the test ends it. */
function start(
  client: Client,
  options: { readonly signal?: AbortSignal; readonly ttlMs?: number; readonly timeoutMs?: number } = {},
) {
  const job = { given: undefined as Exclusive | undefined, end: (): void => undefined };
  const work = (given: Exclusive) => new Promise<void>((end) => Object.assign(job, { given, end }));
  return Object.assign(job, { call: follow(exclusively(client, 'job', work, options)) });
}

test('it settles like the work, and leaves no key or lease', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const guarded = async ({ isOwner }: Exclusive) => (await client.kv.txn().if(isOwner()).commit()).succeeded;
  assert.equal(await exclusively(client, 'job', guarded), true);
  for (const repeat of [false, true])
    await assert.rejects(
      exclusively(client, 'job', () => Promise.reject(new Error('no')), { repeat }),
      /^Error: no$/,
    );
  const holder = start(client);
  await cluster.until(() => holder.given);
  await assert.rejects(exclusively(client, 'job', guarded, { timeoutMs: 50 }), { code: 'DeadlineExceeded' });
  holder.end();
  await cluster.until(() => holder.call.state === 'ok');
  assert.deepEqual([await queued(client), (await client.lease.list()).leases], [[], []]);
});

test('[safety] a holder that is cut off is told a third of the TTL before another runs', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const [a, b] = [await cluster.client(), await cluster.client()];
  const first = start(a, { ttlMs: 6_000 });
  const { signal } = await cluster.until(() => first.given);
  const second = start(b);
  await cluster.advance('21s');
  assert.ok(!signal.aborted);
  cluster.cutOff(a);
  await cluster.until(aborted(signal));
  const told = cluster.now;
  await cluster.until(() => second.given);
  assert.ok(cluster.now - told >= 2_000, `${cluster.now - told} ms`);
  first.end();
  const error = await cluster.until(() => first.call.error);
  assert.ok(error instanceof LockLostError && error.code === 'Aborted');
});

test('the caller’s abort reaches the work, which keeps the lock until it has settled', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const [client, stop] = [await cluster.client(), new AbortController()];
  const first = start(client, { signal: stop.signal });
  const { signal } = await cluster.until(() => first.given);
  const second = start(client);
  stop.abort('enough');
  await cluster.advance('1m');
  assert.deepEqual([signal.reason, second.given], ['enough', undefined]);
  first.end();
  await cluster.until(() => second.given && first.call.state === 'ok');
});

const losses: Readonly<Record<string, readonly [RegExp, (client: Client) => Promise<unknown>]>> = {
  'its key is deleted': [/its key was deleted$/, (client) => client.kv.delete('job/', { prefix: true })],
  'its lease is revoked': [/its key was deleted, because its lease was revoked$/, revoke],
  'its client closes': [/its session has ended$/, (client) => client.close()],
};

async function revoke(client: Client): Promise<void> {
  await client.lease.revoke((await queued(client))[0]?.lease ?? 0n);
}

for (const [name, [why, lose]] of Object.entries(losses)) {
  test(`the signal aborts at once when ${name}`, async () => {
    await using cluster = await testCluster({ members: 1, seed: 1 });
    const client = await cluster.client();
    const job = start(client);
    const { signal } = await cluster.until(() => job.given);
    await cluster.settle();
    await lose(client);
    await cluster.settle();
    assert.ok(signal.reason instanceof LockLostError);
    job.end();
    await cluster.settle();
    assert.ok(job.call.error instanceof LockLostError);
    assert.match(job.call.error.message, why);
  });
}

test('work that returns at once is repeated each second, until the client closes', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  let runs = 0;
  const call = follow(exclusively(client, 'job', () => runs++, { repeat: true }));
  await cluster.advance(4_500);
  assert.equal(runs, 5);
  await client.close();
  assert.equal((await cluster.until(() => call.error)).message, 'quorate: the client is closed');
});

test('work that ignores its signal is logged, and so is an error that no caller would get', async (t) => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const [client, admin] = [await cluster.client(), await cluster.client()];
  const logged = t.mock.method(console, 'error', () => undefined);
  const messages = () => logged.mock.calls.map((call) => (call.arguments.at(-1) as Error).message);
  let failFlush = (_: Error): void => undefined;
  const flush = new Promise((_, reject) => (failFlush = reject));
  const stop = new AbortController();
  const options = { ttlMs: 6_000, signal: stop.signal };
  const calls = [
    follow(exclusively(client, 'job/once', () => flush, options)),
    follow(exclusively(client, 'job/again', () => flush, { ...options, repeat: true })),
    follow(exclusively(client, 'job/good', ({ signal }) => aborted(signal).then(() => signal.throwIfAborted()))),
  ];
  await cluster.settle();
  await admin.kv.delete('job/', { prefix: true });
  await cluster.advance(6_000);
  assert.equal(messages().filter((text) => /job.(once|again) still runs 2000 ms/.test(text)).length, 2);
  failFlush(new Error('the flush failed'));
  stop.abort();
  await cluster.settle();
  assert.deepEqual(messages().slice(2), ['the flush failed']);
  assert.equal((calls[0]?.error?.cause as Error).message, 'the flush failed');
});

/* ---- on the model, which answers no renewal ---------------------------------------------------------------------- */

test('[safety] the signal aborts after two thirds of the TTL, counted from when the grant was sent', async () => {
  const { client, clock } = modelCluster();
  const grant: Client['lease']['grant'] = (ttlMs) => (clock.stall(1_000), client.lease.grant(ttlMs));
  const job = start({ ...client, lease: { ...client.lease, grant } }, { timeoutMs: 2_000 });
  await turn();
  const told = follow(aborted(job.given?.signal ?? assert.fail()));
  await clock.pass(8_999);
  assert.equal(told.state, 'open');
  await clock.pass(1);
  assert.equal(told.state, 'ok');
});

for (const [name, [why, lose]] of Object.entries(losses).slice(0, 2)) {
  test(`[safety] the call fails if ${name}, and no watch has told it`, async () => {
    const { client } = modelCluster();
    const job = start({ ...client, watch: (_, options) => client.watch('nothing', options) });
    await turn();
    await lose(client);
    job.end();
    await turn();
    assert.match(String(job.call.error), why);
  });
}

test('[safety] the call fails if its work has blocked the timers for too long', async () => {
  const { client, clock } = modelCluster();
  const late_ms = clock.now_ms() + 10_000;
  const block = () => void Object.assign(clock, { now_ms: () => late_ms });
  await assert.rejects(exclusively(client, 'job', block), /its lease of 15000 ms was not renewed in time/);
});

test('the result counts at once if the last check fails, and nothing stays behind', async () => {
  for (const failure of [errorOf('Timeout'), limitError(1, 'over the rate')]) {
    const cluster = modelCluster();
    const { signal } = new AbortController();
    const job = start(cluster.client, { signal });
    await turn();
    cluster.before = () => Promise.reject(failure);
    job.end();
    await turn();
    assert.deepEqual([job.call.state, cluster.keys(), getEventListeners(signal, 'abort')], ['ok', [], []]);
    assert.deepEqual(getEventListeners(shutdownOf(cluster.client).signal, 'abort'), []);
  }
});

for (const how of ['is close to expiry', 'has expired']) {
  test(`[safety] a waiter whose lease ${how} queues again on another`, async () => {
    const { client, clock, expire, keys, lastLease } = modelCluster();
    const held = await createMutex(await openSession(client), 'job').acquire();
    const job = start(client);
    await turn();
    const first = lastLease();
    await (how === 'has expired' ? expire(first) : clock.pass(10_000));
    await held.release();
    await clock.pass(200);
    assert.deepEqual([job.given?.signal.aborted, keys()], [false, [`job/${(first + 1n).toString(16)}`]]);
  });
}

test('repeat queues again after a loss or a restore, and logs what the signal has not caused', async (t) => {
  const logged = t.mock.method(console, 'error', () => undefined);
  const { client, clock } = modelCluster();
  const stop = new AbortController();
  const restored = errorOf('ClusterIDMismatch');
  const turns = [
    async ({ signal }: Exclusive) => {
      await Promise.all([aborted(signal), client.kv.delete('job/', { prefix: true })]);
      throw new Error('aborted', { cause: signal.reason });
    },
    () => Promise.reject(restored),
    ({ signal }: Exclusive) => (stop.abort(), signal.throwIfAborted()),
  ];
  const call = follow(
    exclusively(client, 'job', (given) => turns.shift()?.(given), { repeat: true, signal: stop.signal }),
  );
  await clock.pass(20_000);
  assert.deepEqual(
    [call.state, turns, logged.mock.calls.map((each): unknown => each.arguments.at(-1))],
    ['ok', [], [restored]],
  );
});

test('an error of the work is logged if the loss has a cause of its own', async (t) => {
  const logged = t.mock.method(console, 'error', () => undefined);
  const { client, clock } = modelCluster();
  const failure = new Error('the flush failed');
  const work = () => (void shutdownOf(client).begin(), Promise.reject(failure));
  const call = follow(exclusively(client, 'job', work));
  await clock.pass(20_000);
  assert.match(String(call.error?.cause), /the client is closed/);
  assert.deepEqual(
    logged.mock.calls.map((each): unknown => each.arguments.at(-1)),
    [failure],
  );
});
