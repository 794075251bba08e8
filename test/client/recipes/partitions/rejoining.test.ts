/** `sharePartitions` when a worker restarts, loses its lease, hangs, throws or is slow. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { testCluster } from 'quorate/testing';
import { pause } from '../../../../client/connection/wait.js';
import { type Client, exclusively } from '../../../../client/index.js';
import { follow } from '../../client-of.js';
import { Fleet, type Run, TTL_MS, untilAborted } from './fleet.js';
import { clockOf } from '../../../../client/hidden.js';

async function start(t: TestContext, members = 1) {
  const cluster = await testCluster({ members, seed: 1 });
  t.after(() => cluster.close());
  return { cluster, fleet: new Fleet(cluster), admin: await cluster.client() };
}

const hangs = (): Promise<never> => new Promise(() => undefined);

test('a restarted worker takes the place of its predecessor, and no other partition moves', async (t) => {
  const { cluster, fleet } = await start(t, 3);
  const [a, b] = [await fleet.join(12), await fleet.join(12)];
  await cluster.advance(500);
  const crashed = await fleet.join(12);
  assert.deepEqual(fleet.sharesOf(a, b, crashed), [4, 4, 4]);
  const starts = fleet.runs.length;
  fleet.kill(crashed);
  await cluster.advance(100);
  const restarted = await fleet.join(12);
  await cluster.advance(2 * TTL_MS);
  assert.deepEqual([fleet.sharesOf(a, b, restarted), fleet.runs.length], [[4, 4, 4], starts + 4]);
});

test('a worker that is too slow for a roll call stops only what it must hand over', async (t) => {
  const { cluster, fleet } = await start(t);
  const [a, slow] = [await fleet.join(12), await fleet.join(12)];
  await cluster.advance(100);
  cluster.pause(slow.client);
  const c = await fleet.join(12);
  await cluster.advance(1_500);
  assert.deepEqual(fleet.sharesOf(a, slow, c), [6, 6, 0]);
  cluster.resume(slow.client);
  await cluster.settle();
  assert.deepEqual([fleet.sharesOf(a, slow, c), fleet.runs.length], [[4, 4, 4], 12 + 6 + 4]);
});

test('a worker that may not ask about leases joins all the same', async (t) => {
  const { cluster, fleet } = await start(t);
  const a = await fleet.join(4);
  const client = await cluster.client();
  t.mock.method(client.lease, 'timeToLive', () => Promise.reject(new Error('denied')));
  assert.deepEqual(fleet.sharesOf(a, await fleet.join(4, { client })), [2, 2]);
});

test('a partition whose function has outlasted its claim runs elsewhere', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  const a = await fleet.join(4);
  const b = await fleet.join(4, { work: hangs });
  await admin.kv.delete('jobs/partition/3/', { prefix: true });
  await cluster.advance(TTL_MS);
  assert.ok(fleet.partitionsOf(a).includes(3));
  assert.deepEqual(fleet.sharesOf(a, b), [2, 2]);
});

test('a worker whose functions all throw keeps to its share', async (t) => {
  const { cluster, fleet } = await start(t);
  const a = await fleet.join(4);
  const b = await fleet.join(4, { work: () => assert.fail('no') });
  await cluster.advance(2_500);
  assert.deepEqual([fleet.partitionsOf(a), b.errors.length], [[0, 1], 6]);
});

test('each failure of onError rejects the call or is logged, with the error that it was given', async (t) => {
  const { cluster, fleet } = await start(t);
  const logged = t.mock.method(console, 'error', () => undefined);
  let failLate = (_: Error): void => undefined;
  const late = new Promise((_, reject) => (failLate = reject));
  const work = (run: Run) => untilAborted(run).then(() => assert.fail(`work ${run.partition}`));
  const onError = (error: unknown, partition: unknown) => {
    if (partition === 0) throw error;
    return partition === 1 ? assert.fail('second') : late;
  };
  const a = await fleet.join(3, { work, onError });
  a.stop.abort();
  await cluster.settle();
  failLate(new Error('late'));
  await cluster.settle();
  assert.equal(a.call?.error?.message, 'work 0');
  const messages = logged.mock.calls.map((call) => (call.arguments.at(-1) as Error).message);
  assert.deepEqual(messages, ['work 1', 'second', 'work 2', 'late']);
});

test('records with a count or a list are read, and only the absent with shares are deleted', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  const samples = [
    '{"host":"a","pid":1,"partitions":6,"answers":true}',
    '{"host":"a","pid":2,"partitions":["0","1","2","3","4","5"],"answers":true}',
    '{"host":"a","pid":3,"partitions":[],"answers":true}',
  ];
  const a = await fleet.join(6);
  for (const [at, sample] of samples.entries()) {
    const { id } = await admin.lease.grant(60_000, { id: BigInt(-1 - at) });
    await admin.kv.put(`jobs/partition-worker-${id.toString(16)}`, sample, { lease: id });
  }
  await cluster.advance(100);
  assert.deepEqual(fleet.sharesOf(a), [2]);
  await fleet.join(6);
  await cluster.advance(1_500);
  const { entries } = await admin.text.list('jobs/partition-worker-');
  assert.deepEqual(
    entries.map(({ value }) => value).filter((value) => samples.includes(value)),
    [samples[2]],
  );
});

/** Revokes the lease of the worker that has joined last. */
async function revokeNewest(admin: Client): Promise<void> {
  const { entries } = await admin.text.list('jobs/partition-worker-');
  const [newest] = [...entries].sort((a, b) => b.createRevision - a.createRevision);
  await admin.lease.revoke(newest?.lease ?? 0n);
}

