/** `exclusively` in a test cluster: when its signal aborts, and when its lock is released. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import { type Client, type Exclusive, exclusively, LockLostError } from '../../../../client/index.js';
import { follow } from '../../client-of.js';
import { bySize } from '../../../size.js';

const aborted = (signal: AbortSignal) => new Promise<void>((end) => signal.addEventListener('abort', () => end()));
const queued = async (client: Client) => (await client.kv.get('job/', { prefix: true })).kvs;

/** Work that runs until the test ends it. */
function start(client: Client, options: { readonly signal?: AbortSignal; readonly ttlMs?: number } = {}) {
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

test('[safety] a holder that is cut off is told a third of the TTL before another runs', async () => {
  await using cluster = await testCluster({ seed: 1 });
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

test('the caller’s abort reaches the work, which keeps the lock until it has settled', async () => {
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

for (const seed of bySize([1], [1, 2, 3, 4])) {
  test(`[safety] never two at once, through partitions and dead leaders: seed ${seed}`, async () => {
    await using cluster = await testCluster({ seed });
    const clients = [await cluster.client(), await cluster.client(), await cluster.client()];
    const stop = new AbortController();
    const runs: (Exclusive & { readonly client: Client })[] = [];
    const running = () => runs.filter(({ signal }) => !signal.aborted);
    const calls = clients.map((client) => {
      const work = (given: Exclusive): Promise<void> => {
        assert.deepEqual(running(), []);
        assert.ok(given.fencingToken > (runs.at(-1)?.fencingToken ?? 0));
        runs.push({ ...given, client });
        return aborted(given.signal);
      };
      return follow(exclusively(client, 'job', work, { ttlMs: 3_000, repeat: true, signal: stop.signal }));
    });
    const faults = [
      (holder: Client) => cluster.cutOff(holder),
      () => cluster.kill('leader'),
      () => cluster.cutOff('leader'),
      () => [cluster.kill('leader'), cluster.kill('follower')],
      () => clients.map((client) => cluster.cutOff(client)),
    ];
    for (const fault of faults) {
      fault((await cluster.until(() => cluster.leader && running()[0])).client);
      await cluster.advance(4_000 * seed);
      cluster.heal();
    }
    await cluster.until(() => running()[0]);
    stop.abort();
    await cluster.until(() => calls.every(({ state }) => state !== 'open'));
    assert.deepEqual(
      calls.map(({ error }) => error),
      [undefined, undefined, undefined],
    );
    assert.ok(runs.length >= 4);
  });
}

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