const revisionAt = async (admin: Client): Promise<number> => (await admin.kv.get('x')).header.revision;

test('after a lost lease, functions that stop in time cost no more than a claim each', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  const work = (run: Run) => untilAborted(run).then(() => pause(clockOf(admin), 1_100 + 100 * Number(run.partition)));
  const a = await fleet.join(8, { work });
  await revokeNewest(admin);
  const revision = await revisionAt(admin);
  await cluster.advance(TTL_MS);
  assert.deepEqual([fleet.sharesOf(a), (await revisionAt(admin)) - revision], [[8], 1 + 8]);
});

test('after a lost lease, a worker takes back no partition whose function is yet to be found hung', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  const a = await fleet.join(4);
  const b = await fleet.join(4, { work: hangs });
  await revokeNewest(admin);
  for (let time_ms = 0; time_ms < TTL_MS; time_ms += 250) {
    await cluster.advance(250);
    assert.equal(fleet.active.length, 4);
  }
  assert.deepEqual(fleet.sharesOf(a, b), [2, 2]);
});

test('after an outage, each partition starts once', async (t) => {
  const { cluster, fleet } = await start(t);
  const workers = [await fleet.join(12), await fleet.join(12), await fleet.join(12), await fleet.join(12)];
  const starts = fleet.runs.length;
  cluster.kill('n1');
  await cluster.advance(1.5 * TTL_MS);
  cluster.heal();
  await cluster.advance(TTL_MS);
  assert.deepEqual([fleet.sharesOf(...workers), fleet.runs.length - starts], [[3, 3, 3, 3], 12]);
});

test("a program that waits for a partition's lock gets it when the partition is to move", async (t) => {
  const { fleet, cluster, admin } = await start(t);
  await fleet.join(2);
  const waiter = follow(exclusively(admin, 'jobs/partition/1', () => undefined));
  await cluster.settle();
  const b = await fleet.join(2);
  assert.deepEqual([waiter.state, fleet.partitionsOf(b)], ['ok', [1]]);
});

test('in a large group, a restart reads few leases, and still replaces its predecessor', async (t) => {
  const { cluster, fleet } = await start(t);
  for (let count = 0; count < 11; count++) await fleet.join(12);
  fleet.kill(await fleet.join(12));
  await cluster.advance(100);
  const client = await cluster.client();
  const looks = t.mock.method(client.lease, 'timeToLive');
  await fleet.join(12, { client });
  await cluster.advance(1_500);
  assert.equal(new Set(looks.mock.calls.map((call) => call.arguments[0])).size, 8);
  assert.equal((await client.text.list('jobs/partition-worker-')).count, 12);
});
